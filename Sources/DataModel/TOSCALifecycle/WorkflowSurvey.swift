import LaunchRecords

/// The state of a run and of all its tasks, as it follows from the order and the progress of the hosts.
///
/// Runners and readers derive the same survey, so none of them has to stay alive for the others.
public struct WorkflowSurvey: Sendable {
    public enum State: String, Codable, Sendable, CaseIterable {
        case running, succeeded, failed, cancelled, interrupted
    }

    public enum TaskState: String, Codable, Sendable, CaseIterable {
        case pending, running, succeeded, failed, skipped
        case notRun = "not-run"
    }

    /// One task on one instance.
    public struct Line: Sendable {
        public var task: String
        /// With the steps that inline it in front: `outer/inner`.
        public var step: String
        public var activity: String
        /// `COMPONENT.INDEX`.
        public var instance: String
        public var state: TaskState
        public var reason: String?
        /// Whether it may begin.
        public var isDue = false
    }

    /// Whether the tasks that come next may begin.
    private enum Gate { case open, waiting, closed, skipping }

    /// The effects of the steps that lead to a step.
    private struct Arrivals {
        var isPending = false
        var isReached = false
        /// The failed steps that have broken a chain of `on_success` to this step.
        var blockers: Set<String> = []
        /// The failed steps whose `on_failure` has led here.
        var handled: Set<String> = []
    }

    public private(set) var state = State.running
    public private(set) var reason: String?
    public private(set) var lines: [Line] = []
    /// By host.
    private var participants: [String: [(name: String, results: [String: WorkflowProgress.Result])]] = [:]
    /// Whether each filter has skipped each instance.
    private var skips: [String: [String: Bool]] = [:]

    public init(_ order: WorkflowOrder, progress: [WorkflowProgress]) {
        let progress = progress.filter { $0.run == order.id }
        let results = Dictionary(progress.map { ($0.host, $0.results) }) { _, last in last }
        for each in order.participants {
            let name = "\(each.instance.component).\(each.instance.index)"
            participants[each.instance.component, default: []].append((name, results[each.id] ?? [:]))
        }
        let outcome = walk(order.body, within: "", .open)
        if order.isCancelled {
            end(.cancelled, nil)
        } else if let interruption = progress.compactMap(\.interruption).min() {
            end(.interrupted, interruption)
        } else if outcome != .pending {
            let failed = lines.first { $0.state == .failed }
            end(failed == nil ? .succeeded : .failed, failed.map { "\($0.step) on \($0.instance): \($0.reason ?? "")" })
        }
    }

    /// Ends the run. A script that has begun may still finish.
    public mutating func end(_ state: State, _ reason: String?) {
        (self.state, self.reason) = (state, reason)
        for index in lines.indices where lines[index].state == .pending {
            (lines[index].state, lines[index].isDue) = (.notRun, false)
        }
    }

    /// Each of the walks adds its lines, and returns `pending`, `succeeded`, `failed` or `notRun`.
    private mutating func walk(_ body: Workflow.Body, within path: String, _ gate: Gate) -> TaskState {
        var outcomes = [walk(body.preconditions, step: path + "preconditions", gate)]
        let first = Self.gate(after: outcomes[0], gate)
        var arrivals: [String: Arrivals] = [:]
        for step in body.steps {
            let own = arrivals[step.name] ?? Arrivals(isReached: true)
            let blockers = own.blockers.subtracting(own.handled)
            var gate = first
            if gate == .open { gate = own.isPending ? .waiting : own.isReached && blockers.isEmpty ? .open : .closed }
            let outcome = walk(step, within: path, gate)
            outcomes.append(outcome)
            for (name, wanted) in step.onSuccess.map({ ($0, TaskState.succeeded) })
                + step.onFailure.map({ ($0, .failed) })
            {
                var next = arrivals[name] ?? Arrivals()
                let failure: Set<String> = outcome == .failed ? [step.name] : []
                if outcome == .pending {
                    next.isPending = true
                } else if outcome == wanted {
                    next.isReached = true
                    next.handled.formUnion(own.handled.union(failure))
                } else if wanted == .succeeded {
                    next.blockers.formUnion(blockers.union(failure))
                }
                arrivals[name] = next
            }
        }
        return Self.outcome(of: outcomes, gate)
    }

    private mutating func walk(_ step: Workflow.Step, within path: String, _ first: Gate) -> TaskState {
        var (gate, outcomes) = (first, [TaskState]())
        for part in step.parts {
            let outcome: TaskState
            switch part {
            case .tasks(let tasks): outcome = walk(tasks, step: path + step.name, gate)
            case .inline(let body, let filters):
                let skipsAll = gate == .open && !filters.isEmpty && filters.allSatisfy { isSkipped(by: $0, on: "") }
                outcome = walk(body, within: "\(path)\(step.name)/", skipsAll ? .skipping : gate)
            }
            outcomes.append(outcome)
            gate = Self.gate(after: outcome, gate)
        }
        return Self.outcome(of: outcomes, first)
    }

    private mutating func walk(_ tasks: [Workflow.Task], step: String, _ gate: Gate) -> TaskState {
        let first = lines.count
        for task in tasks {
            for (name, results) in participants[task.host] ?? [] {
                var line = Line(task: task.id, step: step, activity: task.title, instance: name, state: .pending)
                if let result = results[task.id] {
                    (line.state, line.reason) = (result.state, result.reason)
                } else if gate == .closed {
                    line.state = .notRun
                } else if gate == .skipping || (gate == .open && isSkipped(by: task.filter, on: name)) {
                    line.state = .skipped
                } else {
                    line.isDue = gate == .open
                }
                skips[task.id, default: [:]][name] = line.state == .skipped
                lines.append(line)
            }
        }
        return Self.outcome(of: lines[first...].map(\.state), gate)
    }

    /// A filter on another host skips a task only if it skips all its instances.
    private func isSkipped(by filter: String?, on instance: String) -> Bool {
        guard let answers = filter.flatMap({ skips[$0] }) else { return false }
        return answers[instance] ?? !answers.values.contains(false)
    }

    private static func gate(after outcome: TaskState, _ gate: Gate) -> Gate {
        gate != .open || outcome == .succeeded ? gate : outcome == .pending ? .waiting : .closed
    }

    private static func outcome(of parts: [TaskState], _ gate: Gate) -> TaskState {
        if gate == .closed { return .notRun }
        if gate == .waiting || parts.contains(.pending) || parts.contains(.running) { return .pending }
        return parts.contains(.failed) ? .failed : .succeeded
    }
}
