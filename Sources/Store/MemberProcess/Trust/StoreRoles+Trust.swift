import EtcdClient
import LocalCredentials
import Proxy
import Transport
import Trust

import struct MemberIdentity.InitialCluster
import struct MemberIdentity.MemberURL

/// The parts of the roles that only a secure cluster has.
extension StoreRoles {
    /// Whether this machine may hold the store's data.
    var mayVote: Bool { configuration.trust?.machine.role != .worker }

    /// Keeps the credentials of this machine's programs in its data directory, until the task is cancelled.
    func keepProgramsCredentials() async {
        guard let trust = configuration.trust else { return }
        let urls = (configuration.listenClientURLs + configuration.advertiseClientURLs).map(\.text)
        await CredentialsWriter(
            trust, dataDirectory: configuration.dataDirectory, ownEndpoints: urls.endpoints(onlyTLS: true),
            logger: logger
        ).run()
    }

    func keepTrust(beside member: Member) async {
        guard let trust = configuration.trust else { return }
        let store = CredentialsController.Store(
            endpoints: [configuration.ownEndpoint], authority: member.authority,
            isCutOff: { member.survey?.reachesLeader == false },
            voters: { member.overview.members.filter { $0.id != member.id }.flatMap(\.clientURLs) })
        await CredentialsController(trust, beside: store, in: self).run()
    }

    func keepTrust(beside proxy: ProxyServer, _ note: ClusterNote) async {
        guard let trust = configuration.trust else { return }
        // The proxy follows the members, and spares them a connection.
        let own = configuration.localEndpoints.map(\.url)
        let store = CredentialsController.Store(
            endpoints: own.isEmpty ? note.endpoints : own, authority: nil,
            isCutOff: { (try? await proxy.view().isLeaderless) == true },
            voters: { ((try? await proxy.view().members.flatMap(\.clientURLs)) ?? []) + note.endpoints })
        await CredentialsController(trust, beside: store, in: self).run()
    }

    /// Asks the discovery service once where the members serve clients.
    func discoveredClientURLs() async -> [String] {
        (try? await ClusterSearch.clientURLs(configuration, logger: logger)) ?? []
    }

    /// Finds the first role of an admitted machine. Only the machine that has made the authority founds a cluster; every
    /// other takes the list of members from a voter, so no two clusters share an authority.
    func findFirstCluster(admittedAs trust: MachineTrust) async throws -> Role {
        if let founding = trust.membership.founding, let founders = founding.initialCluster {
            // Without a token of its own, each cluster that is founded at this address would get the same id.
            let token = founding.discoveryURL ?? founding.secret.id
            return .member(try await startMember(configuration.founding(try .parse(founders), token: token)))
        }
        if mayVote, configuration.discovery.hasListOfFounders, configuration.initialClusterState == .existing {
            return .member(try await startMember(configuration))
        }
        guard canSearch else {
            throw ConfigurationError(
                "this machine is admitted, but \(directory.path) does not say where its cluster is; give its URL, or a member by --join"
            )
        }
        while true {
            let found = try await waitForCluster(
                until: { !$0.voterEndpoints.isEmpty || hasVoterSlot(in: $0) }, { await observation(nil, endpoints: []) }
            )
            guard hasVoterSlot(in: found) else { return try becomeProxy(of: found) }
            do { return .member(try await startMember(try asFounder(of: found))) } catch MemberError.clusterUnreachable
            {
                // The first founder has stopped since it answered.
            }
        }
    }

    /// Whether this machine is a founder that has never started.
    private func hasVoterSlot(in found: ObservedCluster) -> Bool {
        let own = Set(configuration.initialAdvertisePeerURLs.map(\.text))
        return found.members.contains {
            mayVote && !$0.hasStarted && $0.name == configuration.name && Set($0.peerURLs) == own
        }
    }

    private func asFounder(of found: ObservedCluster) throws -> MemberConfiguration {
        let members = try found.members.map { member in
            InitialCluster.Member(
                name: member.name.isEmpty ? member.id.hexText : member.name,
                peerURLs: try member.peerURLs.map { try MemberURL($0) })
        }
        var token = configuration.initialClusterToken
        if case .url(let url) = configuration.discovery.source { token = url }
        // The member checks that the list gives the running cluster's id, and else waits for a snapshot.
        var founder = configuration.founding(try InitialCluster(members), token: token)
        founder.initialClusterState = .existing
        return founder
    }
}
