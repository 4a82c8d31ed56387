extension StoreCore {
    /// Fills an empty core from the history and its notes.
    mutating func rebuild(from history: borrowing some HistoryLog) throws {
        if let mark = try history.readNote(StoreNote.compacted) { compactedRevision = try StoreNote.revision(mark) }
        let done =
            try history.readNote(StoreNote.compactionDone).map { value throws in try StoreNote.revision(value) } ?? -1
        if done < compactedRevision { compaction.cursor = [] }
        try history.scanNotes(prefix: StoreNote.leasePrefix) { key, value in
            let (ttl, remaining) = try StoreNote.leaseTTL(value)
            leases.restore(id: try StoreNote.leaseID(key), ttl: ttl, remainingTTL: remaining)
            return true
        }
        try history.scanNotes(prefix: StoreNote.alarmPrefix) { key, value in
            alarms.activate(try StoreNote.alarm(key, value))
            return true
        }
        try history.scanAll { record in
            guard record.revision.main >= revision else {
                throw CodecError("revision \(record.revision.main) follows \(revision) in the history")
            }
            index.restore(
                record.key, at: record.revision, createRevision: record.createRevision, version: record.version,
                tombstone: record.tombstone, recordBytes: record.byteCount)
            leases.detach(record.key)
            if !record.tombstone, record.lease != 0, leases.contains(record.lease) {
                leases.attach(record.key, to: record.lease)
            }
            revision = record.revision.main
        }
        revision = max(revision, compactedRevision)
    }
}
