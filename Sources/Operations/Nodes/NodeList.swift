import EtcdClient
import LaunchModel
import Voters

/// The nodes of a cluster.
public struct NodeList: Codable, Sendable {
    public struct Node: Codable, Hashable, Sendable {
        public var record: NodeRecord
        /// Its agent has a lease.
        public var up: Bool
        public var presence: NodePresence?
        public var drain: Drain?
        /// The resources that the node's instances require.
        public var used = Resources()
        public var instances = 0
        /// The part that the gulpd of this name has in the store; nil if it has none, or does not offer to vote.
        public var storeRole: VoterStatus.Role?
    }

    public var nodes: [Node]
    public var brake: EngineStatus.Brake?
    /// Agents that do not work for this cluster, by node.
    public var refusals: [String: NodeRefusal]
    /// The store's voters and their self-repair; nil if they were not read.
    public var store: VoterStatus?
    /// Nil if the caller may not read it.
    public var security: ClusterSecurity?

    /// Describes the full disks of the nodes that are up.
    public var fullDisks: [Cause] { nodes.filter(\.up).compactMap { $0.record.fullDisk?.cause(on: $0.record.name) } }

    /// Adds the store's status, and gives each node its role in it.
    public mutating func include(_ status: VoterStatus) {
        store = status
        for index in nodes.indices { nodes[index].storeRole = status.role(of: nodes[index].record.name) }
    }
}

extension LaunchStore {
    /// Lists the nodes by name.
    public func nodes() async throws -> NodeList {
        let ranges: [KeyRange] = [
            .prefix(Keys.nodes), .prefix(Keys.agents), .prefix(Keys.reports), .prefix(Keys.drains),
            .key(Keys.engineStatus),
        ]
        var list = NodeList(try await inventory(ranges))
        list.include(try await VoterStatus(reading: client))
        list.security = try? await ClusterSecurity(reading: client)
        return list
    }
}

extension NodeList {
    /// Lists the inventory's nodes by name.
    public init(_ inventory: Inventory) {
        let assignments = Dictionary(grouping: inventory.assignments, by: \.key.node)
        let nodes = inventory.nodes.sorted { $0.key < $1.key }.map { name, record in
            let presence = inventory.presences[name]
            var node = NodeList.Node(
                record: record.value, up: presence != nil, presence: presence, drain: inventory.drains[name])
            // Everybody may list the nodes, and these tell of other organisations.
            node.record.network?.crossings = nil
            node.record.network?.unmarked = nil
            node.record.ways = nil
            for (slot, assignment) in assignments[name] ?? [] {
                node.instances += 1
                // A completed job has given its resources back.
                let report = inventory.reports[slot].flatMap { $0.token == assignment.createRevision ? $0 : nil }
                if report?.state == .completed || assignment.value.notes?.isExcused == true { continue }
                let resources = assignment.value.component.requirements.resources
                node.used.millicores &+= resources.millicores
                node.used.memoryBytes &+= resources.memoryBytes
            }
            return node
        }
        self.init(nodes: nodes, brake: inventory.engineStatus?.value.brake, refusals: inventory.refusals)
    }
}
