import Certificates
import GRPC
import Trust

/// Decides whose calls a proxy passes on, and under which token. The voter then judges what that caller may do.
struct CallerRule: Sendable {
    /// The token for a caller without an identity. A voter takes a call without any token for the proxy's own.
    static let nobody = Identity.delegationPrefix

    /// Nil in an open cluster, and until a cluster that is being secured dials TLS.
    private let machine: Machine?
    /// Whether rights follow from identities.
    private let isClosed: Bool

    /// The rule of a proxy that has no identity in a secure cluster.
    init() {
        machine = nil
        isClosed = false
    }

    init(machine: Machine, stage: Stage) {
        self.machine = stage >= .encrypted ? machine : nil
        isClosed = stage >= .closed
    }

    /// The token for the reads that the proxy makes for its health pages.
    var ownToken: String? { machine.map { Identity.delegationPrefix + Identity.machine($0).uri } }

    /// Whether discovery requests are passed on. A worker of a secure cluster passes on nothing for unidentified callers
    /// except requests for a certificate.
    var servesDiscovery: Bool { !isClosed || machine?.role == .voter }

    /// Returns the token with which a call goes to the voter.
    ///
    /// - Parameters:
    ///   - given: the caller's own token, which takes precedence over its certificate.
    ///   - certified: the identity in the caller's certificate, with the URI that it was read from.
    func token(given: String?, certified: (holder: Identity, uri: String)?, for method: ProxyMethod)
        throws(GRPCStatus) -> String?
    {
        // Refuse a client's token that has the delegation prefix, even in an open cluster's proxy. Any proxy may have been
        // given a machine's certificate, and a voter would then accept whichever identity the token names.
        if let given, given.utf8.contains(UInt8(ascii: ":")), given.contains(Identity.delegationPrefix) {
            throw .delegationByClient
        }
        guard let machine else { return given }
        if method.audience == .anybody { return Self.nobody }
        let isWorker = machine.role == .worker
        if let given {
            guard !isWorker || !isClosed || RunToken(text: given)?.identity.machine == machine else {
                throw .strangerOnWorker
            }
            return given
        }
        if let certified, !isWorker || certified.holder.machine == machine {
            return Identity.delegationPrefix + certified.uri
        }
        guard isClosed else { return Self.nobody }
        if certified != nil || isWorker && method.audience == .peopleLoggingIn { throw .strangerOnWorker }
        guard method.audience == .peopleLoggingIn else { throw .anonymousCaller }
        return Self.nobody
    }

    /// Whether the caller may read `/metrics` and `/version`.
    func showsPages(to holder: Identity?, isVersion: Bool) -> Bool {
        guard isClosed else { return true }
        switch holder {
        case .machine(let other): return other.role == .voter || other == machine
        case .program, .person: return true
        case .component: return isVersion
        case nil: return false
        }
    }
}

/// Clients know these refusals by etcd's texts.
extension GRPCStatus {
    static let delegationByClient = GRPCStatus(.unauthenticated, "etcdserver: invalid auth token")
    static let anonymousCaller = GRPCStatus(.invalidArgument, "etcdserver: user name is empty")
    static let strangerOnWorker = GRPCStatus(
        .permissionDenied, "gulpd proxy: a worker serves only its own node and components; use the address of a voter")
}
