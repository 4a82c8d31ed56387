import LaunchModel

/// Publishes endpoints, and hands their variables to the components that bind them.
extension AssemblyPlanning {
    /// Updates an instance's variables. A change that restarts a healthy run waits for its turn; all others go at once.
    mutating func followBindings(of instance: InstanceID, _ turn: inout Turn) {
        for assigned in roster[instance] where !assigned.hasEnded {
            let old = assigned.assignment.bound
            var bound = directory.bound(for: assigned.component, lastKnown: old)
            guard bound != old, assigned.token == 0 || !assigned.isUnreported else { continue }
            let restarting = assigned.component.restartingBindings
            var restarts = restarting.contains { bound?[$0] != old?[$0] }
            if restarts, assigned.isServing, !mayRestart(assigned, &turn) {
                for name in restarting { bound?[name] = old?[name] }
                restarts = false
            }
            guard bound ?? [:] != old ?? [:] else { continue }
            roster.change(assigned) {
                $0.assignment.bound = bound
                $0.assignment.boundVersion = (assigned.assignment.boundVersion ?? 0).following
                if restarts { ($0.notes.restartingVersion, $0.notes.isWithdrawn) = ($0.assignment.boundVersion, nil) }
            }
            if restarts, assigned.isServing, draft.admitUnrest() {
                let changed = restarting.filter { bound?[$0] != old?[$0] }
                roster.emit(of: assigned, Cause.rebound(instance: instance, node: assigned.node, names: changed))
            }
        }
    }

    private mutating func mayRestart(_ assigned: AssignedInstance, _ turn: inout Turn) -> Bool {
        let instance = assigned.instance
        // A run that is about to be replaced need not restart as well.
        let awaitsQuickPreflight = progress.preflights[instance]?.values.contains { $0.result == nil } == true
        guard assigned.notes.isWithdrawn != true, !awaitsQuickPreflight else { return false }
        if roster[instance].count > 1 {
            guard turn.stuck.contains(instance), turn.rule.maxUnavailable > 0 else { return false }
            turn.stuck.remove(instance)
        } else if turn.rule.maxUnavailable == 0, goal.wants(instance), mayOverlap(assigned, assigned.component) {
            if goal.isOutdated(assigned), turn.awaited == nil { return false }
            if case .success(let node) = findNode(for: instance, assigned.component) {
                relocate(
                    assigned, to: node, as: assigned.component, &turn, isUpdate: false, because: Cause.bindingChanged)
                return false
            }
        }
        return admit(assigned, &turn, ignoringStuck: true) && letGo(assigned)
    }

    /// Writes the endpoints that differ from the published ones. The record keeps their digests, so the engine need
    /// not watch `/app/`, where components write as much as they like.
    mutating func publishEndpoints() {
        var names: Set<String> = []
        for component in goal.specification.components + roster.assignedInstances.values.joined().map(\.component) {
            if component.ports?.isEmpty == false { names.insert(component.name) }
            names.formUnion(component.binds?.filter { $0.ownProvider != nil }.map(\.component) ?? [])
        }
        draft.unpublish(except: names)
        for component in names.sorted() {
            var endpoints = directory.endpoints[component] ?? Endpoints()
            if let filter = configuration.outputFilter {
                for (index, instance) in endpoints.instances.enumerated() {
                    endpoints.instances[index].outputs = instance.outputs.mapValues { filter($0, name) }
                }
            }
            let published = draft.notes.published?[component]
            guard published != nil || !endpoints.instances.isEmpty else { continue }
            var value = endpoints.json
            if value.count > Directory.maximumBytes {
                value = endpoints.cut(to: Directory.maximumBytes) { $0.json.count }.json
            }
            let digest = value.digest
            guard digest != published else { continue }
            var edit = Edit(nil)
            edit.puts = [.init(key: Keys.binding(name, component), value: value)]
            edit.amendments = [.published(component, digest: digest)]
            draft.edits.append(edit)
        }
    }
}

extension StepDraft {
    /// Deletes published endpoints. Unlike a put, this works in any full store.
    mutating func unpublish(except kept: Set<String>) {
        for (component, _) in (notes.published ?? [:]).inOrder where !kept.contains(component) {
            var edit = Edit(nil)
            edit.deletes = [Keys.binding(name, component)]
            edit.amendments = [.published(component, digest: nil)]
            edits.append(edit)
        }
    }
}
