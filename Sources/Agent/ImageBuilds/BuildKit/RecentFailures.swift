import Synchronization

/// Remembers failures for a while, so that a node without internet does not begin each build with the same wait.
final class RecentFailures<Key: Hashable & Sendable>: Sendable {
    private static var pause: Duration { .seconds(900) }

    private let failures = Mutex<[Key: (error: any Error, at: ContinuousClock.Instant)]>([:])

    /// Returns nil if the work should be tried.
    func error(of key: Key, now: ContinuousClock.Instant = .now) -> (any Error)? {
        failures.withLock { failures in
            failures = failures.filter { now - $0.value.at < Self.pause }
            return failures[key]?.error
        }
    }

    func record(_ error: any Error, of key: Key) { failures.withLock { $0[key] = (error, .now) } }

    func forget(_ key: Key) { failures.withLock { $0[key] = nil } }
}
