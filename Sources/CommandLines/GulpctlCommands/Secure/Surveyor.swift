import EtcdClient
import LocalCredentials
import Trust
import Voters

/// Reads a ``ClusterSurvey``. It goes over to TLS and to root's credentials when this machine's gulpd does.
struct Surveyor {
    struct Reading {
        var cluster = ClusterSurvey()
        var client: EtcdClient
        /// The stored state and order; nil if there is none.
        var state: KeyValue?
        var order: KeyValue?
        /// Leads to all members, while `client` may know only this machine's.
        var members: (endpoints: [EtcdEndpoint], tls: EtcdTLS?) = ([], nil)
    }

    private let invocation: Invocation
    private var connection: (client: EtcdClient, endpoints: [EtcdEndpoint], tls: EtcdTLS?)?
    /// The specifications are read once, because there may be many.
    private(set) var platform = PlatformFacts()
    private var hasReadSpecifications = false

    private static let probeTimeout = Duration.seconds(3)

    init(_ invocation: Invocation) { self.invocation = invocation }

    func close() { if let client = connection?.client { Task { await client.close() } } }

    mutating func survey() async throws -> Reading {
        var options = invocation.options
        await options.findLocalStore()
        let local = try options.localStore?.get()
        var reading = Reading(client: try connect(by: options))
        let client = reading.client
        try await readRecords(into: &reading)
        var survey = reading.cluster
        guard survey.stage != .secure else { return reading }
        survey.hasCredentials = local?.ownTLS != nil
        let (members, tls) = (try await client.members(), connection?.tls)
        reading.members = (members.flatMap { Self.endpoints(of: $0, tls: tls) }, tls)
        try await read(members, into: &survey, client, tls: tls)
        survey.hasAlarm = try await !client.alarms().isEmpty
        if survey.stage == nil { survey.hasLogins = try await client.authenticationStatus().isEnabled }
        if survey.stage != .closed {
            if !hasReadSpecifications { try await platform.readSpecifications(client) }
            hasReadSpecifications = true
            try await platform.readNodesAndEngines(client, into: &survey)
        } else if let order = survey.order, let revision = order.sealedRevision,
            survey.members.allSatisfy({ survey.progress[$0.name]?.hasDone(.erase(revision: revision)) == true })
        {
            // Counting reads every value, so it is done only before the last step.
            survey.plainValues = try await client.sealingCensus().plain
        }
        reading.cluster = survey
        return reading
    }

    private mutating func connect(by global: GlobalOptions) throws -> EtcdClient {
        let endpoints = try Endpoint.list(global.endpoints).map(\.address)
        if let connection, connection.endpoints.map(\.url) == endpoints.map(\.url) { return connection.client }
        close()
        var options = EtcdClientOptions()
        try global.access(invocation.console).apply(to: &options, endpoints: endpoints)
        options.requestTimeout = global.commandTimeout
        let client = try EtcdClient(endpoints: endpoints, options: options)
        connection = (client, endpoints, options.tls)
        return client
    }

    /// Reads the authority's records and those of the command at one revision.
    private func readRecords(into reading: inout Reading) async throws {
        let ranges: [KeyRange] = [
            .key(TrustKeys.state), .key(SecuringKeys.order), .prefix(SecuringKeys.machines),
            .prefix(TrustKeys.machines),
            .prefix(TrustKeys.revoked),
        ]
        let result = try await reading.client.commit(Transaction().then(ranges.map { .get($0) }))
        func records<Record: Decodable>(_ index: Int, below prefix: String) throws -> [String: Record] {
            try (result.get(index)?.kvs ?? []).reduce(into: [:]) {
                $0[String($1.keyText.dropFirst(prefix.count))] = try $1.trustRecord(Record.self)
            }
        }
        reading.state = result.get(0)?.first
        reading.order = result.get(1)?.first
        reading.cluster.stage = try reading.state?.trustRecord(TrustState.self).stage
        reading.cluster.order = try reading.order?.trustRecord(SecuringOrder.self)
        reading.cluster.progress = try records(2, below: SecuringKeys.machines)
        let admitted: [String: MachineRecord] = try records(3, below: TrustKeys.machines)
        reading.cluster.admitted = admitted.mapValues(\.machine)
        let revoked: [String: Revocation] = try records(4, below: TrustKeys.revoked)
        reading.cluster.revoked = Set(revoked.keys)
    }

    private func read(_ members: [ClusterMember], into survey: inout ClusterSurvey, _ client: EtcdClient, tls: EtcdTLS?)
        async throws
    {
        let repair = try await RepairRecords(client).read()
        survey.standbys = Set(repair.standbys.map(\.name))
        survey.areMembersChanging = members.contains { $0.isLearner || $0.name.isEmpty }
        survey.members = await withTaskGroup { group in
            for member in members {
                group.addTask {
                    ClusterSurvey.Member(
                        id: member.id, name: member.name, peerURLs: member.peerURLs,
                        answers: await Self.answers(member, tls: tls))
                }
            }
            return await group.reduce(into: [ClusterSurvey.Member]()) { $0.append($1) }.sorted { $0.id < $1.id }
        }
    }

    private static func endpoints(of member: ClusterMember, tls: EtcdTLS?) -> [EtcdEndpoint] {
        member.clientURLs.compactMap { try? EtcdEndpoint($0).withTLS(tls != nil) }
    }

    /// A linearizable read shows that the member has a leader and has caught up.
    private static func answers(_ member: ClusterMember, tls: EtcdTLS?) async -> Bool {
        var options = EtcdClientOptions()
        options.tls = tls
        let endpoints = endpoints(of: member, tls: tls)
        guard let client = try? EtcdClient(endpoints: endpoints, options: options) else { return false }
        let header = try? await client.get(.key(SecuringKeys.order), timeout: probeTimeout).header
        await client.close()
        return header?.memberID == member.id
    }
}
