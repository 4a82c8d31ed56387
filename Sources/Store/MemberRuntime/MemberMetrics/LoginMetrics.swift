import Synchronization

/// The logins by password that this member has answered.
package final class LoginMetrics: Sendable {
    package enum Outcome: String, CaseIterable, Sendable {
        case granted
        /// The name or the password was wrong.
        case refused
        /// Too many logins were waiting for their passwords to be checked.
        case overloaded
    }

    private let counts = Mutex<[Outcome: Int]>([:])

    package func count(_ outcome: Outcome) { counts.withLock { $0[outcome, default: 0] += 1 } }

    package func total(_ outcome: Outcome) -> Int { counts.withLock { $0[outcome] ?? 0 } }
}
