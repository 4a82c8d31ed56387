import LaunchModel
import Scheduler

/// The private network and the network isolation of a cluster, as its live nodes report them.
public struct NetworkStatus: Codable, Sendable {
    /// A live node.
    public struct Node: Codable, Sendable {
        public var name: String
        /// The settings that are in force there.
        public var settings: NetworkSettings
        /// Whether `wireguard-go` stands in for the kernel's WireGuard; nil without a tunnel.
        public var isInUserSpace: Bool?
    }

    /// Connections that the isolation rules have blocked in the last day, or would have.
    public struct Crossing: Codable, Sendable {
        /// The caller's organisation; nil if it has none, or no longer an assembly.
        public var from: String?
        public var to: String?
        /// The node that was called.
        public var node: String
        /// Both are nil for a port that no file declares, and for a container's own address.
        public var port: Int?
        public var instance: InstanceID?

        /// Describes it for people.
        public var text: String {
            let target = instance.map { "\($0) of " } ?? ""
            return "\(from ?? "a caller of no organisation") calls \(target)\(to ?? "an organisation") on \(node)"
                + (port.map { ", port \($0)" } ?? "")
        }
    }

    public var privateNetwork: NetworkSettings.Mode
    public var walls: NetworkSettings.Mode
    public var nodes: [Node]
    /// A sentence with the fix for each thing that keeps the private network from working.
    public var tunnelProblems: [String] = []
    /// The same for network isolation.
    public var wallProblems: [String] = []
    /// The same for the containers' undeclared ports; nil if there is none.
    public var addressProblems: [String]?
    public var crossings: [Crossing] = []

    /// - Parameter inventory: it needs the nodes, the owners and the reports.
    init(_ settings: NetworkSettings, _ inventory: Inventory) {
        (privateNetwork, walls) = (settings.privateNetwork, settings.walls)
        let live = inventory.nodes.filter { inventory.presences[$0.key] != nil }.sorted { $0.key < $1.key }
        nodes = live.map { name, stored in
            let report = stored.value.network
            return Node(
                name: name, settings: report?.settings ?? NetworkSettings(),
                isInUserSpace: report?.key == nil ? nil : report?.isInUserSpace == true)
        }
        addressProblems = inventory.addressProblems
        let lags = " has not followed; if that lasts, upgrade its gulpd, and run it as root"
        if privateNetwork != .off {
            tunnelProblems = nodes.filter { $0.settings.privateNetwork == .off }.map { $0.name + lags }
            tunnelProblems += live.compactMap { inventory.networkCause(of: $0.key) }.map(\.sentence)
        }
        guard walls != .off else { return }
        let owners = Dictionary(
            grouping: Set(inventory.organisations.values).union([Ownership.standard]).sorted(),
            by: IsolationTag.init(organisation:))
        wallProblems = nodes.filter { $0.settings.walls == .off }.map { $0.name + lags }
        wallProblems += owners.values.filter { $0.count > 1 }.map {
            "network isolation cannot separate \($0.joined(separator: " and ")), whose names give the same number; launch one's assemblies in a new organisation"
        }.sorted()
        let holders = inventory.portHolders
        for (name, stored) in live {
            guard let report = stored.value.network else { continue }
            if let problem = report.filterProblem {
                wallProblems.append(Cause.networkFault(node: name, detail: problem.printable(limit: 300)).sentence)
            }
            if report.filterProblem == nil, report.settings.walls != .off, report.sendsTags != true,
                inventory.firstRemoteNode != nil
            {
                wallProblems.append(
                    "no interface of \(name) has its address, so it is not isolated from other nodes; give gulp-join --address one that it has"
                )
            }
            wallProblems += Set((report.unmarked ?? []).prefix(NetworkReport.longestList).map(\.assembly)).sorted().map
            {
                "an earlier release has started a container of \($0) on \(name), which would count as nobody's; run megam restart \($0)"
            }
            crossings += (report.crossings ?? []).prefix(NetworkReport.longestList).map { one in
                Crossing(
                    from: owners[one.caller]?.first, to: owners[one.owner]?.first, node: name, port: one.port,
                    instance: one.port.flatMap { holders[name]?[$0] })
            }
        }
    }
}

extension Inventory {
    /// Returns what keeps a node from reaching the other live ones through the private network.
    func networkCause(of node: String) -> Cause? {
        nodes[node]?.value.network?.cause(on: node) { presences[$0] != nil }
    }

    /// A sentence with the fix for each live node that reaches only the declared ports of other nodes' containers; nil for none.
    package var addressProblems: [String]? {
        let causes = nodes.keys.sorted().filter { presences[$0] != nil }.compactMap { node in
            nodes[node]?.value.addresses?.cause(on: node) { presences[$0] != nil }
        }
        return causes.isEmpty ? nil : causes.map(\.sentence)
    }

    /// The instance at each port, by node.
    fileprivate var portHolders: [String: [Int: InstanceID]] {
        var holders: [String: [Int: InstanceID]] = [:]
        for (slot, report) in reports {
            for number in (report.ports ?? [:]).values { holders[slot.node, default: [:]][number] = slot.instance }
        }
        return holders
    }
}
