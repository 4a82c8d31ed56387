/// Decides when gulp's tables are loaded again while the packet filter cannot be listed.
///
/// Only a change of the filter can have deleted them. Each load empties their dynamic sets, and is itself a change.
struct FallbackReload<Pulse: Equatable & Sendable>: Sendable {
    /// A change right after our load passes for ours, and the kernel may give no pulse at all.
    private static var longestPause: Duration { .seconds(300) }

    private var last: (pulse: Pulse, at: ContinuousClock.Instant)?

    func isDue(_ pulse: Pulse, at now: ContinuousClock.Instant) -> Bool {
        guard let last else { return true }
        return last.pulse != pulse || now - last.at >= Self.longestPause
    }

    /// - Parameter pulse: the one after the load.
    mutating func noteLoad(_ pulse: Pulse, at now: ContinuousClock.Instant) { last = (pulse: pulse, at: now) }
}
