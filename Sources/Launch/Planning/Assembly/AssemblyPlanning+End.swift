import LaunchModel

/// Stops and destroys an assembly. A component ends before the components that it depends on.
extension AssemblyPlanning {
    // MARK: Stopping

    mutating func stop(_ specification: AssemblySpecification) -> Outcome {
        for (instance, held) in holdings.sorted(by: { $0.key < $1.key }) where !touched.contains(instance) {
            if !isNeeded(instance.component, by: specification) {
                for holding in held where holding.assignment.run {
                    var assignment = holding.assignment
                    assignment.run = false
                    rewrite(holding, assignment)
                }
            }
            // A stopped instance needs only one assignment to start from again.
            guard held.count > 1, held.allSatisfy({ !$0.assignment.run }) else { continue }
            let kept = held.last { nodes.alive.contains($0.node) } ?? held[held.count - 1]
            for holding in held where holding.node != kept.node {
                remove(
                    instance, from: holding.node, modRevision: holding.modRevision, because: "it is on \(kept.node) too"
                )
            }
        }
        return stopOutcome()
    }

    /// Whether a component must keep running because its dependants have not ended. Dependants on lost nodes are
    /// ignored.
    private func isNeeded(_ component: String, by specification: AssemblySpecification?) -> Bool {
        guard let specification else { return false }
        let dependants = Set(specification.components.filter { $0.dependsOn.contains(component) }.map(\.name))
        guard !dependants.isEmpty else { return false }
        let isAssigned = view.assignments.contains { instance, stored in
            dependants.contains(instance.component)
                && stored.contains { nodes.alive.contains($0.key) && $0.value.value?.run == true }
        }
        return isAssigned
            || view.reports.contains { instance, stored in
                dependants.contains(instance.component)
                    && stored.contains { nodes.alive.contains($0.key) && $0.value.value?.state.isLive ?? false }
            }
    }

    // MARK: Destroying

    /// Deletes the keys of an assembly that has no specification.
    func clearLeftovers() -> Step? {
        var step = Step(.assembly(name))
        step.compares = [.init(key: Keys.specification(name), modRevision: 0)]
        let lost = lostReports.map { (Keys.report($0.node, $0.instance), $0.modRevision) }
        let keys = (assignmentKeys.map { ($0.key, $0.modRevision) } + lost).prefix(Step.maximumOperations - 10)
        if !keys.isEmpty {
            step.compares += keys.map { .init(key: $0.0, modRevision: $0.1) }
            step.deletes = keys.map { .key($0.0) }
            return step
        }
        // The agents delete their own reports. A lone `wanted` key stays, because it is the beginning of a launch.
        guard view.reports.isEmpty, view.record != nil || !view.events.isEmpty else { return nil }
        step.compares.append(.init(key: Keys.state(name), modRevision: view.record?.modRevision ?? 0))
        step.deletes = [.assembly(name)]
        return step
    }

    private var assignmentKeys: [(key: String, instance: InstanceID, modRevision: Int64)] {
        view.assignments.sorted { $0.key < $1.key }.flatMap { instance, stored in
            stored.sorted { $0.key < $1.key }.map {
                (Keys.assignment($0.key, instance), instance, $0.value.modRevision)
            }
        }
    }

    /// The reports of absent nodes, whose agents cannot delete them.
    private var lostReports: [(node: String, instance: InstanceID, modRevision: Int64)] {
        view.reports.sorted { $0.key < $1.key }.flatMap { instance, stored in
            stored.sorted { $0.key < $1.key }.filter { !nodes.alive.contains($0.key) }
                .map { ($0.key, instance, $0.value.modRevision) }
        }
    }

    /// Stops and deletes the assembly. Each node gets a deletion order that outlasts the assembly, so an absent node
    /// carries it out when it returns.
    mutating func destroy() -> Step? {
        if draft.old == .destroyed, view.assignments.isEmpty {
            var step = draft.emptyStep()
            step.deletes = [.assembly(name)]
            return step
        }
        let assigned = Set(view.assignments.values.flatMap(\.keys))
        // Once it is being destroyed, the nodes that are still to get their orders are on record. An earlier release
        // did not record any.
        let isFirst = draft.old != .destroying || view.record?.value?.formerNodes == nil
        if isFirst { draft.formerNodes.formUnion(assigned.union(view.keepers.keys)) }
        for node in draft.formerNodes.sorted() {
            var edit = Edit(nil)
            edit.puts.append(
                .init(key: Keys.deletion(node, .assembly(name)), value: Deletion(since: now).json))
            draft.edits.append(edit)
        }
        let hasOrders = draft.edits.isEmpty
        for (key, instance, modRevision) in assignmentKeys
        where !isNeeded(instance.component, by: view.specification?.value) {
            var edit = Edit(nil)
            edit.delete(key, modRevision)
            draft.edits.append(edit)
        }
        for report in lostReports {
            var edit = Edit(nil)
            edit.compares.append(.init(key: Keys.alive(report.node), modRevision: 0))
            edit.delete(Keys.report(report.node, report.instance), report.modRevision)
            draft.edits.append(edit)
        }
        var outcome = Outcome(.destroying)
        outcome.isStateFirst = true
        if draft.old != .destroying {
            let count = view.assignments.count
            outcome.tell(
                .destroying, count == 0 ? "it is being destroyed" : "it is being destroyed: \(instances(count)) end")
            let lost = draft.formerNodes.subtracting(nodes.alive).sorted()
            if !lost.isEmpty {
                outcome.tell(
                    .destroying,
                    "\(lost.joined(separator: ", ")) \(lost.count == 1 ? "is" : "are") lost: what is left of it there ends, "
                        + "and is deleted, when the node is back")
            }
        }
        if hasOrders, view.assignments.isEmpty, view.reports.isEmpty {
            outcome.state = .destroyed
            outcome.tell(.destroyed, "nothing of it is left on the nodes that are up")
        }
        return draft.step(outcome)
    }
}

extension Report.State {
    /// Whether the instance has a process, or will soon have one again.
    var isLive: Bool { self == .starting || self == .running || self == .waiting }
}
