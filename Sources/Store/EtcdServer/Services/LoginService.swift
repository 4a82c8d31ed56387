import Authentication
import EtcdAPI
import GRPC
import NIOCore
import Replica

/// `etcdserverpb.Auth/Authenticate`: gives a token for a name and a password.
///
/// A login reads the user's hash linearizably and compares it on a hashing thread. A JWT is signed there too. A simple
/// token goes through the log, so that every member knows it.
final class LoginService: APIService {
    static var methods: [ServiceMethod<LoginService>] {
        [
            .init(
                "/etcdserverpb.Auth/Authenticate", authenticate, needs: .nothing,
                json: (
                    ["auth/authenticate"], Etcdserverpb_AuthenticateRequest.self, Etcdserverpb_AuthenticateResponse.self
                ))
        ]
    }

    private struct Login {
        let user: AuthName
        let password: Password
        let secret = TokenSecret()
    }

    private enum Verdict: Sendable {
        case refused
        /// The password was changed during the comparison, so the login starts over.
        case outdated
        case verified(revision: UInt64)
        /// The token is nil if the member has no private key.
        case signed(token: String?)
    }

    private let calls: PendingCalls
    private let jobs: PasswordJobs
    private var logins: [RPCCall: Login] = [:]
    private var nextWarning: Int64 = 0
    private var isStopped = false

    init(_ calls: PendingCalls) {
        self.calls = calls
        jobs = PasswordJobs(calls.member.authenticator.hashing)
    }

    private func authenticate(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        guard !isStopped else { throw .loginInterrupted }
        let request = try decode(Etcdserverpb_AuthenticateRequest.self, message)
        // No user has a longer name, and a waiting login must not hold much memory.
        let name = request.name.utf8.count <= AuthLimits.nameBytes ? request.name : ""
        logins[call] = Login(user: AuthName(name), password: Password(request.password))
        readUser(for: call)
    }

    private func readUser(for call: RPCCall) { calls.read(.authState(for: nil), for: call, as: .anonymous) }

    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body, _ header: ResponseHeader) {
        let call = waiting.call
        guard let login = logins[call] else { return }
        switch body {
        case .authState(let state, _): compare(login, with: state, for: call)
        case .loggedIn(let index): grant(login.secret.token(index: index.rawValue), to: call)
        case .refused(.oldRevision):
            readUser(for: call)
            calls.submit()
        default: end(call, body.failure)
        }
    }

    private func compare(_ login: Login, with state: AuthState, for call: RPCCall) {
        let stored: [UInt8]?
        switch state.passwordHash(of: login.user) {
        case .success(let hash): stored = hash
        case .failure(.authenticationFailed): stored = nil
        // `notEnabled` tells etcd's clients with a name and a password to go on without a token.
        case .failure(let error): return end(call, GRPCStatus(error))
        }
        let board = calls.member.access
        let scheme = calls.member.authenticator.tokens
        let cost = calls.member.configuration.logins.bcryptCost
        jobs.start(for: call, from: call.remoteAddress?.ipAddress ?? "") { () -> Verdict in
            guard login.password.matches(stored, decoyCost: cost) else { return .refused }
            // Use the newest revision, because other changes during the wait would outdate a JWT at once.
            let newest = board.current
            guard (try? newest.passwordHash(of: login.user).get()) == stored else { return .outdated }
            switch scheme {
            case .simple: return .verified(revision: newest.revision)
            case .web(let tokens): return .signed(token: tokens.issue(user: login.user.text, revision: newest.revision))
            case .none: return .refused
            }
        } finish: { [unowned self] verdict in
            conclude(login, verdict, for: call)
            calls.submit()
        }
    }

    private func conclude(_ login: Login, _ verdict: Verdict?, for call: RPCCall) {
        switch verdict {
        case nil:
            calls.member.metrics.logins.count(.overloaded)
            end(call, .tooManyRequests)
        case .refused:
            calls.member.metrics.logins.count(.refused)
            warnOfRefusal(login.user, call)
            end(call, GRPCStatus(AuthError.authenticationFailed))
        case .outdated: readUser(for: call)
        case .signed(let token?): grant(token, to: call)
        case .signed(nil): end(call, GRPCStatus(.unknown, "auth: token signing attempted with verify-only key"))
        case .verified(let revision):
            let command = AuthCommand.login(login.user, revision: revision, token: login.secret.digest)
            do { try calls.propose(.auth(command), by: .anonymous, for: call, requestBytes: 1) } catch {
                end(call, error)
            }
        }
    }

    private func grant(_ token: String, to call: RPCCall) {
        logins[call] = nil
        calls.member.metrics.logins.count(.granted)
        call.respond(
            Etcdserverpb_AuthenticateResponse.with {
                $0.header = calls.header(revision: calls.member.status.revision).message
                $0.token = token
            })
    }

    /// Logs one refusal a second at most. It leaves out an unknown name, which may be a password in the wrong field.
    private func warnOfRefusal(_ user: AuthName, _ call: RPCCall) {
        let now = monotonicNanoseconds()
        guard now >= nextWarning else { return }
        nextWarning = now + 1_000_000_000
        let name = calls.access.state.user(user) == nil ? "(unknown)" : user.text
        calls.member.authenticator.logger.warning(
            "refused a login", metadata: ["user": "\(name)", "from": "\(call.remoteAddress?.ipAddress ?? "local")"])
    }

    func end(_ call: RPCCall, _ status: GRPCStatus?) {
        logins[call] = nil
        jobs.cancel(call)
        guard let status else { return }
        call.finish(status.code == .unavailable && status != .noLeader ? .loginInterrupted : status)
    }

    func endAll(_ status: GRPCStatus) {
        isStopped = true
        for call in logins.keys { end(call, status) }
    }
}
