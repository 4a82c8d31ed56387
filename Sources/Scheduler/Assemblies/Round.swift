import LaunchModel

/// One round of planning for an assembly in any state: missing, destroyed, unsound or alive.
struct Round {
    private(set) var draft: StepDraft
    private(set) var outcome: Outcome?
    /// The next step; nil if there is nothing to do now.
    private(set) var step: Step?

    /// - Parameter notesRemovals: the cluster is secure, so each removed assignment leaves a note.
    init(
        _ empty: StepDraft, nodes: NodesNow, placement: Placement, allowance: Allowance, notesRemovals: Bool,
        queue: RequestQueue, partners: Partners?,
        configuration: Planner.Configuration
    ) {
        draft = empty
        let view = draft.view
        var removal = Removal(draft: draft, nodes: nodes)
        var goal: Goal?
        var preflights: [InstanceID: [String: Preflight]] = [:]
        if view.specification == nil {
            step = removal.clearLeftovers(notingRemovals: notesRemovals)
        } else if view.wanted?.value?.state == .destroyed || draft.old == .destroying || draft.old == .destroyed {
            step = removal.lastStep()
            if step == nil { outcome = removal.destroy() }
            draft = removal.draft
        } else if let complaint = unsoundness {
            var refused = Outcome(view.assignments.isEmpty ? .preerror : .posterror, reason: complaint)
            if draft.old != refused.state { refused.emit(refused.state, complaint) }
            refused.blockers = view.assignments.mapValues { _ in complaint }
            outcome = refused
        } else if let specification = view.specification?.value, let wanted = view.wanted?.value {
            var planning = AssemblyPlanning(
                draft, goal: Goal(specification, wanted, view), nodes: nodes, placement: placement,
                allowance: allowance, partners: partners, configuration: configuration)
            var planned = planning.plan()
            if nodes.awaitsMachines, let error = planned.error {
                planned.reason = error.awaitingMachine
                for (index, event) in planned.events.enumerated() where event.cause == error {
                    planned.events[index].cause = error.awaitingMachine
                }
            }
            outcome = planned
            (draft, goal) = (planning.draft, planning.goal)
            preflights = planning.progress.preflights
        }
        // The verdict on an update and its rollback are one step, or a new leader would wait all over again.
        guard outcome?.read == nil else { return }
        let judge = RequestJudge(view: view, goal: goal, outcome: outcome)
        let answers = queue.edits(for: view.requests, &draft.clocks, judge: judge.verdict)
        let orders = view.edits(toHave: preflights)
        if let outcome {
            // The answers come last, so that no request ends before its work is written.
            draft.edits += orders + answers
            for (index, edit) in draft.edits.enumerated() where notesRemovals {
                draft.edits[index].puts += view.notes(onDeleting: edit.deletes)
            }
            step = draft.step(outcome)
            if step?.reservations.isEmpty == false || allowance.permissions != nil {
                step?.compares.append(allowance.rulesUnchanged)
            }
        } else if !answers.isEmpty || !orders.isEmpty {
            step = step ?? draft.emptyStep()
            // Only deletions are left here, and the next round has those that do not fit.
            for edit in orders.prefix(1) + answers { step?.add(edit) }
        }
    }

    /// Whether the assembly runs or is stopped as wanted, so that only its own nodes can change anything for it.
    var isAtRest: Bool {
        guard let outcome, outcome.state == .running || outcome.state == .stopped else { return false }
        return outcome.blockers.isEmpty && !outcome.waitsForRoom && outcome.rollout == nil
            && draft.view.requests.isEmpty
    }

    private var unsoundness: Cause? {
        let (name, specification) = (draft.name, draft.view.specification)
        if let complaint = specification?.complaint { return Cause.unreadableSpecification(detail: complaint) }
        if let complaint = specification?.value?.complaint(named: name) {
            return Cause.invalidSpecification(detail: complaint.description)
        }
        if TrialID(ofAssembly: name) != nil, draft.view.mark(asCopy: name) == nil {
            return Cause.unmarkedCopy(name: name)
        }
        guard let wanted = draft.view.wanted else { return Cause.missingWanted(name: name) }
        return wanted.complaint.map { Cause.unreadableWanted(detail: $0) }
    }
}
