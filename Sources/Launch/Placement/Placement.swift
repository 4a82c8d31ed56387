import LaunchModel

/// # Placement: which node takes an instance
///
/// The choice is a pure function of the nodes' capacities and assignments. The engine acts on it, and `megam plan` and
/// `megam why` show it.
///
/// The candidates are the live nodes that meet the requirements and the policies, and have room. They are ranked by the
/// `spread` policies, then by the fewest instances of the same component, the fewest of the assembly, the lowest load,
/// the fewest instances in all, and the name. A stopped instance keeps its room.
public struct Placement: Sendable {
    /// A node as placement sees it.
    public struct Node: Sendable {
        public var name: String
        /// The node's record; nil if it is missing or unreadable.
        public var record: NodeRecord?
        public var isAlive: Bool
        public var isDraining: Bool
        /// false for a node of a secure cluster that its authority does not know.
        public var isAdmitted = true
        /// The cluster is secure, so the agent must heed permissions.
        public var needsPermissions = false
        public var used = Resources()
        /// How often each instance occupies the node, by assembly.
        var held: [String: [InstanceID: Int]] = [:]
        /// The number of instances by assembly and component.
        var components: [String: [String: Int]] = [:]
        /// The number of all instances. It spreads instances that require no resources and so add no load.
        var instances = 0

        public init(name: String, record: NodeRecord?, isAlive: Bool, isDraining: Bool = false) {
            self.name = name
            self.record = record
            self.isAlive = isAlive
            self.isDraining = isDraining
        }
    }

    /// The nodes, sorted by name.
    public private(set) var nodes: [Node]
    private var indexes: [String: Int] = [:]
    /// The holders of each fixed port, by address, because nodes on one machine share their ports.
    private var holders: [String: [Int: [InstanceID: Int]]] = [:]
    private var census: Census?

    public init(nodes: [Node]) {
        self.nodes = nodes.sorted { $0.name < $1.name }
        for (index, node) in self.nodes.enumerated() { indexes[node.name] = index }
    }

    /// Adds an empty node whose name sorts after all others, as a forecast of machines does.
    package mutating func add(_ node: Node) {
        indexes[node.name] = nodes.count
        nodes.append(node)
        census = nil
    }

    /// Keeps the counts that an assembly's policies need up to date. It changes no answer, but without it each question
    /// about the assembly costs a walk over all its instances.
    public mutating func follow(_ specification: AssemblySpecification) { census = census(of: specification) }

    private func census(of specification: AssemblySpecification?) -> Census? {
        specification.flatMap { census?.isOf($0) == true ? census : Census($0, nodes: nodes) }
    }

    /// Adds an assignment, with its fixed ports, to a node's load. An unknown node is ignored.
    public mutating func occupy(_ node: String, _ instance: InstanceID, _ resources: Resources, ports: [Int] = []) {
        change(node, instance, resources, ports, by: 1)
    }

    /// Removes an assignment from a node's load.
    public mutating func release(_ node: String, _ instance: InstanceID, _ resources: Resources, ports: [Int] = []) {
        change(node, instance, resources, ports, by: -1)
    }

    private mutating func change(
        _ node: String, _ instance: InstanceID, _ resources: Resources, _ ports: [Int], by sign: Int
    ) {
        guard let index = indexes[node] else { return }
        nodes[index].used.add(resources, sign)
        nodes[index].components[instance.assembly, default: [:]].count(instance.component, sign)
        let wasHeld = nodes[index].holds(instance)
        nodes[index].held[instance.assembly, default: [:]].count(instance, sign)
        if nodes[index].holds(instance) != wasHeld { census?.count(instance, on: nodes[index], by: sign) }
        if nodes[index].held[instance.assembly]?.isEmpty == true {
            nodes[index].held[instance.assembly] = nil
            nodes[index].components[instance.assembly] = nil
        }
        nodes[index].instances += sign
        guard let address = nodes[index].record?.address else { return }
        for port in ports { holders[address, default: [:]][port, default: [:]].count(instance, sign) }
    }

    /// Returns the node that takes the instance, or why there is none and what to do.
    ///
    /// - Parameters:
    ///   - specification: the assembly with the counts that hold now, for its policies.
    ///   - only: the one node to consider, such as the node with the instance's volume. It may be draining.
    ///   - excluding: the nodes that must not be chosen.
    public func place(
        _ instance: InstanceID, _ component: ComponentSpecification, in specification: AssemblySpecification? = nil,
        only: String? = nil, excluding: Set<String> = []
    ) -> Result<String, Refusal> {
        let neighbours = Neighbours(of: instance, in: census(of: specification))
        let partners =
            component.requirements.machine == nil
            ? neighbours.followers : sharers(of: instance, component, specification)
        let needs = Needs([component] + (only == nil ? partners : []))
        let reservation = Reservation(of: instance, component)
        let candidates = only.map { [indexes[$0].map { nodes[$0] } ?? Node(name: $0, record: nil, isAlive: false)] }
        var best: (rank: [Double], name: String)?
        var obstacles: [(node: String, obstacle: Obstacle)] = []
        for node in candidates ?? nodes {
            guard node.isAlive, let record = node.record else {
                obstacles.append((node.name, node.isAlive ? .isUnreadable : .isLost))
                continue
            }
            let obstacle: Obstacle? =
                if node.isDraining && only == nil {
                    .isDraining
                } else if !node.isAdmitted {
                    .isNotAdmitted
                } else if node.needsPermissions && !record.has(Capability.permissions) {
                    .hasOldAgent
                } else if excluding.contains(node.name) {
                    .isExcluded
                } else if record.reservation != reservation {
                    reservation == nil ? .isReserved : .isNotOwnMachine
                } else {
                    neighbours.obstacle(at: record) ?? needs.obstacle(at: record, used: node.used)
                        ?? takenPort(of: needs.ports, at: record.address, for: instance)
                }
            if let obstacle {
                obstacles.append((node.name, obstacle))
                continue
            }
            let rank = neighbours.crowding(at: record).map(Double.init) + node.rank(for: instance, needs.resources)
            if best.map({ rank.lexicographicallyPrecedes($0.rank) }) ?? true { best = (rank, node.name) }
        }
        if let best { return .success(best.name) }
        return .failure(Refusal(instance, obstacles, isPinned: only != nil))
    }

    /// Returns the components that must still follow an instance to its own machine, so that one machine fits them all.
    private func sharers(
        of instance: InstanceID, _ component: ComponentSpecification, _ specification: AssemblySpecification?
    ) -> [ComponentSpecification] {
        (specification?.components ?? []).filter { other in
            guard other.requirements.machine == component.requirements.machine, other.name != component.name,
                other.count > instance.index
            else { return false }
            let id = InstanceID(assembly: instance.assembly, component: other.name, index: instance.index)
            return !nodes.contains { $0.holds(id) }
        }
    }

    /// Whether a `together` or `apart` policy forbids a node for the instance.
    public func rulesOut(_ node: String, for instance: InstanceID, in specification: AssemblySpecification) -> Bool {
        guard let census = census(of: specification), let record = indexes[node].flatMap({ nodes[$0].record }) else {
            return false
        }
        return Neighbours(of: instance, in: census).obstacle(at: record) != nil
    }

    /// Whether a move would leave the instances less even than a `spread` policy has them now.
    public func harmsSpread(
        moving instance: InstanceID, from old: String, to new: String, in specification: AssemblySpecification
    ) -> Bool {
        let neighbours = Neighbours(of: instance, in: census(of: specification))
        func crowding(_ node: String) -> [Int] {
            indexes[node].flatMap { nodes[$0].record }.map { neighbours.crowding(at: $0, only: .spread) } ?? []
        }
        return crowding(old).lexicographicallyPrecedes(crowding(new))
    }

    /// An instance does not conflict with itself, because its old run stops before the new one starts.
    private func takenPort(of ports: [Int], at address: String, for instance: InstanceID) -> Obstacle? {
        for port in ports {
            guard let holder = holders[address]?[port]?.keys.filter({ $0 != instance }).min() else { continue }
            return .port(port, holder: holder)
        }
        return nil
    }
}

extension Placement.Node {
    fileprivate func holds(_ instance: InstanceID) -> Bool { held[instance.assembly]?[instance] != nil }

    /// Returns the figures by which nodes are compared, the most important first. Lower is better.
    fileprivate func rank(for instance: InstanceID, _ resources: Resources) -> [Double] {
        func share(_ used: Int64, _ more: Int64, _ all: Int64) -> Double {
            all > 0 ? (Double(used) + Double(more)) / Double(all) : 0
        }
        let capacity = record?.capacity ?? Resources()
        let load = max(
            share(used.millicores, resources.millicores, capacity.millicores),
            share(used.memoryBytes, resources.memoryBytes, capacity.memoryBytes))
        return [
            Double(components[instance.assembly]?[instance.component] ?? 0),
            Double(held[instance.assembly]?.count ?? 0), load, Double(instances),
        ]
    }
}

extension Dictionary where Value == Int {
    /// Counts a key up or down, and drops it at zero.
    mutating func count(_ key: Key, _ change: Int) {
        let count = self[key, default: 0] + change
        self[key] = count > 0 ? count : nil
    }
}
