import GulpdFlags

/// Decides when the cluster compacts by itself and to which revision, by etcd's two rules. Only the leader compacts,
/// but every member keeps the schedule so that a new leader can continue it.
///
/// `periodic` keeps the history of one period, and up to a tenth more. It first compacts a period after the start, then
/// once a period or once an hour, whichever is shorter; it samples the revision ten times as often. `revision` compacts
/// every five minutes and keeps a fixed number of revisions.
struct CompactionSchedule {
    private let rule: AutoCompaction
    /// When ``turn(now:revision:compacted:isLeader:)`` is due, on the caller's clock in nanoseconds; `.max` for never.
    private(set) var nextTurn: Int64

    /// Revisions of the past period, the oldest first.
    private var samples: [Int64]
    private var lastCompaction: Int64
    private var hasCompacted = false
    /// The compaction that was proposed and is not known to be done.
    private var asked: (revision: Int64, at: Int64)?

    private static let hour: Int64 = 3_600_000_000_000
    private static let revisionInterval: Int64 = 300_000_000_000

    init(_ rule: AutoCompaction, now: Int64, revision: Int64) {
        self.rule = rule
        lastCompaction = now
        samples = [revision]
        nextTurn = .max
        nextTurn = interval.map { now + $0 } ?? .max
    }

    private var interval: Int64? {
        switch rule {
        case .off: nil
        case .periodic(let period): max(1, min(period, Self.hour) / 10)
        case .revision: Self.revisionInterval
        }
    }

    /// - Parameters:
    ///   - revision: the store's current revision.
    ///   - compacted: the revision up to which the store is compacted.
    /// - Returns: the revision to compact to now, if any.
    mutating func turn(now: Int64, revision: Int64, compacted: Int64, isLeader: Bool) -> Int64? {
        guard now >= nextTurn, let interval else { return nil }
        // Turns that were missed while the process stood still are not made up.
        nextTurn = now + interval
        switch rule {
        case .off: return nil
        case .revision(let count):
            let target = revision - count
            return isLeader && target > max(0, compacted) ? target : nil
        case .periodic(let period):
            defer { remember(revision, atMost: Int(period / interval) + 1) }
            checkLastRequest(compacted)
            let pause = hasCompacted ? min(period, Self.hour) : period
            guard isLeader, now - lastCompaction >= pause, let target = samples.first else { return nil }
            hasCompacted = true
            guard target > compacted else {
                // Nothing was written since, or somebody has compacted further.
                lastCompaction = now
                return nil
            }
            asked = (target, now)
            return target
        }
    }

    private mutating func remember(_ revision: Int64, atMost count: Int) {
        samples.append(revision)
        if samples.count > count { samples.removeFirst(samples.count - count) }
    }

    /// Counts the last request only if it took effect, so that a lost request is made again.
    private mutating func checkLastRequest(_ compacted: Int64) {
        if let asked, compacted >= asked.revision { lastCompaction = asked.at }
        asked = nil
    }
}
