import TOSCAModel

/// Performs a host's tasks in the run of a workflow. A task is in the journal before its script starts.
extension HostMachine {
    struct WorkflowState: Sendable {
        /// The store's records, as they were last seen.
        var order: WorkflowOrder?
        var progress: [WorkflowProgress] = []
        /// The nodes that a workflow has stopped. They keep their links.
        var paused: Set<String> = []
        /// The nodes whose `start` has left processes.
        var serving: Set<String> = []
        /// The result of a task that waits for the end of a node's processes.
        var delayed: (id: String, result: WorkflowProgress.Result)?
        /// The id of a run that has nothing left for this host.
        var settled: String?
    }

    private static let rememberedRuns = 100

    /// The nodes that a workflow has stopped and not started again.
    public var paused: Set<String> { workflow.paused }

    /// This host's progress, if the store lacks it.
    public var unpublishedProgress: WorkflowProgress? {
        guard let own = journal.workflow, own.run == workflow.order?.id, !workflow.progress.contains(own),
            !own.results.isEmpty || own.interruption != nil
        else { return nil }
        return own
    }

    /// Returns this instance's tasks that have not begun; none if the run is over.
    private func remainingTasks(of order: WorkflowOrder) -> [WorkflowSurvey.Line] {
        let own = journal.workflow.map { [$0] } ?? []
        let survey = WorkflowSurvey(order, progress: workflow.progress.filter { $0.host != identity.id } + own)
        guard survey.state == .running else { return [] }
        return survey.lines.filter { $0.instance == identity.shortName && [.pending, .running].contains($0.state) }
    }

    /// Joins the run that the store holds, and interrupts it if this host cannot do its part.
    mutating func followWorkflow() {
        if let (id, result) = workflow.delayed.take() { journal.workflow?.results[id] = result }
        guard let order = workflow.order, workflow.settled != order.id,
            let participant = order.participants.first(where: { $0.instance == identity.instance })
        else { return }
        var obstacle: String?
        if journal.workflow?.run != order.id {
            let past = journal.pastRuns ?? []
            if past.contains(order.id) { obstacle = "has seen a later run, so the store must have been restored" }
            journal.pastRuns = journal.workflow.map { (past + [$0.run]).suffix(Self.rememberedRuns) }
            let stored = workflow.progress.first { $0.run == order.id && $0.host == identity.id }
            journal.workflow = stored ?? WorkflowProgress(run: order.id, host: identity.id)
            journal.workflow?.cutOff()
        }
        // An instance may return to its directory under another assignment.
        if journal.workflow?.host != identity.id {
            journal.workflow = WorkflowProgress(run: order.id, host: identity.id)
        }
        guard !remainingTasks(of: order).isEmpty else {
            workflow.settled = order.id
            return
        }
        if participant.id != identity.id { obstacle = "was replaced" }
        if participant.attempt != journal.attempt { obstacle = obstacle ?? "was updated or started again" }
        if ending == .stopped { obstacle = "was stopped" }
        if case .stepFailed? = ending { obstacle = "has failed" }
        if let obstacle { journal.workflow?.interruption = "\(identity.shortName) \(obstacle)" }
    }

    /// The next task for this host whose inputs are known.
    var dueTask: WorkflowSurvey.Line? {
        guard let order = workflow.order, workflow.settled != order.id, journal.workflow?.run == order.id else {
            return nil
        }
        return remainingTasks(of: order).first { line in
            line.isDue && plan.activities?[line.task]?.script.flatMap { missingValue(for: $0) } == nil
        }
    }

    mutating func perform(_ task: WorkflowSurvey.Line) -> Action? {
        func end(_ state: WorkflowSurvey.TaskState, _ reason: String? = nil) -> Action? {
            journal.workflow?.results[task.task] = .init(state, reason)
            return nil
        }
        guard let activity = plan.activities?[task.task], let order = workflow.order else {
            return end(.failed, "\(identity.shortName) runs another revision of the template")
        }
        let node = activity.node
        let script = activity.script.map { order.supplying($0) }
        switch activity.kind {
        case .filter(let check), .precondition(let check):
            let values: [String: Term]
            do { values = try inputs(of: script ?? Script(timeoutSeconds: 0), link: nil) } catch {
                return end(.failed, "\(error)")
            }
            var patterns = Patterns()
            guard let reason = check.violation(among: values, &patterns) else { return end(.succeeded) }
            return end(activity.kind == .filter(check) ? .skipped : .failed, reason)
        case .setState(let state):
            setState(state, of: node)
            return end(.succeeded)
        case .start where workflow.serving.contains(node): return end(.skipped, "its service runs already")
        case .stop where paused.contains(node): return end(.skipped, "it is stopped already")
        case .stop: workflow.paused.insert(node)
        case .start, .call: break
        }
        _ = end(.running)
        guard script != nil else {
            finishTask(task.task, failure: nil)
            return nil
        }
        return begin("\(task.activity) in the workflow \(order.workflow)", script, on: node, for: .task(id: task.task))
    }

    mutating func finishTask(_ id: String, failure: String?) {
        workflow.delayed = (id, .init(failure == nil ? .succeeded : .failed, failure))
        guard let activity = plan.activities?[id] else { return }
        if activity.kind == .stop {
            workflow.serving.remove(activity.node)
            stopped.append(activity.node)
            setState("configured", of: activity.node)
        } else if activity.kind == .start, failure == nil {
            workflow.paused.remove(activity.node)
            setState(nil, of: activity.node)
        }
    }

    /// Sets the `state` that the template reads; nil shows that of the lifecycle again.
    mutating func setState(_ state: String?, of node: String) {
        journal.values[HostRecord.Key.override(HostRecord.Key.state(node))] = state.map { .init($0) }
    }
}
