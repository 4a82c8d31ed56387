import LaunchModel

/// Decides which node takes an instance.
///
/// The choice is a pure function of the nodes' capacities and assignments. The engine acts on it, and `megam plan` and
/// `megam why` show it.
///
/// The candidates are the live nodes that meet the requirements and the policies, and have capacity. They are ranked by the
/// `spread` policies, then by the fewest instances of the same component, the fewest of the assembly, the lowest load,
/// the fewest instances in all, and the name. A stopped instance keeps its capacity.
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
    public private(set) var nodes = NodeTable()
    /// The slots of the nodes that each assembly occupies.
    private var occupied: [String: Set<Int>] = [:]
    /// The holders of each fixed port, by address, because nodes on one machine share their ports.
    private var holders: [String: [Int: [InstanceID: Int]]] = [:]
    private var census: Census?

    public init(nodes: [Node]) {
        for node in nodes.sorted(by: { $0.name < $1.name }) { add(node) }
    }

    /// Adds an empty node whose name sorts after all others, as a forecast of machines does.
    package mutating func add(_ node: Node) {
        nodes.insert(node, at: nodes.count)
        if let slot = nodes.slots[node.name] {
            for assembly in node.held.keys { occupied[assembly, default: []].insert(slot) }
        }
        census = nil
    }

    /// Adds, replaces or removes an empty node. Release its assignments first.
    package mutating func set(_ name: String, to node: Node?) {
        precondition(nodes[named: name]?.held.isEmpty != false, "the node \(name) is still occupied")
        nodes.remove(name)
        if let node { nodes.insert(node, at: nodes.position(of: name)) }
        census = nil
    }

    /// Whether there is a node of that name.
    package func knows(_ name: String) -> Bool { nodes.slots[name] != nil }

    private func nodes(occupiedBy assembly: String) -> some Sequence<Node> {
        (occupied[assembly] ?? []).lazy.map { nodes[slot: $0] }
    }

    /// Keeps the counts that an assembly's policies need up to date. It changes no answer, but without it each question
    /// about the assembly costs a walk over all its instances.
    public mutating func follow(_ specification: AssemblySpecification) { census = census(of: specification) }

    private func census(of specification: AssemblySpecification?) -> Census? {
        guard let specification else { return nil }
        if census?.isOf(specification) == true { return census }
        return Census(specification, places: nodes.places, occupying: nodes(occupiedBy: specification.name))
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
        guard let slot = nodes.slots[node] else { return }
        let wasHeld = nodes[slot: slot].holds(instance)
        nodes.change(slot: slot) { $0.count(instance, resources, by: sign) }
        let changed = nodes[slot: slot]
        if changed.holds(instance) != wasHeld { census?.count(instance, on: changed, by: sign) }
        if changed.held[instance.assembly] != nil {
            occupied[instance.assembly, default: []].insert(slot)
        } else {
            occupied[instance.assembly]?.remove(slot)
            if occupied[instance.assembly]?.isEmpty == true { occupied[instance.assembly] = nil }
        }
        guard let address = changed.record?.address else { return }
        for port in ports { holders[address, default: [:]][port, default: [:]].count(instance, sign) }
    }

    /// Returns the node that takes the instance, or why there is none and what to do.
    ///
    /// - Parameters:
    ///   - specification: the assembly with the counts that hold now, for its policies.
    ///   - only: the one node to consider, such as the node with the instance's volume. It may be draining or full.
    ///   - excluding: the nodes that must not be chosen.
    public func place(
        _ instance: InstanceID, _ component: ComponentSpecification, in specification: AssemblySpecification? = nil,
        only: String? = nil, excluding: Set<String> = []
    ) -> Result<String, Refusal> {
        let neighbours = Neighbours(of: instance, in: census(of: specification))
        let partners =
            component.requirements.machine == nil
            ? neighbours.followers : sharers(of: instance, component, specification)
        var group = [component]
        if only == nil {
            group += partners + volumePartners(of: component, specification)
            group += networkPartners(of: instance, beside: group, specification)
        }
        let needs = Needs(group, isOfCopy: instance.trial != nil)
        let reservation = Reservation(of: instance, component)
        func obstacle(at node: Node) -> Obstacle? {
            guard node.isAlive, let record = node.record else { return node.isAlive ? .isUnreadable : .isLost }
            return if node.isDraining && only == nil {
                .isDraining
            } else if !node.isAdmitted {
                .isNotAdmitted
            } else if excluding.contains(node.name) {
                .isExcluded
            } else if record.reservation != reservation {
                reservation == nil ? .isReserved : .isNotOwnMachine
            } else if record.fullDisk != nil && only == nil {
                .hasFullDisk
            } else {
                neighbours.obstacle(at: record) ?? needs.obstacle(at: record, used: node.used)
                    ?? takenPort(of: needs.ports, at: record.address, for: instance)
            }
        }
        if let only {
            let found = obstacle(at: nodes[named: only] ?? Node(name: only, record: nil, isAlive: false))
            return found.map { .failure(Refusal(instance, [(only, $0)], isPinned: true)) } ?? .success(only)
        }
        // The node with the backups comes last, because its loss would take both copies.
        let holder = component.backup?.holder
        let best = bestNode(for: instance, needs.resources, among: neighbours) {
            $0.name != holder && obstacle(at: $0) == nil
        }
        if let best { return .success(best) }
        if let holder, let node = nodes[named: holder], obstacle(at: node) == nil { return .success(holder) }
        let obstacles = nodes.compactMap { node in obstacle(at: node).map { (node.name, $0) } }
        return .failure(Refusal(instance, obstacles, isPinned: false))
    }

    /// Returns the first open node of the lowest rank that fits.
    ///
    /// Once a node is found that no other can beat by the policies and the assembly's own instances, only a lower load
    /// can win. So most nodes of a large cluster are passed over by their load alone.
    private func bestNode(
        for instance: InstanceID, _ resources: Resources, among neighbours: Neighbours, where fits: (Node) -> Bool
    ) -> String? {
        let leastCrowding = neighbours.leastCrowding + [0, 0]
        let loads = nodes.loads
        var best: (crowding: [Int], load: (Double, Int), name: String)?
        var loadToBeat = (Double.infinity, Int.max)
        for slot in nodes.order where loads[slot].isOpen {
            let load = (loads[slot].share(adding: resources), loads[slot].instances)
            guard load < loadToBeat else { continue }
            let node = nodes[slot: slot]
            guard let record = node.record else { continue }
            let crowding = neighbours.crowding(at: record) + node.crowding(for: instance)
            if let best {
                let isBetter =
                    crowding == best.crowding ? load < best.load : crowding.lexicographicallyPrecedes(best.crowding)
                guard isBetter else { continue }
            }
            guard fits(node) else { continue }
            best = (crowding, load, node.name)
            if crowding == leastCrowding { loadToBeat = load }
        }
        return best?.name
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
            return !nodes(occupiedBy: id.assembly).contains { $0.holds(id) }
        }
    }

    /// Returns the component of each other instance that must follow to the node of a shared volume.
    private func volumePartners(of component: ComponentSpecification, _ specification: AssemblySpecification?)
        -> [ComponentSpecification]
    {
        (specification?.volumeGroup(of: component) ?? []).flatMap { other in
            repeatElement(other, count: max(0, other.count - (other.name == component.name ? 1 : 0)))
        }
    }

    /// Returns the components that must follow into an instance's network, with those that share their volumes.
    ///
    /// - Parameter counted: the instance's component first, and those whose capacity is asked for already.
    private func networkPartners(
        of instance: InstanceID, beside counted: [ComponentSpecification], _ specification: AssemblySpecification?
    ) -> [ComponentSpecification] {
        var all: [ComponentSpecification] = []
        for other in specification?.networkGroup(of: counted[0]) ?? [] where other.count > instance.index {
            let known = Set((counted + all).map(\.name))
            all += ([other] + volumePartners(of: other, specification)).filter { !known.contains($0.name) }
        }
        return all
    }

    /// Whether a `together` or `apart` policy forbids a node for the instance.
    public func rulesOut(_ node: String, for instance: InstanceID, in specification: AssemblySpecification) -> Bool {
        guard let census = census(of: specification), let record = nodes[named: node]?.record else {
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
            nodes[named: node]?.record.map { neighbours.crowding(at: $0, only: .spread) } ?? []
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

    /// Returns how many instances of the same component, and of the same assembly, the node has.
    fileprivate func crowding(for instance: InstanceID) -> [Int] {
        [components[instance.assembly]?[instance.component] ?? 0, held[instance.assembly]?.count ?? 0]
    }

    fileprivate mutating func count(_ instance: InstanceID, _ resources: Resources, by sign: Int) {
        used.add(resources, sign)
        components[instance.assembly, default: [:]].count(instance.component, sign)
        held[instance.assembly, default: [:]].count(instance, sign)
        if held[instance.assembly]?.isEmpty == true {
            held[instance.assembly] = nil
            components[instance.assembly] = nil
        }
        instances += sign
    }
}

extension Dictionary where Value == Int {
    /// Counts a key up or down, and drops it at zero.
    mutating func count(_ key: Key, _ change: Int) {
        let count = self[key, default: 0] + change
        self[key] = count > 0 ? count : nil
    }
}
