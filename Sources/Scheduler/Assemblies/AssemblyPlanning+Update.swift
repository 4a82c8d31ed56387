import LaunchModel

/// Brings an instance whose component has changed to the current revision.
extension AssemblyPlanning {
    /// A rollback runs no job again. The job takes the restored component, so that later revisions see no difference.
    mutating func keepJobsCompleted() {
        guard goal.isRestoring else { return }
        for assigned in roster.assignedInstances.inOrder.flatMap(\.value) where goal.isOutdated(assigned) {
            guard let component = goal.components[assigned.instance.component], component.restart.when != .always,
                directory.completion(of: assigned) != nil
            else { continue }
            if component.count == 0 { continue }
            roster.change(assigned) {
                $0.assignment.component = component
                if !assigned.isCompleted { ($0.assignment.run, $0.notes.isExcused) = (false, true) }
            }
            roster.emit(of: assigned, Cause.jobKept(of: assigned))
        }
    }

    mutating func update(_ old: AssignedInstance, _ turn: inout Turn) {
        let (instance, component) = (old.instance, turn.component)
        guard !old.isUnreported, nodes.alive.contains(old.node) || old.hasEnded else { return }
        if let other = turn.awaited, old.assignment.run || old.isCompleted {
            progress.waits[instance] = Cause.waitsForComponent(instance: instance, component: other)
            return
        }
        let overlaps = mayOverlap(old, component)
        // Skip the search for a node while the instance must wait anyway.
        var probe = turn
        guard admit(old, &probe, ignoringStuck: overlaps && goal.isRestoring) else { return }
        if let refusal = refusalByRules(instance, component) {
            // Wait if extra runs are on probation, because their old runs give their quota back soon.
            return turn.hasExtraOverlap ? waitForTurn(old, turn) : refuseUpdate(of: old, refusal, turn)
        }
        if let lack = lackOfSecondRun(beside: old, component, turn) {
            return turn.hasExtraOverlap ? waitForTurn(old, turn) : refuseUpdate(of: old, lack, turn)
        }
        if let objection = objectionToJoining(instance, component) ?? objectionToSharing(instance, component) {
            return refuseUpdate(of: old, objection, turn)
        }
        let pin = pin(of: old, component)
        let obstacle = obstacleInPlace(old, component)
        let mayStay = obstacle == nil && pin ?? networkNode(of: instance) ?? old.node == old.node
        // The new run would probably fail on a full disk, and the update with it.
        if pin == nil, let disk = nodes.fullDisk(of: old.node),
            case .success(let node) = findNode(for: instance, component)
        {
            let reason = Cause.changedByRevision(revision: goal.number, because: disk.cause(on: old.node))
            return relocate(old, to: node, as: component, &turn, isUpdate: true, because: reason)
        }
        // The choice between a stand-in and another node is made once.
        if mayStay, hasStandIn(old) {
            return updateInPlace(old, &turn, because: Cause.servedByStandIn)
        }
        let keepsImageData = old.latest?.hasImageData == true && turn.rule.maxUnavailable > 0
        if mayStay, let reason = reasonAgainstOverlap(old, component) ?? (keepsImageData ? Cause.hasImageData : nil) {
            return updateInPlace(old, &turn, because: reason)
        }
        // A run on another node would be alone there.
        if mayStay, networkGroups[component.name] != nil {
            return updateInPlace(old, &turn, because: Cause.noSecondNode)
        }
        if pin == old.node, let obstacle { return refuseUpdate(of: old, obstacle.pinned(instance, to: old.node), turn) }
        let unfit = obstacle?.obstacles[old.node].map { Cause.unfitNode(node: old.node, because: $0) }
        let mayPause = mayStay && turn.rule.maxUnavailable > 0
        switch findNode(for: instance, component, only: pin) {
        case .success(let node)
        where mayPause && placement.harmsSpread(moving: instance, from: old.node, to: node, in: goal.specification):
            if turn.hasExtraOverlap { return waitForTurn(old, turn) }
            updateInPlace(old, &turn, because: Cause.harmsSpread)
        case .success(let node):
            let need = mayStay ? nil : unfit ?? Cause.findsVolumes
            let reason = Cause.changedByRevision(revision: goal.number, because: need)
            relocate(old, to: node, as: component, &turn, isUpdate: true, because: reason)
        // Wait for the extra runs on probation. Stopping this instance only to make the update faster is not worth its
        // downtime.
        case .failure where turn.hasExtraOverlap: waitForTurn(old, turn)
        case .failure where mayPause: updateInPlace(old, &turn, because: Cause.noSecondNode)
        case .failure(let refusal) where mayStay:
            refuseUpdate(of: old, Cause.needsSecondNode(because: refusal.cause), turn)
        case .failure(let refusal):
            refuseUpdate(
                of: old, unfit.map { Cause.ownNodeUnfit(because: [$0, refusal.cause]) } ?? refusal.cause, turn)
        }
    }

    /// Returns why the instance's own node cannot take the new version.
    private mutating func obstacleInPlace(_ old: AssignedInstance, _ component: ComponentSpecification) -> Placement
        .Refusal?
    {
        var trial = placement
        if !old.isCompleted { trial.release(old.claim) }
        // A completed job has given its place up, so it must meet the policies anew and avoids a drained node.
        if old.isCompleted, !component.hasVolumes, nodes.draining.contains(old.node),
            case .failure(let refusal) = trial.place(old.instance, component, excluding: nodes.alive)
        {
            return refusal
        }
        let policies = old.isCompleted ? goal.specification : nil
        guard case .failure(let refusal) = trial.place(old.instance, component, in: policies, only: old.node) else {
            return nil
        }
        progress.waitsForRoom = true
        return refusal
    }

    private mutating func updateInPlace(_ old: AssignedInstance, _ turn: inout Turn, because reason: Cause) {
        let gainsVolume = !Set(turn.component.volumeIDs(of: old.instance)).isSubset(
            of: old.component.volumeIDs(of: old.instance))
        if gainsVolume, let other = user(inTheWayOf: old, running: turn.component) {
            progress.waits[old.instance] = Cause.waitsForVolume(instance: old.instance, holder: other)
            return
        }
        let cover = cover(old, &turn)
        // The preflight has passed before the stand-in was started.
        switch cover {
        case .pending: return
        case .ready: guard admit(old, &turn, ignoringStuck: false) else { return }
        case .none: guard admit(old, &turn, ignoringStuck: false, toRun: turn.component, on: old.node) else { return }
        }
        guard letGo(old) else { return }
        let reason = cover == .ready ? Cause.servedByStandIn : reason
        var new = old
        new.assignment.revision = max(goal.number, (old.assignment.revision ?? 1).following)
        new.assignment.component = turn.component
        new.notes = .init()
        new.notes.introduced = goal.number
        new.notes.completion = directory.completion(of: old)
        new.notes.isPresumedJob = old.presumesJob(for: turn.component)
        roster.change(old) { $0 = new }
        allowance.charge(old.instance, for: [new])
        roster.emit(of: new, Cause.replacedInPlace(of: old, revision: goal.number, because: reason))
        if !old.isCompleted { placement.release(old.claim) }
        placement.occupy(old.isCompleted ? new.claim : new.claim.covering(old.claim))
    }

    private mutating func refuseUpdate(of old: AssignedInstance, _ reason: Cause, _ turn: Turn) {
        progress.refusals[old.instance] = reason
        countAsUnplaced(old.instance, reason, turn)
    }

    /// A VM needs longer to boot than `healthy-within` usually allows.
    private static let longestMachineWaitMilliseconds: Int64 = 30 * 60_000

    /// Runs the deadline of an instance for which the update finds no node.
    mutating func countAsUnplaced(_ instance: InstanceID, _ reason: Cause, _ turn: Turn) {
        guard goal.isUpdating, turn.awaited == nil else { return }
        progress.isTimed = true
        let mayGetMachine = nodes.awaitsMachines && reason.isForLackOfNode
        let limit = max(turn.rule.healthyWithinMilliseconds, mayGetMachine ? Self.longestMachineWaitMilliseconds : 0)
        if draft.clocks.hasHeld(.unplaced(instance, revision: goal.number), for: limit), progress.failure == nil {
            progress.failure = Cause.noPlaceInTime(instance: instance, milliseconds: limit, because: reason)
        }
        let leaving = progress.needsRoomOfSurplus ? [] : surplus.flatMap { roster[$0] }
        guard !leaving.isEmpty else { return }
        let own = roster[instance]
        let staying = turn.rule.maxUnavailable == 0 ? own.last : nil
        guard objection(to: turn.component, for: instance) == nil,
            allowance.without(surplus).refusal(of: instance, running: turn.component, beside: staying) == nil
        else { return }
        let pin =
            own.last.map { self.pin(of: $0, turn.component) } ?? home(of: instance, turn.component)
        var trial = placement
        for assigned in leaving + own where !assigned.isCompleted { trial.release(assigned.claim) }
        let barred = Set(turn.rule.maxUnavailable == 0 ? own.map(\.node) : [])
        if case .success = trial.place(instance, turn.component, in: goal.specification, only: pin, excluding: barred) {
            progress.needsRoomOfSurplus = true
        }
    }
}
