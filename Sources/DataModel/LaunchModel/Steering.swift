/// The policy manager's standing decisions about one launch of an assembly.
///
/// A decision and its effect are one write of this record. The planner then makes the cluster match it, and copies each
/// decision to the events once. So an engine that dies at any moment leaves one decision and one action, or none.
public struct Steering: Record {
    public struct Decision: Record {
        /// Counts from 1 within a launch.
        public var sequence: Int
        public var time: Timestamp
        public var policy: String
        public var text: String
        public var instance: InstanceID?
        /// The decision as a value; nil if release 0.2 wrote it.
        public var cause: Cause?

        public init(sequence: Int, time: Timestamp, policy: String, text: String, instance: InstanceID? = nil) {
            self.sequence = sequence
            self.time = time
            self.policy = policy
            self.text = text
            self.instance = instance
        }
    }

    /// An order to heal the assignment with this token. It does not apply to any other assignment.
    public struct Remedy: Record {
        public var token: Int64
        /// The assignment's ``Assignment/restart`` must reach this number.
        public var restart: Int?
        /// The instance must leave the assignment's node.
        public var replace: Bool?

        public init(token: Int64, restart: Int? = nil, replace: Bool? = nil) {
            self.token = token
            self.restart = restart
            self.replace = replace
        }
    }

    /// The part of a component's scaling that the next leader must know.
    public struct Scaling: Record {
        /// The cooldown for scaling up counts from here.
        public var raisedAt: Timestamp?
        /// The cooldown for scaling down counts from here.
        public var changedAt: Timestamp?
        /// The count to return to when no schedule holds any longer.
        public var beforeSchedule: Int?

        public init() {}
    }

    /// The steps that were taken to heal an instance.
    public struct Healing: Record {
        /// The assignment's generation and revision. A `start` or an update makes the steps void.
        public var generation: Int
        public var revision: Int?
        public var restarts = 0
        public var replacements = 0
        public var hasGivenUp: Bool?

        public init(generation: Int, revision: Int?) {
            self.generation = generation
            self.revision = revision
        }
    }

    /// The revision of the store that created the specification.
    public var launch: Int64
    /// The counts that scaling has chosen, by component.
    public var counts: [String: Int] = [:]
    /// By the instance's name.
    public var remedies: [String: Remedy] = [:]
    /// The latest decisions, among them all after ``AssemblyRecord/lastDecision``.
    public var decisions: [Decision] = []
    /// Why a policy that needs to act cannot do so, by the policy's name.
    public var hindrances: [String: String] = [:]
    /// By component.
    public var scalings: [String: Scaling]?
    /// By the instance's name.
    public var healings: [String: Healing]?
    /// The kinds of blockers that a decision has reported already, by the policy's name. The last kind is the present
    /// blocker.
    public var told: [String: [String]]?

    public init(launch: Int64) { self.launch = launch }
}

extension AssemblySpecification {
    /// Returns the specification with the counts that hold now. A component with a scaling rule has the count that
    /// scaling has chosen, and until then its own, within the rule's bounds. A scheduled job has the count 0.
    public func steered(by steering: Steering?) -> AssemblySpecification {
        var steered = self
        for index in components.indices where components[index].schedule != nil { steered.components[index].count = 0 }
        for policy in policies ?? [] {
            guard let rule = policy.scale,
                let index = components.firstIndex(where: { $0.name == policy.components.first })
            else { continue }
            let own = min(max(components[index].count, rule.minimum), rule.maximum)
            let count = steering?.counts[components[index].name] ?? own
            steered.components[index].count = min(max(0, count), Self.maximumInstances)
        }
        return steered
    }
}
