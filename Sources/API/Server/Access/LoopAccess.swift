import Certificates
import GRPC
import Logins
import Replica
import Trust
import TrustService

/// One event loop's copy of the users and roles. It finds out who makes a call, and asks the access function.
///
/// Its verdict spares the log and the stages the calls that are sure to fail. The apply stage judges every proposal,
/// read and watch again, by the state that serves it.
final class LoopAccess {
    private(set) var state: AuthState
    /// Whether the access function has refused something since ``endMessage()``.
    private var hasRefused = false
    /// The caller of the message that is being handled, so that its token is looked up once.
    private var admitted: (call: RPCCall, caller: Caller)?

    private let board: AccessBoard
    private var version: UInt64
    private var tokens: TokenCache
    private let acceptsCertificates: Bool
    private let trust: MachineTrust?
    private let noLeases = LeaseTable()

    /// On a connection of this process, a token of this form narrows the caller's rights to the keys under a prefix.
    private static let confinement = "confined:".utf8

    init(_ member: MemberPort) {
        board = member.access
        trust = member.configuration.trust
        version = board.version
        state = board.current
        tokens = TokenCache(member.authenticator.tokens)
        acceptsCertificates = member.configuration.clientTLS.requiresClientCertificate
    }

    var isEnabled: Bool { state.isEnabled }

    /// Takes over the member's newest state. The router calls this before each batch.
    func refresh() {
        let newest = board.version
        guard newest != version else { return }
        version = newest
        state = board.current
    }

    // MARK: Callers

    /// The caller for a proposal or a read.
    func caller(of call: RPCCall) -> Caller {
        guard isEnabled else { return call.isOfOwnProcess ? recordable(identify(call)) : .anonymous }
        if let admitted, admitted.call == call { return admitted.caller }
        return identify(call)
    }

    /// The caller for work that may still run when logins are switched on.
    func lastingCaller(of call: RPCCall) -> Caller { isEnabled ? caller(of: call) : identify(call) }

    /// Drops the caller's name while logins are off, because an older member would refuse its proposal.
    func recordable(_ caller: Caller) -> Caller { isEnabled || caller == .member ? caller : .anonymous }

    /// Whether a JSON request must be refused because its certificate has a name, as etcd does.
    func wouldIgnoreName(of exchange: HTTPExchange) -> Bool {
        isEnabled && acceptsCertificates && exchange.clientIdentity?.commonName.isEmpty == false
    }

    private func identify(_ call: RPCCall) -> Caller {
        // An ended call has lost its metadata, and must not gain its connection's rights by that.
        guard call.isOpen else { return .anonymous }
        if call.isOfOwnProcess {
            guard let token = call.header("token")?.utf8, token.starts(with: Self.confinement) else { return .member }
            return .confined(prefix: Array(token.dropFirst(Self.confinement.count)))
        }
        if let caller = call.withHeader("token", holder) ?? call.withHeader("authorization", holder) { return caller }
        switch identity(of: call) {
        case .machine(let machine) where machine.role == .voter: return .member
        case .program(.admin, _): return .member
        case .person(let name, _): return .certificate(AuthName(name))
        case .some: return .anonymous
        case nil: break
        }
        // A browser shows its certificate to any page's request, and a proxy shows its own for all of its clients.
        guard acceptsCertificates, call.isGRPC, let name = call.clientIdentity?.commonName, !name.isEmpty,
            call.withHeader("grpcgateway-accept", { _ in true }) == nil
        else { return .anonymous }
        return .certificate(AuthName(name))
    }

    private func identity(of call: RPCCall) -> Certificates.Identity? {
        guard let trust else { return nil }
        if call.isOfOwnProcess { return .machine(trust.machine) }
        guard let identity = Certificates.Identity(uris: call.clientIdentity?.uris ?? []), !trust.isRevoked(identity)
        else { return nil }
        return identity
    }

    /// The author of a call to the authority.
    func trustCaller(of call: RPCCall) throws(GRPCStatus) -> TrustCaller {
        let caller = identify(call)
        let isRoot = caller == .member || (isEnabled && refusal(of: .auth(.enable), by: caller) == nil)
        return TrustCaller(identity: identity(of: call), isRoot: isRoot)
    }

    private func holder(of token: UnsafeRawBufferPointer) -> Caller {
        guard let holder = tokens.holder(of: token, now: monotonicNanoseconds()) else { return .unverified }
        let name = AuthName(holder.user)
        return holder.isSigned
            ? .signedToken(name, revision: holder.revision) : .simpleToken(name, revision: holder.revision)
    }

    // MARK: Verdicts

    /// Begins the handling of a message while logins are on.
    func beginMessage(of call: RPCCall) -> Caller {
        let caller = identify(call)
        admitted = (call, caller)
        hasRefused = false
        return caller
    }

    /// Ends the handling of a message, and returns whether the access function has refused it.
    func endMessage() -> Bool {
        guard admitted != nil else { return false }
        admitted = nil
        return hasRefused
    }

    func refusal(of request: @autoclosure () -> AccessRequest, by caller: Caller) -> AuthError? {
        isEnabled ? state.refusal(of: request(), by: caller, leases: noLeases) : nil
    }

    /// Throws unless the caller may make the request.
    func check(_ request: @autoclosure () -> AccessRequest, by caller: Caller) throws(GRPCStatus) {
        guard let error = refusal(of: request(), by: caller) else { return }
        hasRefused = true
        throw GRPCStatus(error)
    }
}

extension Caller {
    /// The bearer of a token that is unknown, lapsed or forged. No user has this name, so every request is refused.
    static let unverified = Caller.simpleToken("", revision: 0)
}
