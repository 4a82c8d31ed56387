/// Decides when gulp's tables are loaded again while the packet filter cannot be listed.
///
/// Only a change of the filter can have deleted them. Each load empties their dynamic sets, and is itself a change.
struct FallbackReload<Pulse: Equatable & Sendable>: Sendable {
    /// The tables are reloaded at least this often: a change right after our load looks like our own, and the kernel may
    /// give no fingerprint at all.
    private static var longestPause: Duration { .seconds(300) }

    private var last: (pulse: Pulse, at: ContinuousClock.Instant)?

    func isDue(_ pulse: Pulse, at now: ContinuousClock.Instant) -> Bool {
        guard let last else { return true }
        return last.pulse != pulse || now - last.at >= Self.longestPause
    }

    /// - Parameter pulse: the filter's fingerprint after the load.
    mutating func noteLoad(_ pulse: Pulse, at now: ContinuousClock.Instant) { last = (pulse: pulse, at: now) }
}
