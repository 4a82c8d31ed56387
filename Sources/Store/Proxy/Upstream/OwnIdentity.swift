import EtcdAPI
import EtcdClient
import GRPC
import Logging
import NIOCore
import Synchronization

/// Makes the proxy's own calls: its probes, the alarms for its health pages and its registration.
///
/// Only these calls have the proxy's login, or else the name in its certificate. A client's call takes another way,
/// through ``Upstream``, which has neither.
final class OwnIdentity: Sendable {
    private struct State {
        var token: String?
        /// A wrong password costs the member a hash each time, so it is tried rarely.
        var nextLogin = NIODeadline.distantPast
    }

    static let timeout = TimeAmount.seconds(3)
    private static let pauseAfterRefusal = TimeAmount.seconds(15)

    private let credentials: EtcdCredentials?
    private let logger: Logger
    private let state = Mutex(State())

    init(_ credentials: EtcdCredentials?, logger: Logger) {
        self.credentials = credentials
        self.logger = logger
    }

    /// Makes a call. If the member refuses it, logs in and repeats it once.
    func call(
        _ method: ProxyMethod, _ request: ByteBuffer, _ metadata: RPCClient.Metadata = [], by client: RPCClient,
        timeout: TimeAmount = OwnIdentity.timeout
    ) async throws -> ByteBuffer {
        func attempt(_ token: String?) async throws -> ByteBuffer {
            let fields = metadata + (token.map { [("token", $0)] } ?? [])
            return try await client.unary(path: method.rpc.path, message: request, metadata: fields, timeout: timeout)
        }
        let token = state.withLock { $0.token }
        do {
            return try await attempt(token)
        } catch let error as RPCError where error.isRefusalOfCaller {
            // Another token of the same user has the same rights.
            if token != nil, error.loginReason == .permissionDenied { throw error }
            guard let fresh = await logIn(by: client) else { throw error }
            return try await attempt(fresh)
        }
    }

    private func logIn(by client: RPCClient) async -> String? {
        guard let credentials, state.withLock({ $0.nextLogin <= .now() }) else { return nil }
        var request = Etcdserverpb_AuthenticateRequest()
        request.name = credentials.user
        var token: String?
        do {
            request.password = try credentials.password()
            let answer: ByteBuffer = try await client.unary(
                path: ProxyMethod.authenticate.rpc.path, message: ByteBuffer(encoding: request),
                metadata: CallMetadata(requiresLeader: true).fields, timeout: Self.timeout)
            token = try decode(Etcdserverpb_AuthenticateResponse.self, answer).token
        } catch let error as RPCError where [.authenticationFailed, .userHasNoPassword].contains(error.loginReason) {
            state.withLock { $0.nextLogin = .now() + Self.pauseAfterRefusal }
            logger.warning(
                "the proxy cannot log in; check its user and password",
                metadata: ["user": "\(credentials.user)", "reason": "\(error.message)"])
        } catch {
            // A password file that cannot be read needs a person. The other failures are those of the member.
            logger.log(
                level: error is EtcdError ? .warning : .debug, "the proxy cannot log in now",
                metadata: ["reason": "\(error)"])
        }
        state.withLock { [token] in $0.token = token }
        return token
    }
}

extension RPCError {
    /// Whether the store has refused the call for its caller: without a login, with a void token or without the right.
    var isRefusalOfCaller: Bool { EtcdError(self).isRefusalOfCaller }
}

extension EtcdError {
    var isRefusalOfCaller: Bool { isTokenVoid || loginReason == .userNameEmpty || loginReason == .permissionDenied }

    /// Whether the caller may succeed after it has logged in again.
    var isTokenVoid: Bool { loginReason == .invalidAuthToken || loginReason == .authRevisionOld }
}
