import LaunchRecords
import TOSCAModel

/// A person's wish to run a workflow once. Only a cancellation changes it.
public struct WorkflowOrder: Record {
    /// A runner that was ready when the run began. No other performs its tasks.
    public struct Participant: Record {
        public var instance: InstanceID
        /// ``HostRecord/id``.
        public var id: String
        public var attempt: String?

        public init(_ record: HostRecord) { (instance, id, attempt) = (record.instance, record.id, record.attempt) }
    }

    /// Never used again, unlike the number after a restore.
    public var id: String
    public var number: Int
    public var launch: Int64
    public var workflow: String
    public var body: Workflow.Body
    public var participants: [Participant] = []
    public var inputs: [String: Term] = [:]
    /// The texts among the inputs that the log of a playbook must not show.
    public var secrets: [String] = []
    public var by: String?
    public var verified: Bool?
    public var time: Timestamp
    public var isCancelled = false

    public init(id: String, number: Int, launch: Int64, workflow: String, body: Workflow.Body, time: Timestamp) {
        (self.id, self.number, self.launch) = (id, number, launch)
        (self.workflow, self.body, self.time) = (workflow, body, time)
    }

    /// Returns the script with the inputs of this run.
    func supplying(_ script: Script) -> Script {
        var script = script
        for (name, value) in inputs {
            let key = Unknown.input(name).description
            for input in script.inputs.keys { script.inputs[input]?.sources[key]?.initial = value }
        }
        if script.playbook != nil {
            let own = script.inputs[Script.Playbook.secretsInput]?.term.parts ?? []
            script.inputs[Script.Playbook.secretsInput] = Formula(.list(own + secrets.map(Term.string)))
        }
        return script
    }
}

/// The tasks that one runner has begun in a run. Only that runner writes it.
public struct WorkflowProgress: Record {
    struct Result: Record {
        var state: WorkflowSurvey.TaskState
        var reason: String?

        init(_ state: WorkflowSurvey.TaskState, _ reason: String?) {
            self.state = state
            self.reason = reason.map { String($0.unicodeScalars.prefix(400)) }
        }
    }

    /// ``WorkflowOrder/id``.
    public var run: String
    /// ``HostRecord/id``.
    public var host: String
    /// By ``Workflow/Task/id``.
    var results: [String: Result] = [:]
    /// Why the runner will not do the rest. It ends the run on all hosts.
    var interruption: String?

    /// Fails the tasks that a runner left unfinished when it died. Nothing repeats them.
    mutating func cutOff() {
        for (id, result) in results where result.state == .running {
            results[id] = Result(.failed, "it \(HostMachine.cutOff)")
        }
    }
}
