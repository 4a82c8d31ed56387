import LaunchModel

/// Destroys an assembly, and clears away the keys of one that has no specification.
struct Removal {
    var draft: StepDraft
    let nodes: NodesNow

    private var name: String { draft.name }
    private var view: AssemblyView { draft.view }

    /// Deletes the keys of an assembly that has no specification.
    func clearLeftovers(notingRemovals: Bool) -> Step? {
        var step = Step(.assembly(name))
        step.compares = [.init(key: Keys.specification(name), modRevision: 0)]
        let lost = lostReports.map { (Keys.report($0.node, $0.instance), $0.modRevision) }
        let notes = view.idleNotes(nodes).map { ($0.key, $0.modRevision) }
        var used = assignmentKeys.map { ($0.key, $0.modRevision) } + lost
        if let routes = view.routes { used.append((Keys.routes(name), routes.modRevision)) }
        let keys = (used.isEmpty ? notes : used).prefix((Step.maximumOperations - 30) / (notingRemovals ? 2 : 1))
        if !keys.isEmpty {
            step.compares += keys.map { .init(key: $0.0, modRevision: $0.1) }
            step.deletes = keys.map { .key($0.0) }
            if notingRemovals { step.puts = view.notes(onDeleting: keys.map(\.0)) }
            return step
        }
        // The agents delete their own reports. A lone `wanted` key stays, because it is the beginning of a launch.
        guard view.reports.isEmpty, view.record != nil || !view.events.isEmpty else { return nil }
        step.compares.append(.init(key: Keys.state(name), modRevision: view.record?.modRevision ?? 0))
        step.deletes = [.assembly(name), .bindings(name)] + view.namesToDelete(of: name)
        return step
    }

    private var assignmentKeys: [(key: String, instance: InstanceID, modRevision: Int64)] {
        view.assignments.sorted { $0.key < $1.key }.flatMap { instance, stored in
            stored.sorted { $0.key < $1.key }.map {
                (Keys.assignment($0.key, instance), instance, $0.value.modRevision)
            }
        }
    }

    /// Returns the assignment if its component has an archive and its run has not exited yet. The assignment must stay until
    /// then: the run uploads its last files while it shuts down, and has access only while it is assigned.
    private func archivingRun(of instance: InstanceID, key: String) -> (StoreEntry<Assignment>, AssignedInstance)? {
        guard
            let assigned = view.assignedInstances(of: instance).first(where: {
                Keys.assignment($0.node, instance) == key
            }),
            assigned.component.hasArchive, nodes.alive.contains(assigned.node),
            assigned.assignment.run || assigned.latest?.state.isLive == true
        else { return nil }
        return view.assignments[instance]?[assigned.node].map { ($0, assigned) }
    }

    /// The reports of absent nodes, whose agents cannot delete them.
    private var lostReports: [(node: String, instance: InstanceID, modRevision: Int64)] {
        view.reports.sorted { $0.key < $1.key }.flatMap { instance, stored in
            stored.sorted { $0.key < $1.key }.filter { !nodes.alive.contains($0.key) }
                .map { ($0.key, instance, $0.value.modRevision) }
        }
    }

    private var deletesVolumes: Bool {
        view.wanted?.value?.state == .destroyed && view.wanted?.value?.deletesVolumes == true
    }

    /// The nodes that have or may have a volume and still need the order to delete it. A volume's record may be on its
    /// way.
    private var nodesWithVolumes: [String] {
        guard deletesVolumes else { return [] }
        let possible = draft.formerNodes.union(view.assignments.values.flatMap(\.keys))
        return possible.union(view.volumes.values.flatMap(\.keys)).subtracting(draft.notes.volumeOrders ?? []).sorted()
    }

    /// Deletes the keys of a destroyed assembly; nil if it is too early.
    func lastStep() -> Step? {
        guard draft.old == .destroyed, view.assignments.isEmpty, nodesWithVolumes.isEmpty else { return nil }
        var step = draft.emptyStep()
        step.deletes = [.assembly(name), deletesVolumes ? .application(name) : .bindings(name)]
        step.deletes += view.namesToDelete(of: name)
        return step
    }

    /// Stops and deletes the assembly. Each node gets a deletion order that outlasts the assembly, so an absent node
    /// carries it out when it returns.
    mutating func destroy() -> Outcome {
        let assigned = Set(view.assignments.values.flatMap(\.keys))
        // Once it is being destroyed, the nodes that are still to get their orders are on record. An earlier release
        // did not record any.
        let hasBegun = draft.old == .destroying || draft.old == .destroyed
        let isFirst = !hasBegun || view.record?.value?.formerNodes == nil
        if isFirst { draft.formerNodes.formUnion(assigned.union(view.keepers.keys)) }
        let sender = view.requests.inOrder.compactMap(\.value.value).first { $0.action == .destroy }?.by
        let order = Deletion(since: draft.now, by: sender?.shortened).json
        for node in nodesWithVolumes {
            var edit = Edit(nil)
            edit.puts = [.init(key: Keys.deletion(node, .volumes(assembly: name)), value: order)]
            edit.amendments = [.volumeOrder(node: node)]
            draft.edits.append(edit)
        }
        for node in draft.formerNodes.sorted() {
            var edit = Edit(nil)
            edit.puts = [.init(key: Keys.deletion(node, .assembly(name)), value: order)]
            draft.edits.append(edit)
        }
        let hasOrders = draft.edits.isEmpty
        let needed = view.neededComponents(alive: nodes.alive)
        draft.unpublish(except: needed)
        if let routes = view.routes {
            var edit = Edit(nil)
            edit.delete(Keys.routes(name), routes.modRevision)
            draft.edits.append(edit)
        }
        for (key, instance, modRevision) in assignmentKeys where !needed.contains(instance.component) {
            var edit = Edit(nil)
            if let (stored, holding) = archivingRun(of: instance, key: key) {
                guard holding.assignment.run else { continue }
                var stopped = holding.assignment
                stopped.run = false
                edit.compares = [.init(key: key, modRevision: modRevision)]
                edit.puts = [.init(key: key, value: stored.rewritten(stopped))]
            } else {
                edit.delete(key, modRevision)
            }
            draft.edits.append(edit)
        }
        // A job that lost its report before its assignment would count as unfinished again.
        for report in lostReports where !needed.contains(report.instance.component) {
            var edit = Edit(nil)
            edit.compares.append(.init(key: Keys.alive(report.node), modRevision: 0))
            edit.delete(Keys.report(report.node, report.instance), report.modRevision)
            draft.edits.append(edit)
        }
        var outcome = Outcome(.destroying)
        outcome.isStateFirst = true
        if !hasBegun {
            outcome.emit(.destroying, Cause.destroying(count: view.assignments.count))
            let lost = draft.formerNodes.subtracting(nodes.alive).sorted()
            if !lost.isEmpty { outcome.emit(.destroying, Cause.destroyedOnReturn(names: lost)) }
        }
        if hasOrders, view.assignments.isEmpty, view.reports.isEmpty {
            outcome.state = .destroyed
            outcome.emit(.destroyed, Cause.destroyed)
        }
        return outcome
    }
}
