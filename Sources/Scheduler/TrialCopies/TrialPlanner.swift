import LaunchModel

/// Decides the next step of each drill, rehearsal and preview.
///
/// ```
///   queued ──admit──▶ starting ─┬────────────────────────────┬─▶ result ──▶ destroy ──▶ sweep ──▶ the record goes
///                     secrets,  ├─▶ checking (the command) ──┤
///                     launches  └─▶ updating ─▶ rolling-back ┘
/// ```
///
/// It only writes specifications and wishes for the copies. The ordinary ``Planner`` places, updates and destroys them.
///
/// Deployments launch and update the copy of a preview, so for that it plans only the end and the removal.
///
/// It keeps no memory, so a new leader goes on anywhere. Each step compares the trial's record and writes it, and so
/// is executed at most once. A step destroys only an assembly that has the trial's ``TrialMark``.
/// docs/contributing/decisions/trial-copies.md has the reasons.
package struct TrialPlanner {
    package enum Action: Hashable, Sendable {
        case commit(Step)
        /// The driver reads and writes as ``TrialSecrets`` says.
        case storeSecrets(TrialID)
        /// The driver runs it, and commits the step of `afterCommand`. The action is repeated until then.
        case runCommand(TrialID, DrillCommand)
    }

    /// The end of a drill's command.
    package struct CommandEnd: Hashable, Sendable {
        /// nil if it was not started.
        package var code: Int32?
        package var reason: String?
        /// The end of its output, with any secrets in it.
        package var output: String

        package init(code: Int32?, reason: String? = nil, output: String = "") {
            self.code = code
            self.reason = reason
            self.output = output
        }
    }

    /// Returns at most one action for each trial, with at most one admission among them.
    ///
    /// - Parameter hide: takes an assembly's secrets out of a text.
    /// - Returns: the actions, and when to plan again if nothing changes.
    package static func plan(
        _ view: ClusterView, at now: Timestamp, newID: () -> TrialID,
        hide: @escaping (_ text: String, _ assembly: String) -> String
    ) -> (actions: [Action], wakeAt: Timestamp?) {
        var clock = TrialClock(now: now)
        var actions: [Action] = []
        let trials = view.readableTrials
        let room = TrialCapacity(view, trials: trials)
        var mayAdmit = true
        for trial in trials {
            guard var planning = TrialPlanning(trial.id, in: view, clock: clock, hide: hide) else { continue }
            if let action = planning.next(in: room, mayAdmit: &mayAdmit) { actions.append(action) }
            clock = planning.clock
        }
        actions += stepsForOrphans(in: view).map { Action.commit($0) }
        if let order = DrillSchedule(view, trials: trials)?.nextOrder(&clock, newID: newID) {
            actions.append(.commit(order))
        }
        return (actions, clock.wakeAt)
    }

    /// Returns the step that ends a drill after its command; nil if the drill no longer waits for that.
    package static func afterCommand(
        _ end: CommandEnd, of id: TrialID, in view: ClusterView, at now: Timestamp,
        hide: @escaping (_ text: String, _ assembly: String) -> String
    ) -> Step? {
        guard let planning = TrialPlanning(id, in: view, clock: TrialClock(now: now), hide: hide),
            planning.trial.phase == .checking, planning.trial.result == nil
        else { return nil }
        return planning.conclude(after: end)
    }

    /// Destroys the marked copies whose trial has no record, as after a person has deleted that key.
    private static func stepsForOrphans(in view: ClusterView) -> [Step] {
        var steps: [TrialID: Step] = [:]
        let marked = view.assemblies.filter { $0.value.ownership?.value?.trial != nil }
        for (name, assembly) in marked.inOrder {
            guard let id = assembly.mark(asCopy: name)?.id, view.trials[id] == nil, steps[id] == nil else { continue }
            var step = Step(.trial(id))
            step.compares = [Step.Compare(key: id.key, modRevision: 0)]
            if step.destroy(copy: name, assembly, of: id) { steps[id] = step }
        }
        return steps.inOrder.map(\.value)
    }
}

extension ClusterView {
    /// The trials in the order of their records' creation. An unreadable record may be a later release's, and is left alone.
    var readableTrials: [Trial] {
        let ordered = trials.inOrder.sorted { $0.value.createRevision < $1.value.createRevision }
        var found: [Trial] = []
        for (id, entry) in ordered {
            if let trial = entry.value, trial.id == id { found.append(trial) }
        }
        return found
    }
}

extension Trial {
    /// Whether the engine has ordered it by the cluster's schedule.
    var isWeekly: Bool { purpose == .drill && by == nil }

    /// Whether it has its node, and has not ended.
    var isWorking: Bool { node != nil && result == nil }

    func name(of copy: Copy) -> String { id.name(ofCopyOf: copy.original) }
}
