import LaunchModel

/// Derives the assembly's state from the assignments and the reports.
extension AssemblyPlanning {
    private enum Standing {
        case satisfied
        /// The instance has a problem that waiting will not solve.
        case stuck(Cause, node: String?)
        /// Its nodes seem dead, but the brake prevents a move.
        case braked
        /// Its agent has started it.
        case started(Cause)
        case pending(Cause)
    }

    mutating func runOutcome() -> Outcome {
        let all = goal.specification.instances
        var stuck: [(instance: InstanceID, cause: Cause, node: String?)] = []
        var (isBraked, isAllSatisfied, isAllTakenUp, isAllToRun) = (false, true, true, true)
        var waiting: Cause?
        for instance in all {
            let held = roster[instance]
            if held.isEmpty || held.contains(where: { !$0.assignment.run && !$0.isCompleted }) { isAllToRun = false }
            switch standing(of: instance, held) {
            case .satisfied: continue
            case .stuck(let cause, let node): stuck.append((instance, cause, node))
            case .braked: (isBraked, progress.blockers[instance]) = (true, Cause.braked)
            case .started(let cause): waiting = waiting ?? cause
            case .pending(let cause):
                isAllTakenUp = false
                waiting = waiting ?? cause
            }
            isAllSatisfied = false
        }
        for component in goal.specification.components where isAllSatisfied && lacksPrimary(component) {
            waiting = Cause.noPrimary(component: component.name)
            progress.blockers[InstanceID(assembly: name, component: component.name, index: 0)] = waiting
            isAllSatisfied = false
        }
        if let first = stuck.first {
            let more = stuck.count - 1
            let cause =
                more == 0 ? first.cause : Cause.severalStuck(count: more, total: all.count, because: first.cause)
            var outcome = Outcome(roster.assignedInstances.isEmpty ? .preerror : .posterror, reason: cause)
            if draft.old != outcome.state { outcome.emit(outcome.state, cause, first.instance, first.node) }
            return outcome
        }
        if isBraked {
            var outcome = Outcome(.posterror, reason: Cause.braked)
            if draft.old != .posterror { outcome.emit(.posterror, Cause.braked) }
            return outcome
        }
        let hasBegun =
            draft.old == .bootstrapped || draft.old == .running
            || (isAllToRun && (isAllTakenUp || draft.old == .posterror))
        let state: AssemblyState = isAllSatisfied ? .running : hasBegun ? .bootstrapped : .initialized
        let isRestart = goal.wanted.generation > (view.record?.value?.generation ?? .max)
        return transition(to: state, waiting, all, isRestart: isRestart)
    }

    /// The states on the way to `state`, each with its event.
    private func transition(
        to state: AssemblyState, _ waiting: Cause?, _ all: [InstanceID],
        isRestart: Bool
    ) -> Outcome {
        var outcome = Outcome(state)
        guard draft.old != state else { return outcome }
        if all.isEmpty {
            outcome.emit(state, Cause.nothingToRun)
            return outcome
        }
        var passed: [AssemblyState]
        switch draft.old {
        case nil, .initializing, .preerror, .stopping, .stopped, .destroying, .destroyed:
            passed = [.initialized, .bootstrapped, .running]
        case .initialized: passed = [.bootstrapped, .running]
        case .bootstrapped, .running, .posterror: passed = [state]
        }
        if let index = passed.firstIndex(of: state) { passed.removeSubrange((index + 1)...) }
        if passed.isEmpty || passed.last != state { passed = [state] }
        for state in passed {
            switch state {
            // Between the two assignments of a restore, an instance is on no node.
            case .initialized where draft.old == .posterror:
                outcome.emit(state, Cause.notAllRunning(because: waiting), waiting?.instance)
            case .initialized: outcome.emit(state, places(all))
            case .bootstrapped where draft.old == .running || draft.old == .posterror:
                outcome.emit(
                    state, isRestart ? Cause.retrying(because: waiting) : Cause.notAllRunning(because: waiting),
                    waiting?.instance)
            case .bootstrapped:
                outcome.emit(
                    state, Cause.allStarted(count: all.count))
            default: outcome.emit(state, Cause.allRunning(count: all.count))
            }
        }
        return outcome
    }

    private func places(_ all: [InstanceID]) -> Cause {
        let shown = all.prefix(10).map { Cause.location(instance: $0, node: roster[$0].last?.node) }
        return Cause.placed(total: all.count, because: shown)
    }

    private func standing(of instance: InstanceID, _ held: [AssignedInstance]) -> Standing {
        // A start leaves a healthy run alone, so the state need not wait for its agent to echo the generation.
        if held.contains(where: \.isUp) { return .satisfied }
        if let refusal = progress.refusals[instance] { return .stuck(refusal, node: held.last?.node) }
        guard let assigned = held.last(where: { nodes.alive.contains($0.node) || $0.hasEnded }) else {
            guard let node = held.last?.node else { return .pending(Cause.unplaced(instance: instance)) }
            // A new assignment's node may have gone meanwhile: that shows in the next round.
            return nodes.heldByBrake.contains(node) && held.allSatisfy({ $0.token != 0 })
                ? .braked : .pending(Cause.onLostNode(instance: instance, node: node))
        }
        guard let report = assigned.report, !awaitsRetry(assigned) else {
            return .pending(Cause.notStarted(of: assigned))
        }
        if let fault = assigned.fault { return .stuck(fault, node: assigned.node) }
        switch report.state {
        case .waiting:
            return .started(Cause.restarting(of: assigned, detail: report.lastEnd?.text ?? report.reason))
        case .starting, .running, .completed: return .started(pendingWork(of: assigned))
        case .stopped, .failed: return .pending(Cause.instanceStopped(of: assigned))
        }
    }
}
