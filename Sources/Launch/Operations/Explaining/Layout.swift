import EtcdClient
import LaunchModel
import Placement

/// Where instances and their data are, and where the engine would put more.
struct Layout {
    /// An instance's assignment to a node.
    struct Holding {
        var node: String
        var token: Int64
        var assignment: Assignment
        /// The agent's report on this assignment.
        var report: Report?

        var isCompleted: Bool { report?.state == .completed || assignment.notes?.isExcused == true }
        var hasEnded: Bool { isCompleted || report?.isFinal == true }
    }

    static let ranges: [KeyRange] = [Keys.nodes, Keys.agents, Keys.reports, Keys.volumes, Keys.drains].map {
        .prefix($0)
    }

    let inventory: Inventory
    private(set) var placement: Placement
    /// Each instance's assignments, the oldest first.
    private(set) var holdings: [InstanceID: [Holding]] = [:]

    init(_ inventory: Inventory) {
        self.inventory = inventory
        placement = Placement(
            nodes: Set(inventory.nodes.keys).union(inventory.presences.keys).map {
                Placement.Node(
                    name: $0, record: inventory.nodes[$0]?.value, isAlive: inventory.presences[$0] != nil,
                    isDraining: inventory.drains[$0] != nil)
            })
        for (slot, stored) in inventory.assignments.sorted(by: { $0.value.createRevision < $1.value.createRevision }) {
            let report = inventory.reports[slot].flatMap { $0.token == stored.createRevision ? $0 : nil }
            let holding = Holding(
                node: slot.node, token: stored.createRevision, assignment: stored.value, report: report)
            holdings[slot.instance, default: []].append(holding)
            if !holding.isCompleted { occupy(slot.node, slot.instance, stored.value.component) }
        }
    }

    func isAlive(_ node: String) -> Bool { inventory.presences[node] != nil }

    /// Returns the nodes that have volumes of an instance, the one with the newest data first.
    func nodesWithData(of instance: InstanceID, _ component: ComponentSpecification) -> [(node: String, token: Int64)] {
        let ids = (component.volumes ?? []).map { VolumeRecord.ID(instance, name: $0.name) }
        return inventory.volumes.compactMap { node, volumes in
            ids.filter { !inventory.isDoomed($0, on: node) }.compactMap { volumes[$0]?.token }.max().map { (node, $0) }
        }.sorted { ($0.token, $0.node) > ($1.token, $1.node) }
    }

    /// Returns the node to which volumes tie an assigned instance that is to run `component`.
    func pin(of holding: Holding, _ component: ComponentSpecification) -> String? {
        let names = Set(holding.assignment.component.volumes?.map(\.name) ?? [])
        if component.volumes?.contains(where: { names.contains($0.name) }) == true { return holding.node }
        return nodesWithData(of: holding.assignment.instance, component).first?.node
    }

    /// Returns the instances without an assignment, in the engine's order: first those that volumes leave no choice.
    func unassigned(of specification: AssemblySpecification) -> [(InstanceID, ComponentSpecification)] {
        let all = specification.instances.filter { holdings[$0] == nil }.compactMap { instance in
            specification.component(instance.component).map { (instance, $0) }
        }
        return all.filter { !nodesWithData(of: $0, $1).isEmpty } + all.filter { nodesWithData(of: $0, $1).isEmpty }
    }

    /// Chooses a node as the engine does, and takes the room there.
    mutating func place(
        _ instance: InstanceID, _ component: ComponentSpecification, in specification: AssemblySpecification?,
        only: String? = nil
    ) -> Result<String, Placement.Refusal> {
        if let specification { placement.follow(specification) }
        let choice = placement.place(instance, component, in: specification, only: only)
        if case .success(let node) = choice { occupy(node, instance, component) }
        return choice
    }

    mutating func occupy(_ node: String, _ instance: InstanceID, _ component: ComponentSpecification) {
        placement.occupy(node, instance, component.requirements.resources, ports: component.fixedPorts)
    }

    /// Frees the room of an assignment.
    mutating func release(_ holding: Holding) {
        guard !holding.isCompleted else { return }
        let component = holding.assignment.component
        placement.release(
            holding.node, holding.assignment.instance, component.requirements.resources, ports: component.fixedPorts)
    }
}

extension Result where Failure == Placement.Refusal {
    var refusal: Failure? { if case .failure(let refusal) = self { refusal } else { nil } }
}
