import LaunchModel

/// Finds nodes for instances, and creates and removes their assignments.
extension AssemblyPlanning {
    /// Places the assembly for the first time: all instances or none.
    ///
    /// - Returns: the outcome if it cannot be placed now.
    mutating func placeAll() -> Outcome? {
        guard roster.strays.isEmpty else {
            draft.edits += roster.edits
            return waitToPlace(Cause.clearingFormerLaunch)
        }
        for (instance, component) in unassigned where component.onDisconnect == .stop {
            if let reason = formerRun(of: instance, component) { return waitToPlace(reason) }
        }
        if let (instance, reason) = refusalByRules(ofAll: unassigned) {
            progress.refusals[instance] = reason
            return refuseLaunch(reason, instance)
        }
        let before = roster
        var refused: [InstanceID] = []
        // It goes on after a refusal, so that a person learns of every component that does not fit.
        for (instance, component) in unassigned where !progress.refusedComponents.contains(component.name) {
            if !placeAnew(instance, component) { refused.append(instance) }
        }
        guard let instance = refused.first, let reason = progress.refusals[instance] else { return nil }
        roster = before
        return refuseLaunch(reason, instance)
    }

    private func refuseLaunch(_ reason: Cause, _ instance: InstanceID) -> Outcome {
        var outcome = Outcome(.preerror, reason: reason)
        if draft.old != .preerror { outcome.emit(.preerror, reason, instance) }
        return outcome
    }

    private func waitToPlace(_ reason: Cause) -> Outcome {
        var outcome = Outcome(.initializing, reason: reason)
        if draft.old != nil, draft.old != .initializing { outcome.emit(.initializing, reason) }
        return outcome
    }

    /// Places the instances that have no assignment.
    mutating func placeMissing() {
        for (instance, component) in unassigned {
            // A first placement that takes several steps needs no event for each instance.
            guard placeAnew(instance, component), draft.old != nil, draft.old != .initializing else { continue }
            for new in roster[instance] { roster.emit(of: new, Cause.assigned(of: new)) }
        }
    }

    /// The instances without an assignment. Instances with data come first, because they have no choice.
    private var unassigned: [(InstanceID, ComponentSpecification)] {
        let listed = goal.specification.components.flatMap { component in
            component.instances(of: name).filter(roster.isUnassigned).map { ($0, component) }
        }
        let all = networksFirst(listed)
        return all.filter { view.newestVolume(of: $0, $1) != nil } + all.filter { view.newestVolume(of: $0, $1) == nil }
    }

    /// - Parameter preferred: a node that is known to fit. Volumes come before it.
    mutating func placeAnew(
        _ instance: InstanceID, _ component: ComponentSpecification, preferring preferred: String? = nil
    ) -> Bool {
        // The advice on volumes would mislead if the rules are the reason.
        if let refusal = refusalByRules(instance, component) {
            progress.refusals[instance] = refusal
            return false
        }
        if let objection = objectionToJoining(instance, component) {
            progress.refusals[instance] = objection
            return false
        }
        let volume = view.newestVolume(of: instance, component)
        // Without an assignment, an order to move names the token of the volume.
        let plain = goal.wanted.moves?["\(instance)"].flatMap { $0.withoutData && $0.token == volume?.token ? $0 : nil }
        let order =
            seedOrder(for: instance, component) ?? volumeGroups[component.name]?.pendingOrders[instance] ?? plain
        let home = order == nil ? home(of: instance, component) : nil
        let isAbandoned = home.map { nodes.lost.contains($0) || leavesCopies(on: $0) } == true
        let primary = isAbandoned ? original(for: instance, component) : nil
        let pin = primary == nil ? home : nil
        let left = order != nil && order?.node == nil && order?.seed == nil ? volume?.node : nil
        // A point-in-time restore needs no volume, so it does not wait for a node that was lost after the order.
        let named = order?.node.flatMap { order?.seed?.replay != nil && nodes.lost.contains($0) ? nil : $0 }
        let wished = named ?? networkNode(of: instance) ?? preferred
        switch findNode(for: instance, component, only: pin ?? wished, leaving: left) {
        case .failure(let refusal):
            progress.refusals[instance] = pin.map { refusal.pinned(instance, to: $0) } ?? refusal.cause
            return false
        case .success(let node):
            let new = create(instance, component, on: node, after: nil)
            allowance.charge(instance, for: [new])
            if let primary { startEmpty(new, from: home, after: primary) }
            guard draft.notes.removedJobs?.contains(instance) == true else { return true }
            let isExcused = goal.isRestoring && component.restart.when != .always
            roster.change(new) {
                $0.notes.completion = Endpoints.Instance(instance: instance, host: "")
                if component.mayBeJob { $0.notes.isPresumedJob = true }
                if isExcused { $0.notes.isExcused = true }
            }
            roster.attach(to: instance) { $0.amendments.append(.removedJob(instance, isRemoved: false)) }
            return true
        }
    }

    /// Chooses a node that the instance is not on yet.
    mutating func findNode(
        for instance: InstanceID, _ component: ComponentSpecification, only: String? = nil, leaving: String? = nil
    )
        -> Result<String, Placement.Refusal>
    {
        if let refusal = refusalByRules(instance, component) { return .failure(Placement.Refusal(refusal)) }
        var only = only ?? networkNode(of: instance)
        if isCopy {
            guard let mark = view.mark(asCopy: name) else {
                return .failure(Placement.Refusal(Cause.unmarkedCopy(name: name)))
            }
            only = mark.node
        }
        var taken = Set(view.assignments[instance]?.map(\.key) ?? [])
        if let leaving { taken.insert(leaving) }
        let found = placement.place(instance, component, in: goal.specification, only: only, excluding: taken)
        guard case .failure(let refusal) = found else { return found }
        progress.waitsForRoom = true
        // The further instances of a component meet the same obstacles.
        if only != nil || progress.refusedComponents.insert(component.name).inserted {
            progress.placementRefusals[instance] = refusal
        }
        return found
    }

    /// Returns the node to which volumes tie an instance that is to run `component`.
    func pin(of assigned: AssignedInstance, _ component: ComponentSpecification) -> String? {
        let open = Set(assigned.isCompleted ? [] : assigned.component.volumeIDs(of: assigned.instance))
        let tying = (component.volumes ?? []).filter { $0.isShared == component.sharesVolumes }
        let isInUse = tying.contains { open.contains($0.id(for: assigned.instance)) }
        return isInUse ? assigned.node : home(of: assigned.instance, component)
    }

    /// Creates an assignment that does not run yet.
    @discardableResult
    mutating func create(
        _ instance: InstanceID, _ component: ComponentSpecification, on node: String, after old: AssignedInstance?
    )
        -> AssignedInstance
    {
        let generation = max(old?.assignment.generation ?? .min, goal.wanted.generation)
        var new = AssignedInstance(
            node: node,
            assignment: Assignment(
                instance: instance, launch: goal.launch, generation: generation, run: false, component: component))
        let isSame = old?.component.runsLike(component) == true
        new.notes.introduced = isSame ? old?.notes.introduced : goal.number > 1 ? goal.number : nil
        new.notes.completion = old.flatMap(directory.completion)
        new.notes.isPresumedJob = old?.presumesJob(for: component)
        new.assignment.revision = new.notes.introduced
        new.assignment.bound = directory.bound(for: component, lastKnown: old?.assignment.bound)
        if let order = seedOrder(for: instance, component), order.node == node || order.seed?.replay != nil {
            new.assignment.seed = order.seed
        }
        if isCopy { new.assignment.seed = seed(ofCopy: instance, component) }
        roster.add(new)
        placement.occupy(new.claim)
        return new
    }

    /// Removes an assignment. Its capacity is free only in the next round, when the removal is certain.
    ///
    /// - Parameter retiring: an update or a scale-down leaves the directory, so it goes after the agent's time to keep
    ///   it. A directory on an absent node stays until a person decides.
    mutating func remove(_ assigned: AssignedInstance, retiring: Bool = false, because reason: Cause?) {
        roster.remove(assigned)
        if let reason { roster.emit(of: assigned, Cause.unassigned(of: assigned, because: reason)) }
        guard retiring, nodes.alive.contains(assigned.node) else { return }
        let key = Keys.deletion(assigned.node, .retired(.init(assigned.instance, token: assigned.token)))
        let order = Deletion(since: draft.now, by: goal.isUpdating ? goal.notes.last?.by?.shortened : nil)
        roster.attach(to: assigned.instance) { $0.puts.append(.init(key: key, value: order.json)) }
    }

    /// Returns the nodes on which a run of the instance may live on without an assignment. This includes assignments
    /// that this step removes, because their first report may be on its way.
    func nodesWithFormerRun(of instance: InstanceID) -> [String] {
        let reporting = (view.reports[instance] ?? [:]).filter { $0.value.value?.isFinal != true }.map(\.key)
        let held = roster[instance].filter { $0.token != 0 }.map(\.node)
        return (reporting + (view.assignments[instance]?.map(\.key) ?? [])).filter { !held.contains($0) }
    }

    /// Returns why the instance must wait for an earlier run, if it must. Another instance's run may hold its port.
    func formerRun(of instance: InstanceID, _ component: ComponentSpecification, on own: String? = nil) -> Cause? {
        if let node = nodesWithFormerRun(of: instance).min() {
            return Cause.waitsForFormerRun(instance: instance, node: node)
        }
        guard let own, !component.fixedPorts.isEmpty else { return nil }
        let holder = view.reports.keys.filter { other in
            !goal.wants(other) && nodesWithFormerRun(of: other).contains { nodes.address($0) == nodes.address(own) }
        }
        return holder.min().map { Cause.waitsForPort(instance: instance, holder: $0) }
    }
}

extension Placement.Refusal {
    /// Adds to a refusal that only the node with the instance's volumes was considered.
    func pinned(_ instance: InstanceID, to node: String) -> Cause {
        Cause.pinnedByVolumes(because: [cause, volumesStay(of: instance, on: node)])
    }
}
