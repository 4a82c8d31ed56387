import ByteCoding

/// A checksum over the state at a revision, by which members compare themselves.
public struct HashKVResult: Sendable, Equatable {
    public var hash: UInt32
    /// The compaction it was computed under: hashes compare only if these are equal. -1 for none.
    public var compactedRevision: Int64
    /// The revision it is of.
    public var hashRevision: Int64
    /// The store's revision, for the answer's header.
    public var revision: Int64
}

/// The CRC-32C of stored rows, in the form in which etcd stores them.
struct RowChecksum {
    private(set) var value = CRC32C.checksum(Array("key".utf8))
    private var rowKey: [UInt8] = []

    mutating func add(_ row: Revision, tombstone: Bool, _ record: UnsafeRawBufferPointer) {
        rowKey.removeAll(keepingCapacity: true)
        rowKey.appendBigEndian(row.main)
        rowKey.append(UInt8(ascii: "_"))
        rowKey.appendBigEndian(row.sub)
        if tombstone { rowKey.append(UInt8(ascii: "t")) }
        value = CRC32C.checksum(rowKey, continuing: value)
        value = CRC32C.checksum(record, continuing: value)
    }
}

extension StoreView {
    /// The answer that HashKV gave for a compaction's revision just before that compaction. As in etcd, it can
    /// differ from that answer if the revision has deleted the last key.
    /// - Parameters:
    ///   - span: one of the store's `untouchedCompactions` when this view was made.
    ///   - checkCancellation: is called for each row, and may throw to end the work.
    public func hashKV(before span: CompactionSpan, checkCancellation: () throws -> Void = {}) throws -> HashKVResult {
        let earlier = RangeRead(index: read.index, currentRevision: revision, compactedRevision: span.previous)
        return try earlier.hashKV(span.revision, isOfCompaction: true) { first, last, body in
            try history.scan(from: first, through: last) { row, tombstone, record in
                try checkCancellation()
                return try body(row, tombstone, record)
            }
        }.get()
    }
}

extension RangeRead {
    /// etcd's HashKV: CRC-32C over the bytes `key`, then over key and value of each stored row up to `revision`.
    /// A row's key is its main revision, `_`, its sub revision and, for a deletion, `t`. Of the rows that a compaction covers, only
    /// those count that are their key's state at `revision`; if no key lives at `revision`, the keys' states at the compaction count.
    /// How far the removal of the others has come makes no difference, so that members can be compared at any time.
    /// - Parameter isOfCompaction: etcd's compaction keeps a deletion at its very revision, and takes that for a living key.
    func hashKV(
        _ revision: Int64, isOfCompaction: Bool = false,
        _ scan: (Revision, Revision, (Revision, Bool, UnsafeRawBufferPointer) throws -> Bool) throws -> Void
    ) throws -> Result<HashKVResult, StoreError> {
        if let error = Self.check(revision, current: currentRevision, compacted: compactedRevision) {
            return .failure(error)
        }
        // As in etcd, a negative revision is one at which there was nothing.
        let target = revision == 0 ? currentRevision : max(0, revision)
        var anyLives = false
        index.visit(KeyRange(key: [], rangeEnd: [0])) { _, entry in
            anyLives =
                entry.newest(atOrBelow: target).map { !$0.isTombstone || isOfCompaction && $0.main == target } ?? false
            return !anyLives
        }
        var checksum = RowChecksum()
        try scan(Revision(main: 0), Revision(main: target, sub: .max)) { row, tombstone, record in
            if row.main <= compactedRevision {
                if tombstone { return true }
                let key = Array(record[try KeyValueLayout(record).key])
                let moment = anyLives ? target : compactedRevision
                guard index.entry(key)?.newest(atOrBelow: moment)?.revision == row else { return true }
            }
            checksum.add(row, tombstone: tombstone, record)
            return true
        }
        return .success(
            HashKVResult(
                hash: checksum.value, compactedRevision: compactedRevision, hashRevision: target,
                revision: currentRevision))
    }
}
