/// The progress of removing the records that a compaction made unreachable. The compaction itself takes effect at once, by
/// setting `compactedRevision`. The removal follows in slices, and begins again after a restart.
struct Compaction: Sendable {
    /// The first key not yet looked at; nil when nothing is left to remove.
    var cursor: [UInt8]?
    /// The compactions since the last removal, oldest first.
    var untouched: [CompactionSpan] = []
}

/// The revisions between two compactions.
public struct CompactionSpan: Sendable, Equatable {
    /// The revision of the earlier compaction; -1 for none.
    public var previous: Int64
    public var revision: Int64

    /// The number of compactions whose hashes a member remembers, as in etcd.
    public static let remembered = 10
}

extension Store {
    /// The latest compactions of which no record is removed yet. ``StoreView/hashKV(before:checkCancellation:)`` works
    /// for these.
    public var untouchedCompactions: [CompactionSpan] { core.compaction.untouched }
}

extension StoreCore {
    /// From now on reads below `target` are refused.
    mutating func compact(_ target: Int64) -> StoreError? {
        if target <= compactedRevision { return .compacted }
        if target > revision { return .futureRevision }
        if compaction.untouched.count == CompactionSpan.remembered { compaction.untouched.removeFirst() }
        compaction.untouched.append(CompactionSpan(previous: compactedRevision, revision: target))
        compactedRevision = target
        notes.append((StoreNote.compacted, StoreNote.revisionValue(target)))
        compaction.cursor = []
        return nil
    }

    /// Removes at most `budget` revisions, and looks at as many keys; answers what to remove from the history.
    mutating func compactStep(budget: Int) -> [(revision: Revision, tombstone: Bool)] {
        guard let cursor = compaction.cursor else { return [] }
        compaction.untouched.removeAll()
        var removals: [(revision: Revision, tombstone: Bool)] = []
        var dropped: [(key: [UInt8], count: Int)] = []
        var next: [UInt8]?
        var looked = 0
        index.visit(KeyRange(key: cursor, rangeEnd: [0])) { key, entry in
            guard looked < budget, removals.count < budget else {
                next = key
                return false
            }
            looked += 1
            let count = entry.unreachableCount(at: compactedRevision)
            guard count > 0 else { return true }
            // A key with very many revisions is dropped in several slices, oldest first.
            let now = min(count, budget - removals.count)
            entry.visitOldest(now) { removals.append(($0.revision, $0.isTombstone)) }
            dropped.append((key, now))
            if now == count { return true }
            next = key
            return false
        }
        for (key, count) in dropped { index.removeOldest(count, of: key) }
        totals.compactedRecords += removals.count
        compaction.cursor = next
        if next == nil {
            notes.append((StoreNote.compactionDone, StoreNote.revisionValue(compactedRevision)))
        }
        return removals
    }
}

extension KeyEntry {
    /// Returns how many of this key's oldest revisions no read or watch from `compacted` on can see. The newest revision
    /// below `compacted` is kept, unless it is a deletion or the key also changed at `compacted`. All changes at exactly
    /// `compacted` are kept, for watches that start there (etcd issue 18474). That includes a put that the same transaction
    /// deleted again, where etcd keeps only the deletion.
    func unreachableCount(at compacted: Int64) -> Int {
        guard let last = newest(atOrBelow: compacted) else { return 0 }
        let before = modMain < compacted ? revisionCount : older?.count(atOrBelow: compacted - 1) ?? 0
        return last.isTombstone || last.main == compacted ? before : before - 1
    }

    /// Calls `body` with the oldest `count` revisions, in order.
    func visitOldest(_ count: Int, _ body: (OlderRevision) -> Void) {
        var left = count
        older?.visit { revision in
            guard left > 0 else { return false }
            left -= 1
            body(revision)
            return true
        }
        if left > 0 { body(newest) }
    }
}
