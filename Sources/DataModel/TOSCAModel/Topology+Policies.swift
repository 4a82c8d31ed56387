extension Topology {
    /// A group of nodes.
    public struct Group: Sendable {
        public var name: String
        public var position: SourcePosition
        public var type = Ancestry()
        public var members: [String] = []
        public var properties: [String: Term] = [:]
        /// The operations that have an implementation, which versions before 1.3 allow.
        public var operations: [Operation] = []

        public init(name: String, at position: SourcePosition) { (self.name, self.position) = (name, position) }
    }

    /// A policy. The normative types declare no properties, so a policy of such a type may have any.
    public struct Policy: Sendable {
        public var name: String
        public var position: SourcePosition
        public var type = Ancestry()
        /// Names of nodes; a group is replaced by its members.
        public var targets: [String] = []
        public var properties: [String: Term] = [:]
        /// The type's triggers and the policy's own.
        public var triggers: [Trigger] = []

        public init(name: String, at position: SourcePosition) { (self.name, self.position) = (name, position) }
    }

    /// A trigger of a policy.
    public struct Trigger: Sendable {
        public var name: String
        public var position: SourcePosition
        public var event = ""
        /// Two timestamps, as written.
        public var schedule: (start: String, end: String)?
        /// `target_filter`; `node` names a node or a type.
        public var target: (node: String, requirement: String?, capability: String?)?
        public var condition: Condition?
        public var periodSeconds: Double?
        public var evaluations: Int?
        public var method: String?
        public var actions: [Activity] = []

        public init(name: String, at position: SourcePosition) { (self.name, self.position) = (name, position) }
    }

    /// One thing that a trigger or a step does.
    public enum Activity: Hashable, Sendable {
        case delegate(workflow: String, inputs: [String: Term])
        case setState(String)
        /// `interface` is empty for a trigger's action in the form of versions before 1.3.
        case callOperation(interface: String, operation: String, inputs: [String: Term])
        case inline(workflow: String, inputs: [String: Term])
    }

    /// An imperative workflow.
    public struct Workflow: Sendable {
        public var name: String
        public var position: SourcePosition
        public var description: String?
        /// The steps read them as ``Unknown/input(_:)``, also if they have a default.
        public var inputs: [WorkflowInput] = []
        public var preconditions: [(target: String, relationship: String?, condition: Condition)] = []
        public var hasOutputs = false
        public var steps: [Step] = []
        /// A file in a foreign workflow language, in place of steps.
        public var implementation: Artifact?

        public init(name: String, at position: SourcePosition) { (self.name, self.position) = (name, position) }
    }

    /// An input of a workflow.
    public struct WorkflowInput: Sendable {
        /// Its `value` is the default.
        public var declared: Input
        /// A data type with properties counts as a map; nil if there is no type.
        public var primitive: Primitive?
        public var constraints: [Constraint]

        public init(_ declared: Input, primitive: Primitive?, constraints: [Constraint]) {
            (self.declared, self.primitive, self.constraints) = (declared, primitive, constraints)
        }
    }

    /// A step of a workflow. Steps never follow each other in a circle.
    public struct Step: Sendable {
        public var name: String
        public var position: SourcePosition
        /// A node or a group.
        public var target = ""
        /// The name of a requirement of the target.
        public var targetRelationship: String?
        public var host: String?
        public var filter: Condition?
        public var activities: [Activity] = []
        public var onSuccess: [String] = []
        public var onFailure: [String] = []

        public init(name: String, at position: SourcePosition) { (self.name, self.position) = (name, position) }
    }
}
