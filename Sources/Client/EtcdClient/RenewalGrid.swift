/// The moments at which a process renews its background leases.
///
/// After an outage all nodes renew at once, and would stay in step if each counted from its last renewal. The grid
/// returns each node to a random phase of its own. It also lets the leases of one node be renewed together.
struct RenewalGrid {
    static let ofProcess = RenewalGrid(origin: .now - .seconds(Double.random(in: 0..<3_600)))

    let origin: ContinuousClock.Instant

    /// Returns the last moment of the grid up to `limit`.
    func slot(notAfter limit: ContinuousClock.Instant, every period: Duration) -> ContinuousClock.Instant {
        guard period > .zero, let count = Int(exactly: ((limit - origin) / period).rounded(.down)) else { return limit }
        return min(origin + period * count, limit)
    }
}
