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
        let records = try history.makeIndex()
        index = records.keys
        leases.restore(leaseOfKey: records.leaseOfKey)
        revision = max(records.revision, compactedRevision)
    }
}
