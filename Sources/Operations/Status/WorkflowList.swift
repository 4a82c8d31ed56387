import LaunchModel
import SecretRedaction
import TOSCALifecycle
import TOSCAModel

/// The workflows of an assembly's TOSCA template.
public struct WorkflowList: Codable, Sendable {
    public struct Entry: Codable, Sendable {
        public var name: String
        public var description: String?
        public var parameters: [WorkflowParameter]
        /// Why it cannot run here.
        public var refusal: String?

        init(_ name: String, _ workflow: Workflow) {
            (self.name, description, refusal) = (name, workflow.description, workflow.refusal)
            parameters = workflow.inputs.map(WorkflowParameter.init)
        }
    }

    /// The assembly.
    public var name: String
    public var workflows: [Entry]
    /// The last run of any of them.
    public var run: WorkflowRun?
}

/// An input that a workflow declares.
public struct WorkflowParameter: Codable, Sendable {
    public var name: String
    public var type: String?
    public var description: String?
    public var required: Bool
    public var secret: Bool
    /// nil for a secret.
    public var `default`: String?

    init(_ input: Workflow.Input) {
        (name, type, description, required) = (input.name, input.type, input.description, input.isRequired)
        secret = SecretInputs.holdsSecret(input.name, value: input.value?.text, declared: input.isSecret)
        self.default = secret ? nil : input.value?.text
    }
}

/// One run of a workflow. It shows none of its inputs.
public struct WorkflowRun: Codable, Sendable {
    /// One activity or check of a step, on one instance.
    public struct Activity: Codable, Hashable, Sendable {
        public var step: String
        public var activity: String
        /// `COMPONENT.INDEX`.
        public var instance: String
        public var state: WorkflowSurvey.TaskState
        public var reason: String?
    }

    public var id: String
    /// Counts the runs of the assembly from 1.
    public var number: Int
    public var workflow: String
    public var by: String?
    public var verified: Bool?
    public var time: Timestamp
    public var state: WorkflowSurvey.State
    /// Why it has not succeeded, or what holds it up.
    public var reason: String?
    /// In an order in which they may run.
    public var activities: [Activity]

    init(_ order: WorkflowOrder, _ progress: [WorkflowProgress], among hosts: [HostRecord], isStopped: Bool) {
        var survey = WorkflowSurvey(order, progress: progress)
        if survey.state == .running, isStopped { survey.end(.interrupted, "the assembly was stopped") }
        let filter = SecretFilter(Set(order.secrets))
        (id, number, workflow, time) = (order.id, order.number, order.workflow, order.time)
        (by, verified, state) = (order.by, order.verified, survey.state)
        reason = survey.reason.map(filter.hide)
        activities = survey.lines.map {
            Activity(
                step: $0.step, activity: $0.activity, instance: $0.instance, state: $0.state,
                reason: $0.reason.map(filter.hide))
        }
        guard state == .running else { return }
        let ready = Set(hosts.filter(\.isReady).map(\.id))
        let busy = Set(survey.lines.filter { $0.isDue || $0.state == .running }.map(\.instance))
        let absent = order.participants.first {
            !ready.contains($0.id) && busy.contains("\($0.instance.component).\($0.instance.index)")
        }
        reason = absent.map {
            "it waits for \($0.instance), which is not running; see megam why \($0.instance.assembly)"
        }
    }
}
