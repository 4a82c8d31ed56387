import Authentication
import Replica
import Synchronization

/// Shares the applied users, roles and logins with the event loops.
package final class AccessBoard: Sendable {
    private let state: Mutex<AuthState>
    private let changes = Atomic<UInt64>(0)
    private let tokens: TokenScheme
    private let logEndAtStart: LogIndex

    /// - Parameter logEndAtStart: logins up to this index are ignored. Their tokens may have lapsed long ago.
    init(_ state: AuthState = AuthState(), tokens: TokenScheme = .none, logEndAtStart: LogIndex = .zero) {
        self.state = Mutex(state)
        self.tokens = tokens
        self.logEndAtStart = logEndAtStart
    }

    /// Changes whenever ``current`` does. Reading it takes no lock.
    package var version: UInt64 { changes.load(ordering: .acquiring) }
    package var current: AuthState { state.withLock { $0 } }

    func publish(_ new: AuthState) {
        state.withLock { $0 = new }
        changes.add(1, ordering: .releasing)
    }

    func learn(_ logins: [GrantedLogin]) {
        guard case .simple(let tokens) = tokens else { return }
        let now = monotonicNanoseconds()
        for login in logins where login.index > logEndAtStart {
            guard case .simpleToken(let user, let revision) = login.caller else { continue }
            tokens.learn(
                digest: login.token, user: user.text, revision: revision, index: login.index.rawValue, now: now)
        }
    }
}
