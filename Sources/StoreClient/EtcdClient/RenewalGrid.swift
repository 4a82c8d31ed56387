import Glibc

/// The moments at which a process renews its background leases.
///
/// After an outage all nodes renew at once, and would stay in step if each counted from its last renewal. The grid
/// returns each node to a random phase of its own. It also lets the leases of one node be renewed together.
///
/// Every moment is on a beat: a third of a second of the wall clock. So the renewals of a fleet reach a member in three
/// bunches a second, and it wakes up for each bunch and not for each node. A wrong clock only costs that saving.
package struct RenewalGrid {
    private static let beat = Duration.seconds(1) / 3
    private static let phaseOfProcess = beat * Int.random(in: 0..<10_800)

    let origin: ContinuousClock.Instant

    /// The grid of this process, by the wall clock as it is now.
    static var ofProcess: RenewalGrid { RenewalGrid(origin: epoch + phaseOfProcess) }

    /// Returns the time until `delay` has next passed since a beat.
    package static func time(untilAfterBeat delay: Duration) -> Duration {
        let grid = RenewalGrid(origin: epoch + delay)
        let now = ContinuousClock.now
        return grid.slot(notAfter: now + beat, every: beat) - now
    }

    /// The moment at which the wall clock showed zero.
    private static var epoch: ContinuousClock.Instant {
        var wall = timespec()
        clock_gettime(CLOCK_REALTIME, &wall)
        return .now - .seconds(wall.tv_sec) - .nanoseconds(wall.tv_nsec)
    }

    /// Returns the last moment of the grid up to `limit`.
    func slot(notAfter limit: ContinuousClock.Instant, every period: Duration) -> ContinuousClock.Instant {
        guard period > .zero, let count = Int(exactly: ((limit - origin) / period).rounded(.down)) else { return limit }
        return min(origin + period * count, limit)
    }
}
