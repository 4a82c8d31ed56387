import LaunchModel
import Placement

/// Assigns each instance to a node, and starts it once its dependencies run.
extension AssemblyPlanning {
    mutating func run(_ specification: AssemblySpecification, _ wanted: Wanted) -> Outcome {
        if holdings.isEmpty {
            guard touched.isEmpty else { return waitToPlace("what is left of a former launch is cleared away first") }
            return placeAll(specification, wanted)
        }
        // Determine this before any instance is moved.
        let ready = readyComponents(specification)
        for component in specification.components {
            for instance in component.instances(of: name) where !touched.contains(instance) {
                if holdings[instance] == nil {
                    placeAgain(instance, component, wanted, run: ready.contains(component.name))
                } else {
                    settle(instance, wanted)
                }
            }
        }
        letRun(specification, wanted, ready)
        return runOutcome(specification, wanted)
    }

    /// Places the assembly for the first time: all instances or none.
    private mutating func placeAll(_ specification: AssemblySpecification, _ wanted: Wanted) -> Outcome {
        for instance in specification.instances {
            guard let waiting = formerRun(of: instance, specification.component(instance.component)) else { continue }
            return waitToPlace(waiting)
        }
        let before = self
        for component in specification.components {
            for instance in component.instances(of: name) {
                switch placement.place(instance, component) {
                case .success(let node):
                    create(instance, on: node, component, wanted.generation, run: component.dependsOn.isEmpty)
                case .failure(let refusal):
                    self = before
                    var outcome = Outcome(.preerror, reason: refusal.description)
                    if draft.old != .preerror { outcome.tell(.preerror, refusal.description, instance) }
                    return outcome
                }
            }
        }
        return runOutcome(specification, wanted)
    }

    private func waitToPlace(_ reason: String) -> Outcome {
        var outcome = Outcome(.initializing, reason: reason)
        if draft.old != nil, draft.old != .initializing { outcome.tell(.initializing, reason) }
        return outcome
    }

    /// Places an instance that has no assignment.
    private mutating func placeAgain(
        _ instance: InstanceID, _ component: ComponentSpecification, _ wanted: Wanted, run: Bool
    ) {
        guard formerRun(of: instance, component) == nil else { return }
        switch placement.place(instance, component) {
        case .success(let node):
            create(instance, on: node, component, wanted.generation, run: run)
            // A first placement that takes several steps needs no event for each instance.
            if draft.old != nil, draft.old != .initializing {
                draft.edits[draft.edits.count - 1].tell("\(instance) is placed on \(node)", node)
            }
        case .failure(let refusal): refusals[instance] = refusal.description
        }
    }

    /// Returns why the instance must wait for an earlier run, if it must. An `on-disconnect: stop` instance is not
    /// placed while a node still reports it.
    private func formerRun(of instance: InstanceID, _ component: ComponentSpecification?) -> String? {
        let live = view.reports[instance]?.filter { $0.value.value?.isFinal != true }.keys.min()
        guard component?.onDisconnect == .stop, let node = live else { return nil }
        return "\(instance) waits for its former run on \(node) to end"
    }

    private mutating func create(
        _ instance: InstanceID, on node: String, _ component: ComponentSpecification, _ generation: Int, run: Bool
    ) {
        let assignment = Assignment(
            instance: instance, launch: view.specification?.createRevision ?? 0, generation: generation, run: run,
            component: component)
        let key = Keys.assignment(node, instance)
        var edit = Edit(instance)
        edit.compares.append(.init(key: key, modRevision: 0))
        edit.puts.append(.init(key: key, value: assignment.json))
        let resources = component.requirements.resources
        edit.reservations.append(.init(node: node, instance: instance, resources: resources))
        draft.edits.append(edit)
        placement.occupy(node, instance, resources)
        holdings[instance, default: []].append(Holding(node: node, assignment: assignment))
        touched.insert(instance)
    }

    // MARK: Placed instances

    private mutating func settle(_ instance: InstanceID, _ wanted: Wanted) {
        let held = holdings[instance] ?? []
        if let again = wanted.again?[instance.component], let done = held.last, done.report?.state == .completed,
            done.assignment.generation < again
        {
            // The next step places it again, because a completed instance has no room reserved.
            remove(instance, from: done.node, modRevision: done.modRevision, because: "it is to run once more")
            holdings[instance]?.removeAll { $0.node == done.node }
            return
        }
        if let surplus = surplus(held) {
            let other = held.first { $0.node != surplus.holding.node }
            var edit = Edit(instance)
            edit.delete(Keys.assignment(surplus.holding.node, instance), surplus.holding.modRevision)
            // The decision relies on the other node's report, so that report must not have changed.
            if let other, other.isSatisfied, let report = view.reports[instance]?[other.node] {
                edit.compares.append(.init(key: Keys.report(other.node, instance), modRevision: report.modRevision))
            }
            edit.tell("\(instance) is taken off \(surplus.holding.node): \(surplus.reason)", surplus.holding.node)
            draft.edits.append(edit)
            touched.insert(instance)
            holdings[instance]?.removeAll { $0.node == surplus.holding.node }
            return
        }
        guard let newest = held.last, held.allSatisfy({ nodes.lost.contains($0.node) && !$0.hasEnded }), !nodes.isBraked
        else { return }
        move(instance, from: newest, held, wanted)
    }

    /// Picks a surplus assignment to remove now, if there is one. The old assignment stays until its replacement runs.
    /// If the old one runs again first, the replacement is removed instead.
    private func surplus(_ held: [Holding]) -> (holding: Holding, reason: String)? {
        guard held.count > 1, let newest = held.last else { return nil }
        let oldest = held[0]
        if let running = held.last(where: \.isSatisfied) {
            guard let other = held.first(where: { $0.node != running.node }) else { return nil }
            return (other, "it runs on \(running.node)")
        }
        // The engine never assigns such an instance twice, so somebody else has written to the store.
        if newest.assignment.component.onDisconnect == .stop {
            return (oldest, "it is assigned to \(newest.node) too, and only one may run")
        }
        if nodes.lost.contains(newest.node), held.dropLast().contains(where: { nodes.alive.contains($0.node) }) {
            return (newest, "the node is lost, and \(oldest.node) is there")
        }
        return held.count > 2 ? (oldest, "it is assigned to others too") : nil
    }

    /// Moves an instance whose nodes are all lost to another node.
    private mutating func move(_ instance: InstanceID, from newest: Holding, _ held: [Holding], _ wanted: Wanted) {
        let component = newest.assignment.component
        guard formerRun(of: instance, component) == nil else { return }
        // An instance that may run without the store keeps its assignment until the replacement runs. Any other
        // instance loses it at once: the node's lease has expired, so the instance does not run there.
        let staysBehind = component.onDisconnect == .keep && newest.assignment.run && held.count == 1
        // The old room need not be released, because nothing is placed on a lost node.
        switch placement.place(instance, component, excluding: Set(held.map(\.node))) {
        case .failure(let refusal):
            refusals[instance] = "its node \(newest.node) is lost, and \(refusal)"
        case .success(let node):
            create(
                instance, on: node, component, max(newest.assignment.generation, wanted.generation),
                run: newest.assignment.run)
            let last = draft.edits.count - 1
            for holding in held {
                let key = Keys.assignment(holding.node, instance)
                draft.edits[last].compares.append(.init(key: Keys.alive(holding.node), modRevision: 0))
                draft.edits[last].compares.append(.init(key: key, modRevision: holding.modRevision))
            }
            if staysBehind {
                draft.edits[last].tell(
                    "\(newest.node) is lost: \(instance) is started on \(node), and may run on there until it is back",
                    node)
            } else {
                draft.edits[last].deletes.append(Keys.assignment(newest.node, instance))
                holdings[instance]?.removeAll { $0.node == newest.node }
                draft.edits[last].tell("\(newest.node) is lost: \(instance) is moved to \(node)", node)
            }
        }
    }

    // MARK: Dependencies

    /// Returns the components whose dependencies all run.
    private func readyComponents(_ specification: AssemblySpecification) -> Set<String> {
        let running = Set(
            specification.components.filter { component in
                component.instances(of: name).allSatisfy { holdings[$0]?.contains(where: \.isSatisfied) ?? false }
            }.map(\.name))
        return Set(specification.components.filter { $0.dependsOn.allSatisfy(running.contains) }.map(\.name))
    }

    /// Starts the instances that may run, and tells the agents of a new generation. A running instance is not stopped
    /// when a dependency fails, because it may work without it.
    private mutating func letRun(_ specification: AssemblySpecification, _ wanted: Wanted, _ ready: Set<String>) {
        for component in specification.components {
            let isReady = ready.contains(component.name)
            for instance in component.instances(of: name) where !touched.contains(instance) {
                for holding in holdings[instance] ?? [] {
                    var assignment = holding.assignment
                    assignment.run = assignment.run || isReady
                    assignment.generation = max(assignment.generation, wanted.generation)
                    if assignment != holding.assignment { rewrite(holding, assignment) }
                }
            }
        }
    }
}

extension ComponentSpecification {
    func instances(of assembly: String) -> [InstanceID] {
        (0..<max(0, count)).map { InstanceID(assembly: assembly, component: name, index: $0) }
    }
}
