import EtcdClient
import LaunchModel
import Trust

/// The nodes, engines and components of a cluster, as far as `gulpctl secure` needs them.
struct PlatformFacts {
    private(set) var engines: [String] = []
    /// The process components without a `user`, which run as their agent's user so far.
    private(set) var componentsWithoutUser: [String] = []
    private var missingPermissions: [ClusterSurvey.MissingPermission] = []

    mutating func readSpecifications(_ client: EtcdClient) async throws {
        func record<Value: Record>(_ key: String) async throws -> Value? {
            try await client.get(.key(key)).first.flatMap { try? Value(json: $0.value) }
        }
        var options = GetOptions()
        options.keysOnly = true
        self = PlatformFacts()
        for stored in try await client.get(.prefix(Keys.assemblies), options: options).kvs {
            guard case .specification(let name) = StoreKey(key: stored.key),
                let specification: AssemblySpecification = try await record(Keys.specification(name))
            else { continue }
            let ownership: Ownership? = try await record(Keys.organisation(name))
            let organisation = ownership?.organisation ?? Ownership.standard
            let rules: OrganisationRules? = try await record(Keys.rules(of: organisation))
            for component in specification.components {
                let path = "\(name).\(component.name)"
                if component.user == nil, component.kind != .container { componentsWithoutUser.append(path) }
                let needed = Permissions(component.neededPermissions(assembly: name).map(\.permission))
                missingPermissions += needed.all.filter { rules?.permissions.allows($0) != true }.map {
                    .init(component: path, organisation: organisation, permission: $0.rawValue)
                }
            }
        }
    }

    mutating func readNodesAndEngines(_ client: EtcdClient, into survey: inout ClusterSurvey) async throws {
        let prefixes = [Keys.nodes, Keys.agents, Keys.reports, Keys.engineElection + "/", SecuringKeys.engines]
        let ranges = prefixes.map { KeyRange.prefix($0) }
        let result = try await client.commit(Transaction().then(ranges.map { .get($0) }))
        func stored(_ index: Int) -> [KeyValue] { result.get(index)?.kvs ?? [] }
        survey.nodes = Self.nodes(records: stored(0), agents: stored(1), reports: stored(2))
        survey.missingPermissions = missingPermissions

        engines = stored(3).map(\.valueText).sorted()
        let equipped = Set(stored(4).map { String($0.keyText.dropFirst(SecuringKeys.engines.count)) })
        if equipped.isDisjoint(with: engines) { survey.engineWithoutCredentials = engines.first }
    }

    private static func nodes(records: [KeyValue], agents: [KeyValue], reports: [KeyValue])
        -> [String: ClusterSurvey.Node]
    {
        var nodes: [String: ClusterSurvey.Node] = [:]
        for stored in records {
            guard case .node(let name) = StoreKey(key: stored.key), let record = try? NodeRecord(json: stored.value)
            else { continue }
            var node = ClusterSurvey.Node()
            node.isAlive = false
            node.labels = record.labels
            nodes[name] = node
        }
        var latest: [String: Report] = [:]
        for stored in reports {
            guard case .report(let node, let instance) = StoreKey(key: stored.key),
                let report = try? Report(json: stored.value)
            else { continue }
            latest[stored.keyText] = report
            // An agent that has not reported since its restart has not said how the run began.
            let isLive = report.state == .starting || report.state == .running
            if isLive, report.isOpenRun != false { nodes[node]?.openRuns.append("\(instance)") }
        }
        for stored in agents {
            switch StoreKey(key: stored.key) {
            case .alive(let node): nodes[node]?.isAlive = true
            case .assignment(let node, let instance):
                let report = latest[Keys.report(node, instance)]
                if report?.isFinal != true { nodes[node]?.instances.append("\(instance)") }
                if report == nil, (try? Assignment(json: stored.value))?.run == true {
                    nodes[node]?.openRuns.append("\(instance)")
                }
            default: break
            }
        }
        return nodes
    }
}
