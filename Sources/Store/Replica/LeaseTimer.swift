/// Decides which time counts for the leases: only time in which they could have been renewed.
///
/// A renewal is answered when a majority has confirmed the leader and the leader has applied the confirmed index.
/// Consensus sends such a confirmation to the apply stage three times in each election timeout, also without renewals.
/// The leases' clock runs at most ``allowance`` past the last one that was applied, and then stops until the next.
/// Only one is under way at a time, like a client's renewals. So the clock also slows down when each takes long.
/// Times are nanoseconds of the monotonic clock.
struct LeaseTimer: Sendable {
    /// How long the leases' clock runs on without a confirmation: two intervals between confirmations. That is less than the
    /// time left to a client that renews after a third of the shortest TTL.
    private let allowance: Int64
    /// The index of the confirmation that waits for its entries.
    private var awaited: LogIndex?
    /// The time at which the leases' clock stops unless a confirmation is applied before.
    private var runsUntil: Int64
    /// The time that the leases have been given back since their clock stopped.
    private var givenBack: Int64 = 0

    init(now: Int64, electionTimeout: Int64) {
        allowance = max(electionTimeout, 1_000_000_000) * 2 / 3
        runsUntil = now + allowance
    }

    mutating func confirm(at index: LogIndex) {
        awaited = awaited ?? index
    }

    /// - Returns: the time to give back to all leases now, and the length of the stop that has just ended, or 0.
    mutating func advance(to now: Int64, applied: LogIndex) -> (extension: Int64, endedStop: Int64) {
        let stop = max(0, now - runsUntil)
        let extra = stop - givenBack
        givenBack = stop
        guard let index = awaited, index <= applied else { return (extra, 0) }
        awaited = nil
        runsUntil = now + allowance
        givenBack = 0
        return (extra, stop)
    }
}
