import LaunchModel

/// A network path that a node has found broken, and the node that is at fault. Incidents, `why` and `--wait` all go by
/// these.
package struct PathFault: Hashable, Sendable {
    package let result: PathResult
    /// The nodes at the path's start and at its end.
    package let tester: String
    package let peer: String?
    /// The node at fault, and its setting that stops the packets.
    package fileprivate(set) var node: String
    package fileprivate(set) var obstacle: PathObstacle?

    package var hop: NetworkPath.Hop { result.way.hop }
    /// Whether the packets leave the tester's machine for another node.
    package var crossesNodes: Bool { peer.map { $0 != tester } ?? (hop == .tunnel) }
    /// Whether the packets arrive, and the instance does not listen. Then no machine is at fault.
    package var isOfInstance: Bool { hop == .route && result.failure == .refused && obstacle == nil }

    package var cause: Cause { .wayBroken(result, from: tester, to: peer, faultOf: node, obstacle: obstacle) }

    /// The cause without the names of an assembly, for the readers of other organisations.
    package var anonymousCause: Cause {
        var result = result
        result.way.instance = nil
        result.way.name = nil
        return .wayBroken(result, from: tester, to: peer, faultOf: node, obstacle: obstacle)
    }

    /// Whether an assembly's traffic takes this way.
    package func concerns(_ name: String, in view: ClusterView) -> Bool {
        guard let assembly = view.assemblies[name] else { return false }
        var routes: [RouteSpecification] { assembly.specification?.value?.routes ?? [] }
        func hasContainer(on node: String?) -> Bool {
            assembly.assignments.values.contains { $0[node ?? ""]?.value?.component.kind == .container }
        }
        let path = result.way
        return switch hop {
        case .route, .port, .name: path.instance?.assembly == name
        case .door: !routes.isEmpty
        case .entrance:
            routes.contains { NetworkPath.Scheme($0).rawValue == path.name && ($0.tcp == nil || $0.tcp == path.port) }
        case .resolver, .engine: hasContainer(on: tester)
        case .overlay: hasContainer(on: tester) && hasContainer(on: peer)
        case .tunnel, .agent, .store, .other: false
        }
    }
}

extension ClusterView {
    /// Returns the broken paths between live nodes and running instances. The one that explains most comes first.
    ///
    /// - Parameter fresh: the reports that nodes have just given, in place of their stored ones.
    package func pathFaults(with fresh: [String: PathReport] = [:]) -> [PathFault] {
        let reports = nodes.compactMapValues { $0.value?.ways }.merging(fresh) { _, new in new }
        var faults = reports.sorted { $0.key < $1.key }.filter { alive[$0.key] != nil }.flatMap { node, report in
            let most = fresh[node] == nil ? PathReport.longestList : NodeCheck.mostPaths
            let own = report.broken.prefix(most).compactMap { fault($0, seenBy: node) }
            // A name with instances on several nodes fails now and then if the path to one of them is broken.
            return own.filter { whole in
                whole.hop != .name || whole.peer != nil
                    || !own.contains { $0.peer != nil && $0.isCall(like: whole) }
            }
        }
        let evidence = Evidence(faults, reports)
        for index in faults.indices { evidence.blame(&faults[index]) }
        return NetworkPath.Hop.allCases.flatMap { hop in faults.filter { $0.hop == hop && $0.obstacle != nil } }
            + NetworkPath.Hop.allCases.flatMap { hop in faults.filter { $0.hop == hop && $0.obstacle == nil } }
    }

    /// Returns nil for a result that is out of date, that a lost node explains, or that is none of the tester's business.
    private func fault(_ result: PathResult, seenBy tester: String) -> PathFault? {
        let path = result.way
        let assembly = path.instance.flatMap { assemblies[$0.assembly] }
        let run = path.instance.flatMap { assembly?.assignedInstances(of: $0) }?.first {
            $0.token == path.token && $0.isServing
        }
        var isDoor: Bool { nodes[tester]?.value.map { admissions.checked($0, of: tester).isDoor } ?? false }
        var peer = path.peer
        let counts: Bool
        switch path.hop {
        case .entrance, .door: (counts, peer) = (isDoor, nil)
        case .route: (counts, peer) = (isDoor && run != nil, run?.node)
        case .port: (counts, peer) = (run?.node == tester, nil)
        case .name:
            let targets = (assembly?.assignments.keys.filter { $0.component == path.name } ?? [])
                .flatMap { assembly?.assignedInstances(of: $0) ?? [] }
            counts =
                run?.node == tester && targets.contains { $0.isServing && (path.peer == nil || $0.node == path.peer) }
        // An agent that has started again may have another port.
        case .agent: counts = peer.map { nodes[$0]?.value?.agentAddress == path.address } ?? false
        case .tunnel, .overlay: counts = true
        case .resolver, .store, .engine: (counts, peer) = (true, nil)
        case .other: counts = false
        }
        guard counts, result.state == .broken, peer.map({ alive[$0] != nil }) ?? true else { return nil }
        return PathFault(result: result, tester: tester, peer: peer, node: tester, obstacle: result.obstacle)
    }
}

/// The facts that show which end of a path between two nodes is at fault.
private struct Evidence {
    private let reports: [String: PathReport]
    /// The nodes that have found an obstacle of their own, or do not reach their own instances.
    private var suspects: Set<String> = []
    /// The nodes with which each node has a broken path, in either direction.
    private var partners: [String: Set<String>] = [:]

    init(_ faults: [PathFault], _ reports: [String: PathReport]) {
        self.reports = reports
        for fault in faults where !fault.isOfInstance {
            if let peer = fault.peer, fault.crossesNodes {
                partners[peer, default: []].insert(fault.tester)
                partners[fault.tester, default: []].insert(peer)
                if fault.obstacle != nil { suspects.insert(fault.tester) }
            } else if [.port, .route, .name].contains(fault.hop) {
                suspects.insert(fault.tester)
            }
        }
    }

    func blame(_ fault: inout PathFault) {
        guard fault.obstacle == nil, fault.crossesNodes, let peer = fault.peer else { return }
        let barriers = reports[peer]?.barriers ?? []
        let barrier = Self.hops(under: fault.hop).lazy.compactMap { hop in barriers.first { $0.hop == hop } }.first
        fault.obstacle = barrier?.obstacle
        func weight(_ node: String) -> (Int, Int) { (suspects.contains(node) ? 1 : 0, partners[node]?.count ?? 0) }
        if barrier != nil || fault.isOfInstance || weight(peer) >= weight(fault.tester) { fault.node = peer }
    }

    /// Returns the kinds of barriers that can break a hop.
    private static func hops(under hop: NetworkPath.Hop) -> [NetworkPath.Hop] {
        switch hop {
        case .route: [.tunnel, .route]
        case .name: [.tunnel, .route, .overlay]
        case .overlay: [.tunnel, .overlay]
        default: [hop]
        }
    }
}

extension PathFault {
    fileprivate func isCall(like other: PathFault) -> Bool {
        hop == other.hop && result.way.instance == other.result.way.instance && result.way.name == other.result.way.name
    }
}
