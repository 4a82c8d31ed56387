import Authentication
import Certificates
import GRPC
import Replica

/// One event loop's copy of the users and roles. It finds out who makes a call, and asks the access function.
///
/// Its verdict spares the log and the stages the calls that are sure to fail. The apply stage judges every proposal,
/// read and watch again, by the state that serves it.
final class LoopAccess {
    private(set) var state: AuthState
    /// Whether this member belongs to a secure cluster, and serves no stranger.
    private(set) var isClosed = false
    /// Whether calls need a right: logins are on, or the member is closed.
    private(set) var isGuarded = false
    /// Whether the access function has refused something since ``endMessage()``.
    private var hasRefused = false
    /// The caller of the message that is being handled, so that its token is looked up once.
    private var admitted: (call: RPCCall, caller: Caller)?

    private let board: AccessBoard
    private var version: UInt64
    private var tokens: TokenCache
    private let acceptsCertificates: Bool
    /// Nil in an open cluster.
    private let identities: Identities?
    private let noLeases = LeaseTable()

    /// On a connection of this process, a token of this form narrows the caller's rights to the keys under a prefix.
    private static let confinement = "confined:".utf8

    init(_ member: MemberPort) {
        board = member.access
        identities = member.configuration.trust.map(Identities.init)
        version = board.version
        state = board.current
        tokens = TokenCache(member.authenticator.tokens)
        acceptsCertificates = member.configuration.clientTLS.requiresClientCertificate
        adoptState()
    }

    var isEnabled: Bool { state.isEnabled }

    /// Takes over the member's newest state. The router calls this before each batch.
    func refresh() {
        let newest = board.version
        guard newest != version || identities?.refresh() == true else { return }
        version = newest
        state = board.current
        adoptState()
    }

    private func adoptState() {
        _ = identities?.refresh()
        identities?.adopt(state.roster)
        isClosed = identities?.isClosed ?? false
        isGuarded = isEnabled || isClosed
    }

    // MARK: Callers

    /// The caller for a proposal or a read.
    func caller(of call: RPCCall) -> Caller {
        guard isEnabled else {
            let mayBeKept = call.isOfOwnProcess || identities != nil || (acceptsCertificates && !state.isPristine)
            return mayBeKept ? recordable(identify(call)) : .anonymous
        }
        if let admitted, admitted.call == call { return admitted.caller }
        return identify(call)
    }

    /// The caller for work that may still run when logins are switched on.
    func lastingCaller(of call: RPCCall) -> Caller { isEnabled ? caller(of: call) : identify(call) }

    /// Drops the caller's name while logins are off, because an older member would refuse its proposal.
    ///
    /// No such member is left once a cluster has users. The name of an identity or a certificate is then kept, so that
    /// the calls under way, and those at a member that lags, survive the moment in which logins come on.
    func recordable(_ caller: Caller) -> Caller {
        if isEnabled || caller == .member { return caller }
        guard !state.isPristine else { return .anonymous }
        if case .certificate = caller { return caller }
        return identities != nil ? caller : .anonymous
    }

    /// Whether a JSON request must be refused because its certificate has a name, as etcd does.
    func wouldIgnoreName(of exchange: HTTPExchange) -> Bool {
        isEnabled && acceptsCertificates && exchange.clientIdentity?.commonName.isEmpty == false
            && exchange.clientIdentity?.holder == nil
    }

    private func identify(_ call: RPCCall) -> Caller {
        // A call that has ended has no metadata, and so no token. Treat it as anonymous, or it would get the rights of its
        // connection.
        guard call.isOpen else { return .anonymous }
        guard let identities else { return user(of: call) }
        switch author(of: call, identities) {
        case .holder(_, let caller), .other(let caller): return caller
        case .unknown: return user(of: call)
        }
    }

    /// The verified identity behind a call; nil in an open cluster.
    func identity(of call: RPCCall) -> Identity? {
        guard call.isOpen, let identities, case .holder(let holder, _) = author(of: call, identities) else {
            return nil
        }
        return holder.identity
    }

    private func author(of call: RPCCall, _ identities: Identities) -> Identities.Author {
        func author(token: UnsafeRawBufferPointer?, isLent: Bool) -> Identities.Author {
            identities.author(
                on: call.isOfOwnProcess ? .ownProcess : .client(call.clientIdentity, isLent: isLent), token: token)
        }
        func byToken(_ token: UnsafeRawBufferPointer) -> Identities.Author {
            author(token: Identities.bare(token), isLent: false)
        }
        if let author = call.withHeader("token", byToken) ?? call.withHeader("authorization", byToken) { return author }
        // `HTTPGate` refuses the pages of other origins that come with a certificate, but it does not see gRPC.
        let isOfPage = call.isGRPC && call.withHeader("origin", { _ in true }) != nil
        return author(token: nil, isLent: !isOfPage && !call.isForwarded)
    }

    /// Finds the caller as etcd does.
    private func user(of call: RPCCall) -> Caller {
        if call.isOfOwnProcess {
            guard let token = call.header("token")?.utf8, token.starts(with: Self.confinement) else { return .member }
            return .confined(prefix: Array(token.dropFirst(Self.confinement.count)))
        }
        if let caller = call.withHeader("token", holder) ?? call.withHeader("authorization", holder) { return caller }
        // A certificate's name logs in only over gRPC. A browser sends its certificate with the HTTP requests of any web
        // page, which would give that page the user's rights.
        guard acceptsCertificates, !isClosed, call.isGRPC, let name = call.clientIdentity?.commonName, !name.isEmpty,
            !call.isForwarded
        else { return .anonymous }
        return .certificate(AuthName(name))
    }

    private func holder(of token: UnsafeRawBufferPointer) -> Caller {
        let token = identities == nil ? token : Identities.bare(token)
        guard let holder = tokens.holder(of: token, now: monotonicNanoseconds()) else { return .unverified }
        let name = AuthName(holder.user)
        return holder.isSigned
            ? .signedToken(name, revision: holder.revision) : .simpleToken(name, revision: holder.revision)
    }

    // MARK: Verdicts

    /// Judges a call to a closed member whose cluster has not switched logins on yet.
    func admitRootOnly(_ call: RPCCall) throws(GRPCStatus) {
        switch identify(call) {
        case .member: return
        case .anonymous: throw GRPCStatus(AuthError.userEmpty)
        // Logins come on as soon as there is a leader, and clients try again after this error.
        default: throw .noLeader
        }
    }

    /// Returns the refusal of a request for `/metrics` or `/version`. A closed member shows them to every identity and
    /// user, except components.
    ///
    /// - Parameter isVersion: components get this one too. Clients such as Patroni choose their API by it.
    func refusal(ofPage exchange: HTTPExchange, isVersion: Bool) -> (status: Int, text: String)? {
        refresh()
        guard isClosed, let identities else { return nil }
        func caller(token: UnsafeRawBufferPointer?) -> Caller {
            let connection = Identities.Connection.client(exchange.clientIdentity, isLent: true)
            switch identities.author(on: connection, token: token.map(Identities.bare)) {
            case .holder(_, let caller), .other(let caller): return caller
            case .unknown: return token.map(holder) ?? .anonymous
            }
        }
        let token = exchange.header("authorization").map { Array($0.utf8) }
        let author = token?.withUnsafeBytes { caller(token: $0) } ?? caller(token: nil)
        if author == .member { return nil }
        if author == .anonymous || author == .unverified {
            return (401, "this page needs a certificate of the cluster or a token; see `gulpctl credentials new`")
        }
        guard isEnabled else { return (503, GRPCStatus.noLeader.message) }
        guard isVersion || author.principal?.isComponent != true, refusal(of: .status, by: author) == nil else {
            return (403, AuthError.permissionDenied.message)
        }
        return nil
    }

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

extension RPCCall {
    /// A proxy shows its own certificate for all of its clients, and marks their calls so.
    fileprivate var isForwarded: Bool { withHeader("grpcgateway-accept") { _ in true } != nil }
}

extension Caller {
    /// The bearer of a token that is unknown, lapsed or forged. No user has this name, so every request is refused.
    static let unverified = Caller.simpleToken("", revision: 0)
}
