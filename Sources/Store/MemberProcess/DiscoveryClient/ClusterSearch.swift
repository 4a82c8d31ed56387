import GulpdFlags
import Logging
import MemberIdentity
import TLS
import Trust

/// Finds the cluster by the discovery flags, and keeps the service informed afterwards.
public enum ClusterSearch {
    /// Registers this gulpd and waits for the other founders. Call it only for a gulpd without data, before it listens.
    ///
    /// A service that is unreachable is asked again without end. Without a discovery flag the configuration comes back
    /// unchanged.
    /// - Throws: ``DiscoveryError``, the error of a setting by which no member could start, or `CancellationError`.
    public static func run(_ configuration: MemberConfiguration, logger: Logger) async throws -> SearchOutcome {
        guard let source = configuration.discovery.source else { return .member(configuration) }
        return try await leavingOnCancellation {
            if case .dns(let domain, let suffix) = source {
                return .member(try await DNSSearch(domain: domain, suffix: suffix).run(configuration, logger: logger))
            }
            return try await withRendezvous(configuration, logger) { try await $0.join() } ?? .member(configuration)
        }
    }

    /// Leaves the members' peer URLs at the service, so that a late gulpd finds the cluster when the founders are gone. This also
    /// marks the token as used.
    ///
    /// The leader calls it when it begins to lead and when the members change. It writes only a change, and does nothing without v2 or v3 discovery.
    /// - Throws: ``DiscoveryError``, also after five attempts at a service that is unreachable; `CancellationError`.
    public static func announce(
        peerURLs: [String], clientURLs: [String] = [], of cluster: ClusterID, _ configuration: MemberConfiguration,
        logger: Logger
    ) async throws {
        guard !peerURLs.isEmpty else { return }
        try await leavingOnCancellation {
            _ = try await withRendezvous(configuration, logger) {
                try await $0.announce(peerURLs, clientURLs: clientURLs, of: cluster)
            }
        }
    }

    /// Asks the service once where the members are. Returns nothing without v2 or v3 discovery.
    /// - Parameter moved: the ids of members whose notes of a move are read too.
    public static func peerURLs(moved: [String] = [], _ configuration: MemberConfiguration, logger: Logger) async throws
        -> [String]
    {
        try await leavingOnCancellation {
            try await withRendezvous(configuration, logger) { try await $0.peerURLs(moved: moved) } ?? []
        }
    }

    /// Asks the service once where a secure cluster serves clients. Returns nothing without v2 or v3 discovery.
    package static func clientURLs(_ configuration: MemberConfiguration, logger: Logger) async throws -> [String] {
        try await leavingOnCancellation {
            try await withRendezvous(configuration, logger) { try await $0.clientURLs(in: $0.readContent()) } ?? []
        }
    }

    /// Looks once for the authority of the join URL's cluster. It registers a founder, and may wait for the others.
    ///
    /// - Parameters:
    ///   - keyID: the fingerprint of this machine's key; nil if it must not found a cluster.
    ///   - known: the founders that the last look has reported.
    package static func seekAuthority(
        _ configuration: MemberConfiguration, asFounderWith keyID: String?, known: [String]?, logger: Logger
    ) async throws -> AuthoritySearch {
        do {
            guard let keyID, let url = configuration.discovery.joinURL, case .founders(let size) = url.anchor else {
                return .ask(clientURLs: try await clientURLs(configuration, logger: logger))
            }
            return try await leavingOnCancellation {
                try await withRendezvous(configuration, logger) {
                    try await $0.seekAuthority(asFounderWith: keyID, secret: url.secret, size: size, known: known)
                } ?? .ask(clientURLs: [])
            }
        } catch let away as ServiceAway {
            return .serviceAway(reason: away.reason)
        }
    }

    /// Leaves a member's new peer URLs at the service, in one attempt. Does nothing without v2 or v3 discovery.
    public static func noteMove(
        of member: String, to peerURLs: [String], _ configuration: MemberConfiguration, logger: Logger
    ) async throws {
        try await leavingOnCancellation {
            _ = try await withRendezvous(configuration, logger) {
                try await $0.registry.write(.moved(member: member), peerURLs.joined(separator: ","))
            }
        }
    }

    /// Returns nil if the flags name no service. Errors get the service's name in front.
    private static func withRendezvous<Value>(
        _ configuration: MemberConfiguration, _ logger: Logger, _ body: (Rendezvous) async throws -> Value
    ) async throws -> Value? {
        let registry: any Registry
        switch configuration.discovery.source {
        case .url(let url): registry = try URLRegistry(url, configuration.discovery)
        case .store(let token, let endpoints):
            registry = StoreRegistry(
                token: token, store: StoreConnection(endpoints, configuration.discovery), logger: logger)
        case .dns, nil: return nil
        }
        do {
            return try await body(Rendezvous(registry: registry, configuration: configuration, logger: logger))
        } catch let error as TLSError {
            throw DiscoveryError(
                "\(registry.label): \(error); check --discovery-cacert, --discovery-cert and --discovery-key")
        } catch let error as DiscoveryError {
            throw DiscoveryError("\(registry.label): \(error)")
        }
    }

    /// Resolving a name and connecting cannot be interrupted, so a cancelled caller does not wait for `work` to notice.
    private static func leavingOnCancellation<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let (results, continuation) = AsyncThrowingStream.makeStream(of: Value.self)
        let task = Task {
            do { continuation.yield(try await work()) } catch { continuation.finish(throwing: error) }
        }
        defer { task.cancel() }
        for try await result in results { return result }
        throw CancellationError()
    }
}
