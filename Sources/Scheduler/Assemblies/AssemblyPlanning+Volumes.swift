import LaunchModel

/// Keeps the instances that share volumes on one node, and moves them together.
extension AssemblyPlanning {
    /// The instances that shared volumes tie to one node. A scheduled job counts with its only instance.
    struct VolumeGroup {
        var members: [(instance: InstanceID, component: ComponentSpecification)]
        /// The newest data: that of a shared volume, or else any.
        var newest: (token: Int64, node: String)?
        /// A person's orders that some member has yet to follow.
        var pendingOrders: [InstanceID: MoveOrder] = [:]
    }

    /// Returns the group of each component that shares volumes.
    func findVolumeGroups() -> [String: VolumeGroup] {
        var groups: [String: VolumeGroup] = [:]
        for component in goal.specification.components where component.sharesVolumes && groups[component.name] == nil {
            let components = goal.specification.volumeGroup(of: component)
            var group = VolumeGroup(
                members: components.flatMap { one in
                    (0..<max(1, one.count)).map { (InstanceID(assembly: name, component: one.name, index: $0), one) }
                })
            let shared = Set(
                group.members.flatMap { instance, one in
                    (one.volumes ?? []).filter(\.isShared).map { $0.id(for: instance) }
                })
            group.newest =
                shared.flatMap(view.places).max { $0 < $1 } ?? group.members.flatMap(view.volumes).max { $0 < $1 }
            for (instance, _) in group.members where goal.wants(instance) {
                guard let order = goal.wanted.moves?["\(instance)"], let since = order.groupSince else { continue }
                let held = view.assignedInstances(of: instance)
                let isBehind =
                    held.isEmpty
                    ? group.newest?.token ?? 0 <= since : held.contains { $0.token == order.token && !$0.isCompleted }
                if isBehind { group.pendingOrders[instance] = order }
            }
            for one in components { groups[one.name] = group }
        }
        return groups
    }

    /// Returns the node to which data ties an instance that has no run there yet.
    func home(of instance: InstanceID, _ component: ComponentSpecification) -> String? {
        guard component.sharesVolumes, let group = volumeGroups[component.name] else {
            return view.newestVolume(of: instance, component)?.node
        }
        // Before the first volume is on record, the first assignment decides.
        return group.newest?.node
            ?? group.members.lazy.compactMap { member in
                roster[member.instance].last { $0.component.sharesVolumes && !$0.hasEnded }?.node
            }.first
    }

    /// Returns why an instance cannot join its group now.
    func objectionToJoining(_ instance: InstanceID, _ component: ComponentSpecification) -> Cause? {
        guard component.sharesVolumes, let group = volumeGroups[component.name] else { return nil }
        guard group.pendingOrders[instance] == nil else {
            return sharerThatFetches(beside: instance).map { Cause.waitsForVolume(instance: instance, holder: $0) }
        }
        // Wait while a member moves. This instance would use the volumes before they have their content, or on the node that
        // they are leaving.
        let moving =
            group.pendingOrders.keys.min()
            ?? group.members.first { member in
                guard let since = goal.wanted.moves?["\(member.instance)"]?.groupSince else { return false }
                return group.newest?.token ?? 0 <= since && !roster[member.instance].isEmpty
            }?.instance
        if let moving { return Cause.waitsForVolume(instance: instance, holder: moving) }
        guard let home = home(of: instance, component) else { return nil }
        let isApart = component.volumeIDs(of: instance).map(view.places).contains { places in
            // Only the node with the newest token counts. A move may have left an outdated copy on another node.
            places.max { $0 < $1 }.map { $0.node != home } ?? false
        }
        return isApart ? Cause.volumesApart(instance: instance, node: home) : nil
    }

    /// Returns why an assignment without a run must go, so that its instance is placed with its group again.
    func reasonToRejoin(_ assigned: AssignedInstance) -> Cause? {
        guard assigned.component.sharesVolumes, !assigned.isCompleted, let group = volumeGroups[assigned.component.name]
        else { return nil }
        // A failed run would otherwise start again on the copy that the others have left.
        if assigned.hasEnded, let order = group.pendingOrders[assigned.instance],
            sharerThatFetches(beside: assigned.instance) == nil
        {
            return Departure.ordered(order).reason(leaving: assigned.node)
        }
        // A move was given up before all members had left. This one has not started on its new node, so it returns to the
        // others.
        guard group.pendingOrders.isEmpty, !assigned.assignment.run, assigned.latest?.startedAt == nil,
            let home = group.newest?.node, let other = sharer(apartFrom: assigned, in: group), other.node == home
        else { return nil }
        return volumesStay(of: assigned.instance, on: home)
    }

    private func sharer(apartFrom assigned: AssignedInstance, in group: VolumeGroup) -> AssignedInstance? {
        group.members.lazy.flatMap { roster[$0.instance] }.first {
            $0.node != assigned.node && $0.component.sharesVolumes && !$0.isCompleted
        }
    }

    /// Returns an instance that must leave a volume before `component` may start. An unwanted one is ended for that.
    mutating func user(inTheWayOf assigned: AssignedInstance, running component: ComponentSpecification) -> InstanceID?
    {
        // Only a shared volume changes hands, or one that a rollback takes back.
        guard component.hasVolumes, component.sharesVolumes || goal.isUpdating else { return nil }
        let own = Set(component.volumeIDs(of: assigned.instance))
        // A database must not run twice on its files, under its former name and its new one.
        let leaving = roster.assignedInstances.filter { other, held in
            let kept = goal.wants(other) ? goal.components[other.component]?.volumeIDs(of: other) ?? [] : []
            return other != assigned.instance
                && held.contains { one in
                    one.notes.standsIn != true && !one.isCompleted && !(one.isScheduled && !goal.isOutdated(one))
                        && !own.subtracting(kept).isDisjoint(with: one.component.volumeIDs(of: other))
                }
        }.keys
        progress.inTheWay.formUnion(leaving)
        if let first = leaving.min() { return first }
        guard component.sharesVolumes || goal.isRestoring else { return nil }
        // A report does not say which volumes its run has.
        let ending = view.reports.keys.filter { other in
            other != assigned.instance && isEndingOldRun(other, on: assigned.node)
        }
        if let first = ending.min() { return first }
        guard let group = volumeGroups[component.name] else { return nil }
        if let other = sharer(apartFrom: assigned, in: group), !goal.isOutdated(other) { return other.instance }
        guard goal.wanted.moves?["\(assigned.instance)"]?.groupSince != nil || assigned.assignment.seed != nil else {
            return nil
        }
        return group.pendingOrders.keys.filter { $0 != assigned.instance }.min()
            ?? group.members.map(\.instance).first { other in
                !nodesWithFormerRun(of: other).isEmpty || roster[other].contains { $0.isScheduled && !$0.hasEnded }
            }
    }

    /// Whether an instance may still have the run of an earlier revision or assignment on a node.
    private func isEndingOldRun(_ instance: InstanceID, on node: String) -> Bool {
        if nodesWithFormerRun(of: instance).contains(node) { return true }
        guard goal.wants(instance), let report = view.reports[instance]?[node]?.value, report.state.isLive else {
            return false
        }
        return roster[instance].contains { $0.node == node && ($0.awaitsOldRun || $0.token != report.token) }
    }
}
