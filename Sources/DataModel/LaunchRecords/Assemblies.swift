/// The state that the user wants an assembly to have.
public struct Wanted: Record {
    public enum State: String, Codable, Sendable, CaseIterable { case running, stopped, destroyed }
    public var state: State
    /// Increases with each `start`, which retries failed instances.
    public var generation: Int
    /// Components whose completed instances are to run once more, with the generation that asked for it.
    public var again: [String: Int]?
    /// With `destroyed`: a person wants the assembly's volumes and its keys under `/app/` deleted too.
    public var deletesVolumes: Bool?
    /// Orders to move instances, by the instance's name.
    public var moves: [String: MoveOrder]?

    public init(_ state: State, generation: Int = 1, again: [String: Int]? = nil) {
        self.state = state
        self.generation = generation
        self.again = again
    }
}

/// The state of an assembly.
public enum AssemblyState: String, Codable, Sendable, CaseIterable {
    /// Accepted, not placed yet.
    case initializing
    /// Every instance has its node.
    case initialized
    /// Every instance has been started.
    case bootstrapped
    /// Every instance runs.
    case running
    /// On its way to ``stopped``.
    case stopping
    /// No instance runs, but each keeps its node.
    case stopped
    case destroying
    /// No instance is left. The assembly's keys are deleted next.
    case destroyed
    /// It could not be placed, or its specification is invalid.
    case preerror
    /// It was placed, but not every instance runs, and waiting will not solve that.
    case posterror

    /// The state in plain words, to follow an assembly's name or "it". People are not shown the raw value in a sentence.
    package var phrase: String {
        switch self {
        case .initializing: "is being placed"
        case .initialized, .bootstrapped: "is starting"
        case .running, .stopping, .stopped, .destroyed: "is \(rawValue)"
        case .destroying: "is being destroyed"
        case .preerror: "cannot be placed"
        case .posterror: "is failing"
        }
    }
}

/// An assembly's state, written by the engine.
public struct AssemblyRecord: Record {
    public var state: AssemblyState
    /// In an error state, says why and what to do.
    public var reason: String?
    /// The cause of ``reason``. Read it through ``Cause/of(_:stored:)``, as the other causes of this record.
    public var cause: Cause?
    /// When the state began.
    public var since: Timestamp
    /// The store's revision that created the specification. It distinguishes launches of the same name.
    public var launch: Int64
    /// The ``Wanted/generation`` that it is about.
    public var generation: Int
    /// Sequence numbers of the oldest event kept and of the next to come.
    public var firstEvent: Int
    public var nextEvent: Int
    /// Nodes that had instances of this launch, and may keep their directories; nil for none.
    public var formerNodes: [String]?
    /// The assembly's revision that the record is about; nil for 1.
    public var revision: Int?
    /// The last revision at which every instance ran. A failed or cancelled update goes back to it.
    public var settledRevision: Int?
    /// Says how far an update has come and what it waits for; nil if none is under way.
    public var rollout: String?
    /// The cause of ``rollout``.
    public var rolloutCause: Cause?
    /// The update has failed and cannot go back, or is held up by an error, so policies no longer wait for it.
    public var isRolloutStuck: Bool?
    /// Why instances are not placed, started or moved as wanted, by the instance's name; at most a few dozen.
    public var hindrances: [String: String]?
    /// The causes of ``hindrances``.
    public var blockers: [String: Cause]?
    /// The sequence number of the last ``Steering/Decision`` that was copied to the events.
    public var lastDecision: Int?
    /// The records of the scheduled jobs, by component.
    public var schedules: [String: ScheduleRecord]?
    public var notes: Notes?

    public init(
        state: AssemblyState, reason: String? = nil, since: Timestamp, launch: Int64, generation: Int,
        firstEvent: Int = 1, nextEvent: Int = 1, formerNodes: [String]? = nil
    ) {
        self.state = state
        self.reason = reason
        self.since = since
        self.launch = launch
        self.generation = generation
        self.firstEvent = firstEvent
        self.nextEvent = nextEvent
        self.formerNodes = formerNodes
    }
}

/// Something that happened to an assembly.
public struct AssemblyEvent: Record {
    public var time: Timestamp
    /// The state that it entered, or was in.
    public var state: AssemblyState
    /// A sentence that describes the event.
    public var text: String
    /// The instance and node it is about, if it is about one.
    public var instance: InstanceID?
    public var node: String?
    /// The event as a value; nil if release 0.1 or 0.2 wrote it. See ``typed``.
    public var cause: Cause?
    /// The person who asked for it: `user@host`, or the email of a login.
    public var by: String?
    /// A gateway has checked the login of ``by``.
    public var verified: Bool?

    /// Makes an event, with the sentence for its cause.
    public init(
        time: Timestamp, state: AssemblyState, _ cause: Cause, instance: InstanceID? = nil, node: String? = nil,
        by: String? = nil, verified: Bool? = nil
    ) {
        self.init(time: time, state: state, text: cause.sentence, instance: instance, node: node)
        self.cause = cause
        guard let person = by?.shortened else { return }
        self.by = person
        self.verified = verified == true
        text += " (asked by \(person)\(verified == true ? "" : ", unverified"))"
    }

    /// The event with a cause whose ``Cause/fact`` is right, whichever release wrote it.
    public var typed: AssemblyEvent {
        guard let cause else { return ReleasedSentences.read(self) }
        var event = self
        if cause.chain.contains(where: { $0.kind == .other && $0.text == nil }) { event.cause?.text = text }
        return event
    }

    public init(time: Timestamp, state: AssemblyState, text: String, instance: InstanceID? = nil, node: String? = nil) {
        self.time = time
        self.state = state
        self.text = text
        self.instance = instance
        self.node = node
    }
}

/// The status that the leading engine publishes.
public struct EngineStatus: Record {
    /// The engine's name.
    public var leader: String
    /// Since when it leads.
    public var since: Timestamp
    /// Suspends all moves while too many nodes seem dead.
    public struct Brake: Record {
        public var since: Timestamp
        public var reason: String
        public var nodes: [String]
        /// The cause of ``reason``.
        public var cause: Cause?

        public init(since: Timestamp, reason: String, nodes: [String]) {
            self.since = since
            self.reason = reason
            self.nodes = nodes
        }
    }
    public var brake: Brake?
    /// The names of the ``Feature``s that the engine knows; nil for the first release.
    public var features: [String]?

    public init(leader: String, since: Timestamp, brake: Brake? = nil) {
        self.leader = leader
        self.since = since
        self.brake = brake
        features = [Feature.revisions.rawValue] + Capability.names(of: .engine)
    }
}
