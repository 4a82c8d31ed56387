import LaunchModel

/// Writes one event for each new revision, policy decision, failed health check and exit of a run.
extension AssemblyPlanning {
    mutating func emitRevisions() {
        for note in goal.notes where note.number > draft.record.revision ?? 1 {
            var edit = Edit(nil)
            edit.events = [Edit.Event(cause: note.announcement, note: note.cause == .failure ? nil : note)]
            edit.amendments = [.revision(note.number)]
            draft.edits.append(edit)
        }
    }

    /// The revisions of one repair have the same time, so they make one event.
    mutating func emitPasswordRepair() {
        guard let note = goal.notes.last(where: { $0.passwordRepair != nil }), let repair = note.passwordRepair else {
            return
        }
        if let told = draft.notes.toldPasswordRepair, repair.time <= told { return }
        var edit = Edit(nil)
        edit.emit(Cause.routePasswordRepaired(routes: repair.routes, revision: note.number), nil)
        edit.amendments = [.toldPasswordRepair(repair.time)]
        draft.edits.append(edit)
    }

    mutating func emitDecisions() {
        let decisions = (view.currentSteering?.decisions ?? []).filter { $0.sequence > draft.record.lastDecision ?? 0 }
        for decision in decisions.sorted(by: { $0.sequence < $1.sequence }) {
            var edit = Edit(decision.instance)
            edit.emit(decision.cause ?? Cause.policyDecision(policy: decision.policy, detail: decision.text), nil)
            edit.amendments = [.lastDecision(decision.sequence)]
            draft.edits.append(edit)
        }
    }

    /// Emits events for failed checks, ends and failures, and thins the events out while the assembly flaps.
    mutating func emitHealth(_ outcome: inout Outcome) {
        draft.sumUpUnrest(outcome)
        var told: [String: Timestamp] = [:]
        var failedComponents: Set<String> = []
        for assigned in roster.assignedInstances.inOrder.flatMap(\.value) {
            for kind in Incident.allCases {
                let key = "\(assigned.instance)@\(assigned.token) \(kind.rawValue)"
                told[key] = draft.notes.told?[key]
                guard let (time, cause) = kind.find(in: assigned) else { continue }
                // The state's own event has the cause of the first instance that is stuck.
                if outcome.reason?.first(cause.kind) == cause { told[key] = time }
                if kind == .failure {
                    // The state's event names only the first stuck instance, so the others need events. Instances of a
                    // component mostly fail alike, so write one for each component.
                    let isFirst = failedComponents.insert(assigned.instance.component).inserted
                    guard isFirst, outcome.reason?.first(.severalStuck) != nil else { continue }
                }
                guard told[key] != time, draft.admitUnrest(isCounted: false) else { continue }
                var edit = Edit(assigned.instance)
                edit.emit(cause, assigned.node)
                edit.amendments = [.told(key, time)]
                draft.edits.append(edit)
            }
        }
        draft.notes.told = told.isEmpty ? nil : told

        let states: Set<AssemblyState?> = [draft.old, outcome.state]
        guard !outcome.events.isEmpty, states.isSubset(of: [.bootstrapped, .running, .posterror]) else {
            return
        }
        if states.contains(.posterror) || (goal.settled != nil && !goal.isUpdating) {
            if !draft.admitUnrest() { outcome.events = [] }
        } else if goal.isUpdating {
            // The update's own events say why an instance does not run.
            outcome.events = []
        }
    }
}

/// The raw values are part of the keys of ``AssemblyRecord/Notes/told``.
private enum Incident: String, CaseIterable {
    case check, end
    /// A failure without last lines, for which no end is told: a missing program or image, for example.
    case failure

    func find(in assigned: AssignedInstance) -> (time: Timestamp, cause: Cause)? {
        guard let report = assigned.latest else { return nil }
        switch self {
        case .check:
            return report.unhealthy.map { (report.since, Cause.unhealthy(of: assigned, detail: $0)) }
        case .end:
            // After the first few ends in a row, the state says that the instance does not stay up.
            guard let end = report.lastEnd, !report.isTroubling || report.state == .failed,
                end.lastLines != nil || report.state == .waiting
            else { return nil }
            let cause = Cause.ended(
                instance: assigned.instance, node: assigned.node, detail: end.text, lastLines: end.lastLines)
            return (end.time, cause)
        case .failure:
            // A scheduled run's failure has an event of its own.
            guard report.state == .failed, report.lastEnd?.lastLines == nil, assigned.assignment.scheduled == nil else {
                return nil
            }
            return assigned.fault.map { (report.since, $0) }
        }
    }
}

extension StepDraft {
    /// This many events about health are written within the window. After that one event sums up each window, until a
    /// window is quiet.
    static let unrestLimit = 20
    static let unrestWindow: Int64 = 600_000

    /// Returns whether one more event about health may be written.
    ///
    /// - Parameter isCounted: false for an event that later rounds will offer again.
    mutating func admitUnrest(isCounted: Bool = true, limit: Int = unrestLimit) -> Bool {
        var unrest = notes.unrest ?? .init(since: now)
        let isAdmitted = unrest.told < limit
        if isAdmitted { unrest.told += 1 } else if isCounted { unrest.untold = unrest.untold.following }
        notes.unrest = unrest
        return isAdmitted
    }

    /// Closes a window that has passed.
    fileprivate mutating func sumUpUnrest(_ outcome: Outcome) {
        guard let unrest = notes.unrest else { return }
        let left = unrest.since.milliseconds + Self.unrestWindow - now.milliseconds
        guard left <= 0 || left > 2 * Self.unrestWindow else {
            if unrest.untold > 0 { clocks.wake(after: left) }
            return
        }
        notes.unrest = nil
        guard unrest.untold > 0 else { return }
        notes.unrest = .init(since: now)
        notes.unrest?.told = Self.unrestLimit
        var edit = Edit(nil)
        let summary = Cause.healthSummary(
            name: outcome.state.rawValue, count: unrest.untold, time: unrest.since, because: outcome.reason)
        edit.emit(summary, nil)
        edits.insert(edit, at: 0)
    }
}
