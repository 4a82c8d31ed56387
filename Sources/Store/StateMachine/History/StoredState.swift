/// A lease without its keys and its clock, as a snapshot carries it. Times are in seconds.
package struct StoredLease: Equatable, Sendable {
    package var id: Int64
    package var ttl: Int64
    /// From the last checkpoint; 0 for none.
    package var remainingTTL: Int64

    package init(id: Int64, ttl: Int64, remainingTTL: Int64) {
        self.id = id
        self.ttl = ttl
        self.remainingTTL = remainingTTL
    }
}

/// The history and the notes of a store, read without building its index. Both scans are those of ``HistoryLog``.
package protocol StoredState {
    func scan(
        from first: Revision, through last: Revision,
        _ body: (_ revision: Revision, _ tombstone: Bool, _ record: UnsafeRawBufferPointer) throws -> Bool
    ) throws
    func scanNotes(prefix: [UInt8], _ body: (_ key: [UInt8], _ value: [UInt8]) throws -> Bool) throws
}

extension StoredState {
    /// Calls `body` with each lease, in the order of the ids as unsigned numbers.
    package func scanLeases(_ body: (StoredLease) throws -> Void) throws {
        try scanNotes(prefix: StoreNote.leasePrefix) { key, value in
            let (ttl, remaining) = try StoreNote.leaseTTL(value)
            try body(StoredLease(id: try StoreNote.leaseID(key), ttl: ttl, remainingTTL: remaining))
            return true
        }
    }
}

extension HistoryLog {
    /// Adds a lease to a history from which a store will be built.
    package mutating func restoreLease(_ lease: StoredLease) {
        setNote(StoreNote.lease(lease.id), StoreNote.leaseValue(ttl: lease.ttl, remainingTTL: lease.remainingTTL))
    }

    /// Marks such a history as compacted. The store then has at least this revision, and removes unreachable records.
    package mutating func restoreCompaction(at revision: Int64) {
        setNote(StoreNote.compacted, StoreNote.revisionValue(revision))
    }
}

extension Revision {
    /// The highest parts that a restored revision may have. Half of the index's main revisions stay for later writes.
    package static let highestRestored = Revision(main: KeyEntry.maxRevision / 2, sub: Int64(Int32.max))
}
