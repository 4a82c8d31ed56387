/// Estimates the share of a leader's time that its clients take, from samples of its counters.
///
/// A call counts as a millisecond, about the time in which a transfer could delay it. An interval that ends with an
/// uncommitted write counts whole, so a transfer that slows writes down also slows itself down.
struct ClientLoad {
    /// The leader's counters at one moment.
    struct Sample {
        /// The writes, reads and renewals since any fixed time.
        var calls: UInt64
        var hasUncommittedWrites: Bool
    }

    static let timePerCall = Duration.milliseconds(1)
    /// The estimate follows a change of the load within about this time.
    static let memory = Duration.milliseconds(100)

    /// From 0 for an idle leader to 1 for a busy one.
    private(set) var share = 0.0
    private var last: (calls: UInt64, at: Instant)?

    mutating func observe(_ sample: Sample, now: Instant) {
        // Several transfers report, so a sample may be older than the last.
        let before = last ?? (sample.calls, now)
        let calls = max(sample.calls, before.calls)
        last = (calls, max(now, before.at))
        let interval = now - before.at
        guard interval > .zero else { return }
        let used = Double(calls - before.calls) * (Self.timePerCall / interval)
        let weight = interval / (interval + Self.memory)
        share = min(1, share + weight * (max(used, sample.hasUncommittedWrites ? 1 : 0) - share))
    }
}
