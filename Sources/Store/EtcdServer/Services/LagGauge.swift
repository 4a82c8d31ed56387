/// Finds out whether this member keeps up with the leader, from the revisions in the leader's answers to renewals.
///
/// In a busy store a follower is always a little behind. So it is enough that it has reached a revision that the leader
/// had within the last second.
struct LagGauge {
    private static let allowedNanoseconds: Int64 = 1_000_000_000

    /// The oldest revision of the leader that this member had not reached when it last looked.
    private var awaited: (revision: Int64, seenAt: Int64)?
    /// When the leader showed the newest revision that this member is known to have reached.
    private var reachedAsOf: Int64?

    /// Records both revisions, and returns whether this member keeps up.
    /// - Parameter now: nanoseconds of the monotonic clock.
    mutating func keepsUp(own: Int64, leader: Int64, now: Int64) -> Bool {
        if let awaited, own >= awaited.revision {
            reachedAsOf = awaited.seenAt
            self.awaited = nil
        }
        if own >= leader {
            reachedAsOf = now
        } else if awaited == nil {
            awaited = (leader, now)
        }
        return reachedAsOf.map { now - $0 < Self.allowedNanoseconds } ?? false
    }
}
