import Glibc
import Synchronization

/// The user behind a verified token, and how long the token lasts. All threads share one for each simple token.
package final class TokenHolder: Sendable {
    package let user: String
    /// The auth revision at which the token was issued.
    package let revision: UInt64
    /// Whether the token is a JWT.
    package var isSigned: Bool { idleNanoseconds == nil }

    /// A simple token's end on the monotonic clock, in nanoseconds; a JWT's end in seconds since 1970.
    private let end: Atomic<Int64>
    /// The time for which a simple token may go unused; nil for a JWT.
    private let idleNanoseconds: Int64?

    /// A use moves the end only by this much or more, so that busy threads rarely write to shared memory.
    private static let smallestExtension: Int64 = 10_000_000

    init(user: String, revision: UInt64, idleNanoseconds: Int64, now: Int64) {
        self.user = user
        self.revision = revision
        self.idleNanoseconds = idleNanoseconds
        end = Atomic(now + idleNanoseconds)
    }

    init(user: String, revision: UInt64, expiresAtSeconds: Int64) {
        self.user = user
        self.revision = revision
        idleNanoseconds = nil
        end = Atomic(expiresAtSeconds)
    }

    var endsAt: Int64 { end.load(ordering: .relaxed) }

    /// Returns whether the token is still valid, and renews a simple token.
    /// - Parameter now: the monotonic clock, in nanoseconds.
    func use(now: Int64) -> Bool {
        let current = endsAt
        guard let idleNanoseconds else { return Int64(time(nil)) < current }
        guard now < current else { return false }
        if now + idleNanoseconds - current >= Self.smallestExtension {
            // A plain store could revive a token that another thread has just voided.
            _ = end.compareExchange(expected: current, desired: now + idleNanoseconds, ordering: .relaxed)
        }
        return true
    }

    func void() { end.store(.min, ordering: .relaxed) }
}
