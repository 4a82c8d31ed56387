import EtcdClient
import LaunchModel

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
    }

    public var nodes: [Node]
    public var brake: EngineStatus.Brake?
    /// Agents that do not work for this cluster, by node.
    public var refusals: [String: NodeRefusal]
}

extension LaunchStore {
    /// Lists the nodes by name.
    public func nodes() async throws -> NodeList {
        let ranges: [KeyRange] = [
            .prefix(Keys.nodes), .prefix(Keys.agents), .prefix(Keys.drains), .key(Keys.engineStatus),
        ]
        return NodeList(try await inventory(ranges))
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
            for (_, assignment) in assignments[name] ?? [] {
                let resources = assignment.value.component.requirements.resources
                node.used.millicores &+= resources.millicores
                node.used.memoryBytes &+= resources.memoryBytes
                node.instances += 1
            }
            return node
        }
        self.init(nodes: nodes, brake: inventory.engineStatus?.value.brake, refusals: inventory.refusals)
    }
}
