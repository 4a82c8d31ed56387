import LaunchModel

/// Keeps the instances that share a network on one node.
///
/// The owner is the component whose network the others, its sharers, join. Volumes decide first: an instance with volumes
/// goes to their node, and the owner follows such a sharer. The other sharers follow the owner. The node's agent starts a
/// sharer after its owner, and restarts it for each new run of the owner.
extension AssemblyPlanning {
    /// Returns the group of each component that owns or shares a network. The owner is its first member.
    func findNetworkGroups() -> [String: [ComponentSpecification]] {
        var groups: [String: [ComponentSpecification]] = [:]
        for component in goal.specification.components
        where component.container?.networkOwner != nil && groups[component.name] == nil {
            let group = goal.specification.networkGroup(of: component)
            for member in group { groups[member.name] = group }
        }
        return groups
    }

    /// Returns the node to which its network ties an instance; nil if it is free, or has data of its own.
    func networkNode(of instance: InstanceID) -> String? {
        guard let group = networkGroups[instance.component], let owner = group.first,
            let own = goal.components[instance.component], view.newestVolume(of: instance, own) == nil
        else { return nil }
        if owner.name != own.name, let held = roster[instance.sibling(in: owner.name)].last {
            // In a move of both, the sharer may arrive first.
            return (owner.hasVolumes ? nil : goal.wanted.moveOrder(for: held)?.node) ?? held.node
        }
        for other in group where other.name != own.name && other.hasVolumes {
            let partner = instance.sibling(in: other.name)
            guard goal.wants(partner) || (other.schedule != nil && instance.index == 0) else { continue }
            guard let node = roster[partner].last?.node ?? home(of: partner, other) else { continue }
            // A job's data chooses the node for a new group, but must not keep services from moving or being rescued.
            let isJob = other.isJob == true || other.schedule != nil || roster[partner].last?.isCompleted == true
            if !isJob || (roster[instance].isEmpty && !nodes.lost.contains(node)) { return node }
        }
        return nil
    }

    /// Returns why an update must not put an instance into a network: its data is on another node than the network's.
    func objectionToSharing(_ instance: InstanceID, _ component: ComponentSpecification) -> Cause? {
        guard let owner = component.container?.networkOwner.flatMap({ goal.components[$0] }),
            case let partner = instance.sibling(in: owner.name),
            let theirs = home(of: partner, owner) ?? networkNode(of: partner), let own = home(of: instance, component)
        else { return nil }
        return own == theirs ? nil : Cause.volumesApart(instance: instance, node: theirs)
    }

    /// Whether an assignment is on another node than its network.
    func isApartFromNetwork(_ assigned: AssignedInstance) -> Bool {
        networkNode(of: assigned.instance).map { $0 != assigned.node } ?? false
    }

    /// Returns the component that must leave a node before this assignment can.
    func networkPartner(keeping assigned: AssignedInstance) -> ComponentSpecification? {
        guard networkNode(of: assigned.instance) == assigned.node,
            let group = networkGroups[assigned.instance.component]
        else { return nil }
        let isOwner = group[0].name == assigned.instance.component
        return isOwner ? group.dropFirst().first(where: \.hasVolumes) : group[0]
    }

    /// Puts the members of networks first, each owner just before its sharers, so that nothing else takes their capacity.
    func networksFirst(_ all: [(InstanceID, ComponentSpecification)]) -> [(InstanceID, ComponentSpecification)] {
        guard !networkGroups.isEmpty else { return all }
        func rank(_ instance: InstanceID) -> (String, Int, Int, String) {
            let owner = networkGroups[instance.component]?.first?.name ?? ""
            return (owner, instance.index, owner == instance.component ? 0 : 1, instance.component)
        }
        let members = all.filter { networkGroups[$0.1.name] != nil }.sorted { rank($0.0) < rank($1.0) }
        return members + all.filter { networkGroups[$0.1.name] == nil }
    }

    /// Returns the owner of a component's network if it takes over ports that these instances hold. It cannot start before
    /// they are free, so they must not wait for it.
    func heirToPorts(of instances: [InstanceID], _ component: ComponentSpecification) -> String? {
        guard let owner = component.container?.networkOwner else { return nil }
        let ports = Set(goal.components[owner]?.fixedPorts ?? [])
        return instances.flatMap { roster[$0] }.contains { !ports.isDisjoint(with: $0.component.fixedPorts) }
            ? owner : nil
    }

    /// Lets a sharer wait until its owner has been told to run. It does not wait for the owner's health, because the
    /// owner's check or route may lead to the sharer's port.
    func awaitNetworkOwner(of instances: [InstanceID], _ turn: inout Turn) {
        guard let owner = turn.component.container?.networkOwner else { return }
        let runs = instances.map { $0.sibling(in: owner) }.filter(goal.wants).map {
            roster[$0].filter(\.assignment.run)
        }
        if runs.contains(where: \.isEmpty) { turn.missing = turn.missing ?? owner }
        if runs.contains(where: { $0.allSatisfy(goal.isOutdated) }) { turn.awaited = turn.awaited ?? owner }
    }
}
