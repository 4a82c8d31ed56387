import EtcdClient
import NIOPosix
import Transport
import Trust
import Waiting

import struct MemberIdentity.MemberURL

/// A running cluster, as one of its machines describes it.
struct ObservedCluster {
    var cluster: HexID
    var members: [ClusterReport.Member]

    var voterEndpoints: [String] { members.filter { !$0.isLearner }.flatMap(\.clientURLs) }
}

extension StoreRoles {
    /// With both discovery and `--join`, the search by `--join` starts this much later. A founder must register at a
    /// discovery service that answers, even if `--join` names another founder.
    private static let headStartOfDiscovery = Duration.seconds(3)
    private static let patienceWithSilence = Duration.seconds(3)

    private var joins: Bool { !configuration.discovery.join.isEmpty && !configuration.discovery.hasListOfFounders }
    /// Whether the flags can lead a gulpd without data to a running cluster.
    var canSearch: Bool { joins || configuration.discovery.source != nil }
    /// The value of `--join`, as the note keeps it.
    var joinText: String? {
        configuration.discovery.join.isEmpty
            ? nil : configuration.discovery.join.map(\.description).joined(separator: ",")
    }

    /// Finds the cluster of a gulpd without data, by `--join` or by discovery, whichever answers.
    func findFirstCluster() async throws -> Role {
        enum Finding {
            case founder(MemberConfiguration)
            case running(ObservedCluster)
        }
        let hasService = configuration.discovery.source != nil
        let finding = try await withThrowingTaskGroup(of: Finding.self) { group in
            if joins {
                group.addTask {
                    if hasService { try await Task.sleep(for: Self.headStartOfDiscovery) }
                    logger.info("waiting for a cluster to answer", metadata: ["join": "\(joinText ?? "")"])
                    return .running(try await waitForVoters(observeByJoin))
                }
            }
            if hasService || !joins {
                group.addTask {
                    switch try await ClusterSearch.run(configuration, logger: logger) {
                    case .member(let founder): return .founder(founder)
                    case .proxy(let urls): return .running(try await waitForFounders(at: urls))
                    }
                }
            }
            defer { group.cancelAll() }
            guard let first = try await group.next() else { throw CancellationError() }
            return first
        }
        switch finding {
        case .founder(let founder): return .member(try await startMember(founder))
        case .running(let found): return try becomeProxy(of: found)
        }
    }

    func becomeProxy(of found: ObservedCluster) throws -> Role {
        let note = ClusterNote(role: .proxy, cluster: found.cluster, endpoints: found.voterEndpoints, join: joinText)
        try directory.save(note)
        return .proxy(note)
    }

    private func waitForFounders(at urls: [MemberURL]) async throws -> ObservedCluster {
        let peers = try urls.map { try PeerAddress($0.text) }
        logger.info("the cluster has all its voters; waiting for one of them", metadata: ["peers": "\(peers)"])
        return try await waitForVoters { try await observation(at: peers) }
    }

    /// Waits until a cluster serves clients.
    private func waitForVoters(_ look: () async throws -> ObservedCluster?) async throws -> ObservedCluster {
        try await waitForCluster(until: { !$0.voterEndpoints.isEmpty }, look)
    }

    func waitForCluster(until isUsable: (ObservedCluster) -> Bool, _ look: () async throws -> ObservedCluster?)
        async throws
        -> ObservedCluster
    {
        var warnAt: ContinuousClock.Instant? = .now + Self.patienceWithSilence
        return try await pollForValue(every: .milliseconds(500)) {
            let found = try await look()
            if let found, isUsable(found) { return found }
            if found == nil, let due = warnAt, due <= .now {
                warnAt = nil
                let advice =
                    configuration.trust == nil
                    ? "that this gulpd has https URLs and the --peer- certificates if the members do; a secure cluster takes only the URL of `gulpctl join-url`"
                    : "this machine's clock"
                logger.warning("no member answers; check the addresses, and \(advice)")
            }
            return nil
        }
    }

    /// Asks the addresses of `--join`, as peers and then as servers of clients.
    @Sendable func observeByJoin() async throws -> ObservedCluster? {
        // A join URL names client ports.
        if case .members? = configuration.discovery.joinURL?.base,
            let found = await observation(atEndpoints: joinClientURLs)
        {
            return found
        }
        if let found = try await observation(at: PeerAddress.usable(joinPeerURLs)) { return found }
        return await observation(atEndpoints: joinClientURLs)
    }

    /// An address without a scheme gets that of this machine's own URLs, so a secured machine never believes a plain answer.
    var joinPeerURLs: [String] {
        let isSecure = configuration.initialAdvertisePeerURLs.contains(where: \.scheme.isSecure)
        return configuration.discovery.join.map { $0.text(of: $0.peerURL, isSecureByDefault: isSecure) }
    }

    var joinClientURLs: [String] {
        let isSecure = configuration.trust == nil ? clients.access.tls != nil : configuration.dialsOnlyTLS
        return configuration.discovery.join.map { $0.text(of: $0.clientURL, isSecureByDefault: isSecure) }
    }

    /// Asks the members that the discovery service names.
    func observeByDiscovery() async -> ObservedCluster? {
        guard mayVote else { return await observation(atEndpoints: discoveredClientURLs()) }
        return try? await observation(at: PeerAddress.usable(ClusterSearch.peerURLs(configuration, logger: logger)))
    }

    func observation(at peers: [PeerAddress]) async throws -> ObservedCluster? {
        // The peer ports refuse a worker.
        guard mayVote else { return nil }
        return try await PeerTransport.queryCluster(
            peers, timeout: .seconds(2), group: MultiThreadedEventLoopGroup.singleton, logger: logger,
            options: peerOptions
        ).map { ObservedCluster(cluster: HexID($0.clusterID), members: $0.members) }
    }

    func observation(atEndpoints endpoints: [String]) async -> ObservedCluster? {
        try? await withClient(of: endpoints) { client in
            let members = try await client.members(isLinearizable: false, timeout: .seconds(2))
            var options = GetOptions()
            options.isSerializable = true
            // Only the header matters. A machine's user may read nothing but /gulp/, and a worker even less.
            let key = configuration.trust == nil ? "/gulp/" : TrustKeys.state
            let header = try await client.get(.key(key), options: options, timeout: .seconds(2)).header
            return ObservedCluster(
                cluster: HexID(header.clusterID),
                members: members.map {
                    ClusterReport.Member(
                        id: .init($0.id), name: $0.name, peerURLs: $0.peerURLs, clientURLs: $0.clientURLs,
                        isLearner: $0.isLearner, hasStarted: !$0.clientURLs.isEmpty)
                })
        }
    }

    /// Asks every place that the note or the flags name, and returns the first answer of the wanted cluster.
    func observation(_ cluster: HexID?, endpoints: [String]) async -> ObservedCluster? {
        let listed = configuration.initialCluster.members.filter { $0.name != configuration.name }.flatMap(\.peerURLs)
        let ways: [() async throws -> ObservedCluster?] = [
            { await observation(atEndpoints: endpoints) },
            { try await observation(at: PeerAddress.usable(listed.map(\.text))) },
            observeByJoin, observeByDiscovery,
        ]
        for look in ways {
            if let found = try? await look(), cluster == nil || found.cluster == cluster { return found }
        }
        return nil
    }
}
