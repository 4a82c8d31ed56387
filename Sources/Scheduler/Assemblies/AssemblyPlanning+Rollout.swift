import LaunchModel

/// Judges an update as a whole: how far it has come, whether it has settled, and whether it must go back.
extension AssemblyPlanning {
    enum RollbackTarget {
        case notNeeded
        /// The settled revision must be read first.
        case reading(RevisionRead)
        case ready(Edit)
        /// The update has failed and stays as it is, for this reason.
        case closed(Cause)

        var isOpen: Bool {
            switch self {
            case .reading, .ready: true
            case .notNeeded, .closed: false
            }
        }
    }

    func wayBack() -> RollbackTarget {
        guard let failure = progress.failure else { return .notNeeded }
        guard let settled = goal.settled else { return .closed(Cause.noEarlierRevision(because: failure)) }
        guard !goal.isRollback else { return .closed(Cause.alreadyGoingBack(because: failure)) }
        guard let stored = view.supplied[settled] else {
            return .reading(.init(assembly: name, number: settled, specification: view.specification?.modRevision ?? 0))
        }
        guard var restored = stored.value, restored.complaint(named: name) == nil, goal.number < .max else {
            return .closed(Cause.revisionMissing(earlierRevision: settled, because: failure))
        }
        restored.revision = RevisionNote(
            number: goal.number + 1, cause: .failure, time: draft.now, by: draft.engine, restores: settled,
            reason: failure.fact.shortened)
        restored.revision?.failure = failure
        restored.revision?.inheritedCommit = stored.value?.revision?.commitOfFiles
        let value = stored.rewritten(restored)
        var edit = Edit(nil)
        edit.puts = [Keys.revision(name, goal.number + 1), Keys.specification(name)].map {
            .init(key: $0, value: value)
        }
        return .ready(edit)
    }

    func describeRollout(_ outcome: inout Outcome, _ wayBack: RollbackTarget) {
        guard goal.isUpdating else {
            if outcome.state == .running { outcome.settles = goal.number }
            return
        }
        let all = goal.specification.instances
        let pending = all.filter { !isUpdated($0) }
        // Once all instances are updated, the update waits only for old runs to stop, and their `stop-grace` is a deadline
        // too.
        outcome.isTimed = progress.isTimed || pending.isEmpty
        var awaited = progress.failure ?? self.awaited(among: pending)
        if case .reading(let read) = wayBack { outcome.read = read }
        if case .closed(let reason) = wayBack { (outcome.failure, awaited) = (reason, reason) }
        guard let awaited else {
            outcome.settles = goal.number
            outcome.conclusion = Cause.revisionRuns(revision: goal.number)
            return
        }
        outcome.rollout = Cause.rollout(
            revision: goal.number, count: all.count - pending.count, total: all.count, because: awaited)
    }

    /// Returns what the update waits for; nil if it is complete.
    private func awaited(among pending: [InstanceID]) -> Cause? {
        guard let instance = pending.first(where: { progress.waits[$0] == nil }) ?? pending.first else {
            let ending = surplus.first ?? view.reports.keys.filter { !nodesWithFormerRun(of: $0).isEmpty }.min()
            return ending.map { Cause.oldRunEnding(instance: $0) }
                ?? goal.specification.components.first(where: lacksPrimary).map { Cause.noPrimary(component: $0.name) }
        }
        if let reason = progress.refusals[instance] ?? progress.waits[instance] { return reason }
        if let preparation = progress.preparations[instance] { return preparation }
        guard let newest = roster[instance].last else { return Cause.unplaced(instance: instance) }
        if let leaving = roster[instance].first(where: { $0.notes.isWithdrawn == true }) {
            return progress.blockers[instance]?.first(.waitsForDoors) ?? Cause.lingering(of: leaving)
        }
        return newest.fault
            ?? (nodes.alive.contains(newest.node) ? pendingWork(of: newest) : Cause.waitsForNode(of: newest))
    }
}
