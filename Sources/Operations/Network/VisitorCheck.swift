import EtcdClient
import LaunchModel
import Scheduler

/// The network paths of one assembly's visitors, as its nodes and the ingress nodes have just found them. `--wait` goes by
/// it.
public struct VisitorCheck: Codable, Sendable {
    public var state: AssemblyState?
    /// The faults by which visitors fail.
    public var broken: [Explanation.Finding] = []
    /// The ports that an ingress node's firewall closes, and the faults of single ingress nodes while another one serves.
    public var warnings: [Explanation.Finding] = []
    /// The nodes that could not be asked. Their last stored results count.
    public var untested: [String] = []
    /// The ingress nodes that have left out a hop of the visitors' path, or could not test it.
    public var partlyTested: [String] = []
    /// The ingress nodes, if all of them admit only some callers at a route's port and have seen none.
    public var guarded: [String] = []
    /// true if the assembly has routes, and no ingress node is up to serve them.
    public var lacksDoor: Bool?

    /// Whether a part of the path from visitors to the instances was not observed.
    package var hasGaps: Bool { lacksDoor == true || !untested.isEmpty || !partlyTested.isEmpty || !guarded.isEmpty }

    /// The warnings that a deployment and `--wait` show. They fail neither.
    package var remarks: [(text: String, cause: Cause?)] {
        var found: [(text: String, cause: Cause?)] = []
        for finding in warnings {
            found.append((finding.next.isEmpty ? finding.text : "\(finding.text); \(finding.next)", finding.cause))
        }
        if !untested.isEmpty {
            let nodes = untested.joined(separator: ", ")
            found.append(("the network paths were not tested on \(nodes), where no agent has answered", nil))
        }
        if !partlyTested.isEmpty {
            found.append(("not all network paths were tested on \(partlyTested.joined(separator: ", "))", nil))
        }
        if !guarded.isEmpty {
            let nodes = guarded.joined(separator: ", ")
            found.append(("the firewall on \(nodes) may keep visitors out, and none was seen; run megam doctor", nil))
        }
        return found
    }
}

extension LaunchStore {
    /// This many ingress nodes, and as many of the assembly's nodes, are asked.
    private static let mostAskedNodes = 16

    /// Tests the network paths through the ingress nodes to an assembly's instances, and between its containers.
    public func checkVisitors(of name: String) async throws -> VisitorCheck {
        let first = try await assembly(name)
        let containers = first.specification.components.filter { $0.container?.network == .bridge }
        let hasCalls = !containers.isEmpty && first.specification.components.count > 1
        guard first.record?.state == .running, hasCalls || !first.specification.routes.isEmpty else {
            return VisitorCheck(state: first.record?.state)
        }
        let (assembly, inventory) = try await read(name, with: Inventory.clusterRanges)
        var query = NodeCheck.Query(assembly: name)
        var ingressNodes: [String] = []
        var routes: PublishedRoutes?
        if !assembly.specification.routes.isEmpty, !inventory.liveIngressNodes.isEmpty {
            let stored = try await client.get(.key(Keys.routes(name))).first
            ingressNodes = inventory.liveIngressNodes
            query.routesRevision = stored?.modRevision
            routes = stored.flatMap { try? PublishedRoutes(json: $0.value) }
        }
        let hosts = containers.isEmpty ? [] : Set(inventory.slots(of: name).map(\.node)).sorted()
        let nodes = Set(ingressNodes.prefix(Self.mostAskedNodes)).union(hosts.prefix(Self.mostAskedNodes))
        return VisitorCheck(assembly, inventory, routes, await ask(Array(nodes), in: inventory, query))
    }
}

extension VisitorCheck {
    private static let mostFindings = 10

    init(_ assembly: Assembly, _ inventory: Inventory, _ routes: PublishedRoutes?, _ answers: [String: NodeAnswer]) {
        let view = inventory.clusterView
        let faults = view.pathFaults(with: answers.compactMapValues { $0.check?.report }).filter {
            $0.concerns(assembly.name, in: view)
        }
        let ofIngress = faults.filter { [.entrance, .door].contains($0.hop) }
        let ofInstances = faults.filter { [.port, .route, .name].contains($0.hop) }
        // A closed port does not count here, because it is only inferred from the firewall's rules. A tunnel may serve the
        // visitors, and none may have come yet.
        let isShutOut = Set(ofIngress.filter { $0.hop == .door }.map(\.tester)).isSuperset(
            of: inventory.liveIngressNodes)
        func findings(_ faults: [PathFault]) -> [Explanation.Finding] {
            faults.prefix(Self.mostFindings).map { Explanation.Finding(.notReachable, $0.cause) }
        }
        self.init(
            state: assembly.record?.state,
            broken: findings(ofInstances + (isShutOut ? ofIngress : [])).map { $0.namingInsidePort(in: assembly) },
            warnings: findings(isShutOut ? [] : ofIngress),
            untested: answers.filter { $0.value.check == nil }.keys.sorted())
        broken += (routes?.targets ?? []).compactMap { Self.finding(ofEmpty: $0, in: assembly) }.prefix(
            Self.mostFindings)
        noteGaps(in: answers, of: inventory.liveIngressNodes, for: assembly.specification.routes)
    }

    /// Notes the ingress nodes at which the visitors' own path was not observed. An `unknown` of another hop is ordinary.
    mutating func noteGaps(
        in answers: [String: NodeAnswer], of ingressNodes: [String], for routes: [RouteSpecification]
    ) {
        guard !routes.isEmpty else { return }
        if ingressNodes.isEmpty { lacksDoor = true }
        // An ingress node that cannot probe is not asked.
        if ingressNodes.allSatisfy({ answers[$0] == nil }) {
            partlyTested = Array(ingressNodes.prefix(Self.mostFindings))
        }
        var answered = 0
        for ingress in ingressNodes {
            guard let check = answers[ingress]?.check else { continue }
            answered += 1
            let unknown = check.ways.filter { $0.state == .unknown }
            if check.omitted > 0 || unknown.contains(where: { $0.way.hop == .door || $0.way.hop == .route }) {
                partlyTested.append(ingress)
            }
            let entrances: [NetworkPath] = unknown.filter { $0.way.hop == .entrance && $0.obstacle != nil }.map(\.way)
            let isGuarded = routes.contains { route in
                let scheme = NetworkPath.Scheme(route).rawValue
                return entrances.contains { $0.name == scheme && (route.tcp == nil || route.tcp == $0.port) }
            }
            if isGuarded { guarded.append(ingress) }
        }
        if guarded.count < answered { guarded = [] }
    }

    /// A secure cluster routes to no process that does not listen, so the ingress nodes have nothing to test.
    private static func finding(ofEmpty target: PublishedRoutes.Target, in assembly: Assembly) -> Explanation.Finding? {
        // The instances may choose their primary at any later time.
        guard target.servers.isEmpty, target.isExclusive != true,
            assembly.steered.component(target.component)?.count ?? 0 > 0,
            let route = target.routes.first(where: { $0.redirectTo == nil })
        else { return nil }
        let cause = Cause.routeWithoutInstances(
            address: route.address, component: target.component, assembly: assembly.name)
        return Explanation.Finding(.notReachable, cause, steps: [NextStep(.listenForRoute)] + cause.nextSteps)
    }
}

extension Inventory {
    fileprivate var liveIngressNodes: [String] {
        nodes.filter { presences[$0.key] != nil && admissions.checked($0.value.value, of: $0.key).isDoor }.keys.sorted()
    }
}

extension Explanation.Finding {
    /// A probe knows only the number that the agent has chosen on the node. A person has written the one in the container.
    fileprivate func namingInsidePort(in assembly: Assembly) -> Self {
        guard let component = instance.flatMap({ assembly.specification.component($0.component) }) else { return self }
        let numbers = Set((component.routes ?? []).compactMap { component.port(of: $0)?.inside }).sorted()
        guard !numbers.isEmpty else { return self }
        var named = self
        named.text += " (its routes lead to port \(numbers.map(String.init).joined(separator: ", ")) in the container)"
        return named
    }
}
