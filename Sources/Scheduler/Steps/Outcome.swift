import LaunchModel

/// An assembly's next state, with the events that announce it.
struct Outcome {
    struct Event {
        var state: AssemblyState
        var cause: Cause
        var instance: InstanceID?
        var node: String?
    }

    var state: AssemblyState
    var reason: Cause?
    var events: [Event] = []
    /// Whether the state is entered even if not all edits fit into the step.
    var isStateFirst = false
    var blockers: [InstanceID: Cause] = [:]
    /// The work that a node does for an instance's next run, beside its present one.
    var preparations: [InstanceID: Cause] = [:]
    /// The instances that are unready beyond their time.
    var overdue: Set<InstanceID> = []
    /// A run of the launch that is up, and has not become ready in its time.
    var lateStart: Cause?
    var waitsForRoom = false

    /// How far the update has come, if one is under way.
    var rollout: Cause?
    /// The revision that has settled, and the event that says so.
    var settles: Int?
    var conclusion: Cause?
    /// The update is advancing, or a deadline is running that will decide it.
    var isTimed = false
    /// Why the update has failed and cannot be rolled back.
    var failure: Cause?
    /// The revision to read for the rollback.
    var read: RevisionRead?

    init(_ state: AssemblyState, reason: Cause? = nil) {
        self.state = state
        self.reason = reason
    }

    /// The reason of an error state.
    var error: Cause? { state == .preerror || state == .posterror ? reason : nil }

    /// The error that an update waits behind, with no deadline to end the wait.
    var obstacle: Cause? { isTimed ? nil : error }

    /// Policies must not wait for such an update, since it may be waiting for them to heal an instance.
    var isRolloutStuck: Bool { failure != nil || (rollout != nil && obstacle != nil) }

    mutating func emit(_ state: AssemblyState, _ cause: Cause, _ instance: InstanceID? = nil, _ node: String? = nil) {
        events.append(Event(state: state, cause: cause, instance: instance, node: node))
    }
}
