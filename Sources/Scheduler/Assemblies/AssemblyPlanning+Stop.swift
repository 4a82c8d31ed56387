import LaunchModel

/// Stops an assembly. A component ends before its prerequisites.
extension AssemblyPlanning {
    mutating func stop() -> Outcome {
        dropFormerSchedules()
        followSchedules()
        let needed = view.neededComponents(alive: nodes.alive)
        let running = roster.assignedInstances.inOrder.flatMap(\.value).filter(\.assignment.run)
        let isStopping =
            !running.isEmpty || view.reports.values.joined().contains { $0.value.value?.state.isLive == true }
        for assigned in running where !needed.contains(assigned.instance.component) {
            roster.change(assigned) { $0.assignment.run = false }
        }
        keepJobsCompleted()
        if !isStopping { tidyPlaces() }
        passOnPermissions()
        passOnLogins()
        draft.unpublish(except: needed)
        draft.edits += roster.edits

        let wasPlaced = !roster.assignedInstances.isEmpty || goal.settled != nil
        var outcome = Outcome(isStopping ? .stopping : .stopped)
        outcome.isStateFirst = true
        if draft.old != .stopping, isStopping || (wasPlaced && draft.old != .stopped) {
            outcome.emit(.stopping, Cause.stopping(count: roster.assignedInstances.count))
        }
        if !isStopping, draft.old != .stopped {
            outcome.emit(.stopped, wasPlaced ? Cause.stopped : Cause.neverPlaced)
        }
        return outcome
    }

    /// A stopped instance keeps one place, and gives way to a drain. Its update waits for the next start.
    private mutating func tidyPlaces() {
        for (instance, held) in roster.assignedInstances.inOrder {
            guard goal.wants(instance), let component = goal.components[instance.component] else {
                dismiss(instance)
                continue
            }
            guard
                let kept = held.last(where: \.isCompleted) ?? held.last(where: { nodes.alive.contains($0.node) })
                    ?? held.last
            else { continue }
            for assigned in held where assigned.node != kept.node {
                remove(
                    assigned, retiring: kept.notes.replaces == assigned.token,
                    because: Cause.alsoElsewhere(node: kept.node))
            }
            var turn = Turn(component: component, rule: goal.rule(for: component))
            if held.count == 1 { _ = depart(kept, &turn) }
        }
    }
}

extension AssemblyView {
    /// Returns the components that must keep running because their dependants have not ended. Dependants on lost nodes
    /// are ignored.
    ///
    /// - Parameter isEnding: selects the components that are to end.
    func neededComponents(alive: Set<String>, isEnding: (String) -> Bool = { _ in true }) -> Set<String> {
        var prerequisites: [String: [String]] = [:]
        var active: Set<String> = []
        for (instance, stored) in assignments {
            for (node, stored) in stored where alive.contains(node) && stored.value?.run == true {
                active.insert(instance.component)
                prerequisites[instance.component, default: []] += stored.value?.component.predecessors ?? []
            }
        }
        var ending: Set<String> = []
        for (instance, stored) in reports
        where stored.contains(where: { alive.contains($0.key) && $0.value.value?.state.isLive == true }) {
            if !active.contains(instance.component) { ending.insert(instance.component) }
        }
        let listed = specification?.value?.components ?? []
        // A removed component leaves no trace of its prerequisites once its assignments are gone, so all may be needed.
        for name in ending { prerequisites[name] = Array(active) }
        for component in listed { prerequisites[component.name] = component.predecessors }
        let all = active.union(ending).filter(isEnding)
        let needed = all.intersection(all.flatMap { prerequisites[$0] ?? [] })
        // Runs of different revisions may wait for each other in a ring.
        return needed == all ? [] : needed
    }
}
