import LaunchModel

/// Replaces one run by another. Updates, drains and moves share these steps.
extension AssemblyPlanning {
    /// Withdraws a run's address, and returns whether the run may end now. It waits until the ingress nodes have dropped it.
    /// Then it finishes its requests and lingers, and waits for the components that bind it to follow, though for no longer
    /// than `healthy-within`.
    mutating func letGo(_ assigned: AssignedInstance) -> Bool {
        guard handOver(assigned) else { return false }
        let isCalled = assigned.component.ports?.isEmpty == false || assigned.component.hasNames == true
        guard assigned.isServing, isCalled else { return true }
        roster.change(assigned) { $0.notes.isWithdrawn = true }
        progress.isTimed = true
        guard assigned.wasWithdrawn else { return false }
        let behind = doors(behind: assigned)
        guard behind.isEmpty || hasWaited(for: behind, toDrop: assigned) else { return false }
        let rule = goal.rule(for: assigned.component)
        let patience =
            directory.awaitingFollowers.contains(assigned.instance.component) ? rule.healthyWithinMilliseconds : 0
        let mayEnd = draft.clocks.hasHeld(
            .withdrawn(assigned.instance, token: assigned.token), for: max(linger(of: assigned, by: rule), patience))
        if nodes.busyTokens.contains(assigned.token), assigned.component.ports != nil,
            !draft.clocks.hasHeld(
                .finishing(assigned.instance, token: assigned.token),
                for: rule.finishWithinMilliseconds ?? UpdateRule.defaultFinishMilliseconds)
        {
            return false
        }
        if mayEnd, !behind.isEmpty {
            roster.emit(
                of: assigned,
                Cause.doorsPassedOver(
                    of: assigned, names: Array(behind.prefix(10)), milliseconds: Self.longestIngressMilliseconds))
        }
        return mayEnd
    }

    /// The clients of a component's only run have nowhere to go, so the usual wait would only prolong their outage.
    private func linger(of assigned: AssignedInstance, by rule: UpdateRule) -> Int64 {
        guard rule.lingerMilliseconds == UpdateRule().lingerMilliseconds else { return rule.lingerMilliseconds }
        let isAlone =
            assigned.instance.index == 0 && roster[assigned.instance].count == 1
            && !roster.assignedInstances.keys.contains { $0.component == assigned.instance.component && $0.index > 0 }
        return isAlone ? 0 : rule.lingerMilliseconds
    }

    /// Returns whether it is an instance's turn to be replaced. A run that is out of service need not wait.
    mutating func admit(_ assigned: AssignedInstance, _ turn: inout Turn, ignoringStuck: Bool) -> Bool {
        if goal.wanted.moveOrder(for: assigned)?.groupSince != nil { return true }
        if mustGoLast(assigned, turn, ignoringStuck: ignoringStuck) {
            progress.waits[assigned.instance] = Cause.primaryGoesLast(of: assigned)
            return false
        }
        if !assigned.isServing || turn.admit(assigned.instance, ignoringStuck: ignoringStuck) { return true }
        waitForTurn(assigned, turn)
        return false
    }

    mutating func waitForTurn(_ assigned: AssignedInstance, _ turn: Turn) {
        progress.waits[assigned.instance] = Cause.waitsForTurn(
            instance: assigned.instance, node: assigned.node, component: turn.component.name,
            count: turn.rule.maxUnavailable)
    }

    /// Whether a run of `component` may start while the old run serves. A job never runs twice at once by our choice.
    func mayOverlap(_ old: AssignedInstance, _ component: ComponentSpecification) -> Bool {
        reasonAgainstOverlap(old, component) == nil
    }

    /// Returns why the old run must end before a run of `component` starts, if it must.
    func reasonAgainstOverlap(_ old: AssignedInstance, _ component: ComponentSpecification) -> Cause? {
        guard old.isRunning else { return old.isCompleted ? Cause.completedBefore : Cause.notRunning }
        let isService: Bool = component.isService || old.servesForCompose
        if (old.component.restart.when == .never && !isService) || old.isJob || component.isJob == true {
            return Cause.jobRunsAlone
        }
        var former = old.component
        former.update = component.update
        guard let first = [component, former].first(where: \.stopsFirst) else {
            return allowance.refusal(of: old.instance, running: component, beside: old) == nil
                ? nil : Cause.noQuotaForSecondRun
        }
        if first.hasVolumes { return Cause.hasVolume }
        if !first.fixedPorts.isEmpty { return Cause.hasFixedPort }
        return first.onDisconnect == .stop ? Cause.stopsOnDisconnect : Cause.stopsFirstByRule
    }

    /// Gives an instance a run on another node: beside the old one if that is allowed, and otherwise after its end.
    mutating func relocate(
        _ old: AssignedInstance, to node: String, as component: ComponentSpecification, _ turn: inout Turn,
        isUpdate: Bool,
        because reason: Cause
    ) {
        if let lack = lackOfSecondRun(beside: old, component, turn) {
            if turn.hasExtraOverlap { return waitForTurn(old, turn) }
            progress.blockers[old.instance] = Cause.cannotMove(because: [reason, lack])
            return
        }
        let overlaps = mayOverlap(old, component)
        // A new version must prove itself before more instances get it. Any other overlap costs nothing.
        let isSafe = overlaps && (old.component.runsLike(component) || goal.isRestoring)
        let isAdmitted =
            isSafe
            ? admit(old, &turn, ignoringStuck: true)
            : admit(old, &turn, ignoringStuck: false, toRun: component, on: node)
        guard isAdmitted, overlaps || letGo(old) else { return }
        let new = create(old.instance, component, on: node, after: old)
        if overlaps {
            roster.change(new) {
                $0.assignment.run = true
                $0.notes.replaces = isUpdate ? old.token : nil
            }
            roster.emit(
                of: new, Cause.startedBeside(instance: old.instance, node: node, from: old.node, because: reason))
        } else {
            remove(old, retiring: isUpdate, because: nil)
            roster.emit(of: new, Cause.moved(instance: old.instance, node: node, from: old.node, because: reason))
        }
        allowance.charge(old.instance, for: roster[old.instance])
    }

    /// Ends the overlap of two assignments, once it is clear which of them stays.
    mutating func resolve(old: AssignedInstance, new: AssignedInstance, _ turn: Turn) {
        let isUpdate = new.notes.replaces == old.token
        if let reason = objection(to: new, beside: old, turn), old.isAtWork || !new.isAtWork {
            if letGo(new) { remove(new, retiring: isUpdate, because: reason) }
        } else if new.isAtWork && !isUnproven(new) {
            if letGo(old) { remove(old, retiring: isUpdate, because: Cause.runsElsewhere(node: new.node)) }
        } else if new.component.onDisconnect == .stop || roster[old.instance].count > 2 {
            // The engine never assigns an instance like this, so somebody else has written to the store.
            remove(old, because: Cause.assignedTwice(node: new.node))
        }
    }

    /// Returns why a successor is no longer wanted, if it is not.
    private mutating func objection(to new: AssignedInstance, beside old: AssignedInstance, _ turn: Turn) -> Cause? {
        let isOldThere = nodes.alive.contains(old.node)
        if nodes.lost.contains(new.node), isOldThere { return Cause.successorLost(node: old.node) }
        if goal.isOutdated(new), turn.awaited == nil || !new.component.runsLike(old.component) {
            return Cause.replacedByRevision(revision: goal.number)
        }
        if nodes.draining.contains(new.node) { return Cause.nodeDrained(node: new.node) }
        if isApartFromNetwork(new) { return Cause.networkElsewhere }
        if let disk = fullDisk(blocking: new) { return disk.cause(on: new.node) }
        if !isOldThere, !new.isAtWork, remedy(for: new)?.replace == true { return Cause.replacedByPolicy }
        guard old.isAtWork, !new.isAtWork, new.component.runsLike(old.component), departure(of: old) == nil else {
            return nil
        }
        let isRestarting = turn.rule.maxUnavailable == 0 && (directory.needsRestart(old) || old.isOpenRun)
        return isRestarting ? nil : Cause.runsElsewhere(node: old.node)
    }
}
