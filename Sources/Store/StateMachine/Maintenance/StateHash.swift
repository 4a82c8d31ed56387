/// The checksum by which members look for corruption.
public struct StateHash: Sendable, Equatable {
    /// Two checksums are comparable only if this is equal.
    public var compactedRevision: Int64
    public var checksum: UInt32

    public init(compactedRevision: Int64, checksum: UInt32) {
        self.compactedRevision = compactedRevision
        self.checksum = checksum
    }
}

extension StoreView {
    /// Hashes the stored rows that a read at any revision from the compacted one up to `revision` can return, and the
    /// deletions in between. HashKV is not enough: it leaves out an old row as soon as its key has changed again.
    ///
    /// Rows that the compaction may remove never count, so the result does not depend on how far the removal has come.
    /// A revision that the store has not reached is no error: the missing rows change the checksum.
    /// - Parameter checkCancellation: is called for each row, and may throw to end the work.
    public func stateHash(upTo revision: Int64, checkCancellation: () throws -> Void = {}) throws -> StateHash {
        let compacted = compactedRevision
        var checksum = RowChecksum()
        var key: [UInt8] = []
        let last = Revision(main: max(0, revision), sub: .max)
        try history.scan(from: Revision(main: 0), through: last) { row, tombstone, record in
            try checkCancellation()
            if row.main <= compacted {
                if tombstone { return true }
                key.removeAll(keepingCapacity: true)
                key.append(contentsOf: record[try KeyValueLayout(record).key])
                guard read.index.entry(key)?.newest(atOrBelow: compacted)?.revision == row else { return true }
            }
            checksum.add(row, tombstone: tombstone, record)
            return true
        }
        return StateHash(compactedRevision: compacted, checksum: checksum.value)
    }
}
