import LaunchModel

/// Says how the requests about an assembly stand, given the state that this round has found.
struct RequestJudge {
    let view: AssemblyView
    /// nil if the assembly is unsound or is being destroyed.
    let goal: Goal?
    /// nil if the assembly is gone, or goes with this step.
    let outcome: Outcome?

    func verdict(on request: Request, place: Int64) -> RequestQueue.Verdict {
        guard let outcome, place >= view.specification?.createRevision ?? .max else {
            if request.action == .destroy { return .ended(.done, nil) }
            return view.specification == nil
                ? .ended(.failed, Cause.noSuchAssembly) : .ended(.superseded, Cause.assemblyDestroyed)
        }
        if outcome.state == .destroying || outcome.state == .destroyed {
            return request.action == .destroy ? .working(nil) : .ended(.superseded, Cause.assemblyDestroying)
        }
        guard let goal else { return .ended(.failed, outcome.reason) }
        let otherwise = RequestQueue.Verdict.ended(
            .superseded, Cause.wantedOtherwise(name: goal.wanted.state.rawValue))
        let isStoppedLater = view.requests.values.contains { $0.createRevision > place && $0.value?.action == .stop }
        switch request.action {
        case .destroy, .drain: return otherwise
        case .stop:
            guard goal.wanted.state == .stopped else { return otherwise }
            return outcome.state == .stopped ? .ended(.done, nil) : .working(nil)
        case .launch, .start:
            guard goal.wanted.state == .running else { return otherwise }
            if outcome.state == .running { return .ended(.done, nil) }
            if request.action == .launch, let verdict = supersession(of: 1, goal) { return verdict }
            return outcome.error.map { .blocked($0) } ?? .working(outcome.lateStart ?? outcome.reason)
        case .move:
            if isStoppedLater, goal.wanted.state == .stopped { return otherwise }
            return seedVerdict(on: request, goal, given: move(request.instance, goal, outcome))
        case .update, .scale, .policy, .rollback, .cancel:
            let number = request.revision ?? goal.number
            if let verdict = failure(of: number, goal, outcome) ?? supersession(of: number, goal) { return verdict }
            if let settled = outcome.settles ?? goal.settled, settled >= min(number, goal.number) {
                return .ended(.done, Cause.revisionRuns(revision: settled))
            }
            guard goal.wanted.state == .stopped else { return rollout(outcome) { $0 } }
            return isStoppedLater || request.state == .working
                ? otherwise : .ended(.done, Cause.revisionDeferred(revision: number))
        }
    }

    /// Returns `superseded` if a later revision has replaced this one before it settled. A revision that changes only counts
    /// or policies does not replace it.
    private func supersession(of number: Int, _ goal: Goal) -> RequestQueue.Verdict? {
        guard goal.settled != number, let later = goal.notes.first(where: { $0.number > number && $0.changesRuns })
        else { return nil }
        return .ended(
            .superseded, Cause.superseded(name: later.cause.rawValue, revision: later.number, earlierRevision: number)
        )
    }

    /// An update that was rolled back ends when the rollback does, so that its sender finds the assembly restored.
    private func failure(of number: Int, _ goal: Goal, _ outcome: Outcome) -> RequestQueue.Verdict? {
        guard let back = goal.notes.first(where: { $0.number > number && $0.changesRuns }), back.cause == .failure,
            let restored = back.restores, restored < number
        else { return nil }
        let reason = back.failureCause ?? Cause(text: "the update has failed")
        guard outcome.rollout != nil, goal.number == back.number else {
            return .ended(.failed, Cause.wentBack(earlierRevision: restored, because: reason))
        }
        return rollout(outcome) { Cause.goingBack(earlierRevision: restored, because: [reason, $0]) }
    }

    private func rollout(_ outcome: Outcome, within context: (Cause) -> Cause) -> RequestQueue.Verdict {
        if let failure = outcome.failure { return .ended(.failed, context(failure)) }
        if let obstacle = outcome.obstacle { return .blocked(context(obstacle)) }
        return .working(outcome.rollout.map(context))
    }

    /// Judges a point-in-time restore, which replaces all instances of a component. It is done when they are all healthy,
    /// because nothing else shows that the data has reached the requested time.
    private func replay(in component: String, since: Int64, _ goal: Goal, _ outcome: Outcome) -> RequestQueue.Verdict {
        if outcome.state == .stopped { return .ended(.done, Cause.stopped) }
        let instances = goal.components[component]?.instances(of: goal.specification.name) ?? []
        let new = instances.flatMap(view.assignedInstances).filter { $0.token > since }
        let faults = new.compactMap(\.fault)
        if let fault = faults.first(where: { $0.kind != .unhealthy }) { return .ended(.failed, fault) }
        if let first = new.first, new.count == instances.count, new.allSatisfy(\.isUp),
            first.component.primary == nil || new.primary != nil
        {
            return .ended(.done, Cause.arrived(of: new.primary ?? first))
        }
        // Report obstacles as `working`. A `blocked` request would be given up after some attempts, while the restore itself
        // goes on.
        return .working((instances.compactMap { outcome.blockers[$0] } + faults).first)
    }

    private func move(_ instance: InstanceID?, _ goal: Goal, _ outcome: Outcome) -> RequestQueue.Verdict {
        guard let instance, goal.wants(instance) else { return .ended(.failed, Cause.noSuchInstance) }
        if let seed = goal.wanted.moves?["\(instance)"]?.seed, seed.replay != nil {
            return replay(in: instance.component, since: seed.groupSince ?? 0, goal, outcome)
        }
        let held = (view.assignments[instance] ?? [:]).inOrder.compactMap { view.holding(of: instance, on: $0.key) }
        if held.count == 1, let assigned = held.first {
            if let order = goal.wanted.moveOrder(for: assigned) {
                if assigned.hasEnded, !order.isUndoing { return .ended(.failed, Cause.nothingToMove(of: assigned)) }
            } else if let node = goal.wanted.moves?["\(instance)"]?.node, node != assigned.node {
                return .ended(
                    .failed, Cause.placedElsewhere(instance: instance, node: node, from: assigned.node))
            } else if assigned.isUp || outcome.state == .stopped {
                return verdict(onSharersOf: goal.wanted.moves?["\(instance)"], goal)
                    ?? .ended(.done, Cause.arrived(of: assigned))
            }
        }
        if let wait = outcome.blockers[instance]?.first(.waitsForDoors) { return .working(wait) }
        // A restore may be the very cure for the fault of the run that it replaces.
        let order = goal.wanted.moves?["\(instance)"]
        let isCure = outcome.preparations[instance] != nil || order?.isUndoing == true
        let fault = held.lazy.filter { !isCure || goal.wanted.moveOrder(for: $0) == nil }.compactMap(\.fault).first
        // A database that recovers its files needs time, and gets as much as in an update before it is taken back.
        if fault?.kind == .unhealthy, order?.returnsTo != nil || isCure, !outcome.overdue.contains(instance) {
            return .working(fault)
        }
        // The instances that share its volumes must follow before it starts.
        let since = order?.groupSince
        let ofSharer = outcome.blockers.inOrder.first {
            since != nil && goal.wanted.moves?["\($0.key)"]?.groupSince == since
        }
        return (outcome.blockers[instance] ?? ofSharer?.value ?? fault).map { .blocked($0) }
            ?? .working(outcome.preparations[instance])
    }
}
