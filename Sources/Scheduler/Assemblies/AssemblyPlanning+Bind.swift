import LaunchModel

/// Publishes endpoints, and hands their variables to the components that bind them.
extension AssemblyPlanning {
    /// Updates an instance's variables. A change that restarts a healthy run waits for its turn; all others go at once.
    mutating func followBindings(of instance: InstanceID, _ turn: inout Turn) {
        for holding in roster[instance] where !holding.hasEnded {
            let old = holding.assignment.bound
            var bound = directory.bound(for: holding.component, lastKnown: old)
            guard bound != old, holding.token == 0 || !holding.isUnreported else { continue }
            let restarting = holding.component.restartingBindings
            var restarts = restarting.contains { bound?[$0] != old?[$0] }
            if restarts, holding.isServing, !mayRestart(holding, &turn) {
                for name in restarting { bound?[name] = old?[name] }
                restarts = false
            }
            guard bound ?? [:] != old ?? [:] else { continue }
            roster.change(holding) {
                $0.assignment.bound = bound
                $0.assignment.boundVersion = (holding.assignment.boundVersion ?? 0).following
                if restarts { ($0.notes.restartingVersion, $0.notes.isWithdrawn) = ($0.assignment.boundVersion, nil) }
            }
            if restarts, holding.isServing, draft.admitUnrest() {
                let changed = restarting.filter { bound?[$0] != old?[$0] }
                roster.emit(of: holding, Cause.rebound(instance: instance, node: holding.node, names: changed))
            }
        }
    }

    private mutating func mayRestart(_ holding: Holding, _ turn: inout Turn) -> Bool {
        let instance = holding.instance
        // A run that is about to be replaced need not restart as well.
        let awaitsQuickPreflight = progress.preflights[instance]?.values.contains { $0.result == nil } == true
        guard holding.notes.isWithdrawn != true, !awaitsQuickPreflight else { return false }
        if roster[instance].count > 1 {
            guard turn.stuck.contains(instance), turn.rule.maxUnavailable > 0 else { return false }
            turn.stuck.remove(instance)
        } else if turn.rule.maxUnavailable == 0, goal.wants(instance), mayOverlap(holding, holding.component) {
            if goal.isOutdated(holding), turn.awaited == nil { return false }
            if case .success(let node) = findNode(for: instance, holding.component) {
                relocate(
                    holding, to: node, as: holding.component, &turn, isUpdate: false, because: Cause.bindingChanged)
                return false
            }
        }
        return admit(holding, &turn, ignoringStuck: true) && letGo(holding)
    }

    /// Writes the endpoints that differ from the published ones. The record keeps their digests, so the engine need
    /// not watch `/app/`, where components write as much as they like.
    mutating func publishEndpoints() {
        var names: Set<String> = []
        for component in goal.specification.components + roster.holdings.values.joined().map(\.component) {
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
