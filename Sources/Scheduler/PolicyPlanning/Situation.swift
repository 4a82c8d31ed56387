import LaunchModel

/// The state of one assembly, as far as policies depend on it.
public struct Situation: Sendable {
    /// An instance's newest assignment.
    public struct Placed: Sendable {
        public var node: String
        public var token: Int64
        public var assignment: Assignment
        public var report: Report?

        public init(node: String, token: Int64, assignment: Assignment, report: Report?) {
            self.node = node
            self.token = token
            self.assignment = assignment
            self.report = report
        }
    }

    public var steering: Steering
    /// The number of the last decision that the events have.
    public var lastCopied = 0
    /// The user wants the assembly to run.
    public var isRunning = true
    public var isUpdating = false
    /// Whether more than one node is alive.
    public var hasOtherNodes = true
    public var instances: [InstanceID: Placed] = [:]

    public init(steering: Steering) { self.steering = steering }
}
