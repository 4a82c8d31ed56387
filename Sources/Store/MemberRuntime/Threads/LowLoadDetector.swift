import Synchronization

/// Tracks whether the member is calm: at most one client makes one call at a time, peers send one entry at a time, and
/// the disk is quick. An event loop may then wait for the disk, because little else needs the loop.
///
/// That pays only while one write follows another at once. At other times the loops stay free, so that a disk that
/// stalls seldom catches one.
final class LowLoadDetector: Sendable {
    /// The member counts as busy for this long after concurrent work, because more may follow.
    static let quietNanoseconds: Int64 = 10_000_000
    /// Event loops do not wait for the disk while the average sync takes this long or longer.
    static let quickSyncNanoseconds: Int64 = 1_000_000
    /// A write follows at once if it comes within this time after a sync.
    static let followingNanoseconds: Int64 = 3_000_000

    /// The connection of the last call; 0 after several at once.
    private let lastCaller = Atomic<Int>(0)
    private let beginsAt = Atomic<Int64>(0)
    private let endsAt = Atomic<Int64>(0)
    private let averageSync = Atomic<Int64>(0)

    /// Records that calls arrived.
    /// - Parameters:
    ///   - caller: the connection of the only open call; nil if there are several calls.
    ///   - now: nanoseconds of the monotonic clock.
    func recordCalls(from caller: ObjectIdentifier?, now: Int64) {
        let caller = caller?.hashValue ?? 0
        if caller == 0 || caller != lastCaller.load(ordering: .relaxed) {
            lastCaller.store(caller, ordering: .relaxed)
            recordBusy(now: now)
        }
    }

    /// Records that the member has concurrent work.
    func recordBusy(now: Int64) { beginsAt.store(now + LowLoadDetector.quietNanoseconds, ordering: .relaxed) }

    /// Adds the duration of a sync to the average. Only the log stage calls this.
    func recordSync(nanoseconds: Int64, now: Int64) {
        endsAt.store(now + LowLoadDetector.followingNanoseconds, ordering: .relaxed)
        let average = averageSync.load(ordering: .relaxed)
        averageSync.store(average + (nanoseconds - average) / 8, ordering: .relaxed)
    }

    func prevails(now: Int64) -> Bool {
        now >= beginsAt.load(ordering: .relaxed) && now < endsAt.load(ordering: .relaxed)
            && averageSync.load(ordering: .relaxed) < LowLoadDetector.quickSyncNanoseconds
    }
}
