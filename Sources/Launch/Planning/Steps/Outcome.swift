import LaunchModel

/// An assembly's next state, with the events that announce it.
struct Outcome {
    struct Telling {
        var state: AssemblyState
        var text: String
        var instance: InstanceID?
        var node: String?
    }

    var state: AssemblyState
    var reason: String?
    var tellings: [Telling] = []
    /// Whether the state is entered even if not all edits fit into the step.
    var isStateFirst = false
    var hindrances: [InstanceID: String] = [:]
    var waitsForRoom = false

    /// How far the update has come, if one is under way.
    var rollout: String?
    /// The revision that has settled, and the event that says so.
    var settles: Int?
    var conclusion: String?
    /// The update is advancing, or a deadline is running that will decide it.
    var isTimed = false
    /// Why the update has failed without a way back.
    var failure: String?
    /// The revision to read for the way back.
    var read: RevisionRead?

    init(_ state: AssemblyState, reason: String? = nil) {
        self.state = state
        self.reason = reason
    }

    /// The reason of an error state.
    var error: String? { state == .preerror || state == .posterror ? reason : nil }

    /// The error that an update waits behind, with no deadline to end the wait.
    var obstacle: String? { isTimed ? nil : error }

    /// Policies must not wait for such an update, since it may be waiting for them to heal an instance.
    var isRolloutStuck: Bool { failure != nil || (rollout != nil && obstacle != nil) }

    mutating func tell(_ state: AssemblyState, _ text: String, _ instance: InstanceID? = nil, _ node: String? = nil) {
        tellings.append(Telling(state: state, text: text, instance: instance, node: node))
    }
}
