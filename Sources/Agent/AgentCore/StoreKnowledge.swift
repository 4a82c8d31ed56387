import LaunchModel

/// The desired state of an instance on this node, as far as the agent knows it from the store.
package enum DesiredInstance: Hashable, Sendable {
    /// The store was not read yet, and no file says what it wanted before.
    case unknown
    /// No assignment: nothing of the instance may run here. Its directory is kept until a person has it deleted.
    case absent
    /// The assignment's value cannot be used. Its key still has a token.
    case unreadable(token: Int64, reason: String)
    case assigned(token: Int64, Assignment)

    var token: Int64? {
        switch self {
        case .unknown, .absent: nil
        case .unreadable(let token, _), .assigned(let token, _): token
        }
    }
}

/// The agent's knowledge of an instance's keys in the store.
struct StoreKnowledge: Sendable {
    var wish = DesiredInstance.unknown
    /// Whether the desired state was read under the current registration.
    private(set) var isConfirmed = false
    /// The token of the report that the store has under the current registration.
    var reportedToken: Int64?
    /// A final report that the store had when the agent registered. That assignment must not run again.
    var finalReport: Report?
    /// The store's cluster; nil until the node has registered.
    var cluster: String?

    /// Records a desired state that was read under the current registration.
    mutating func confirm(_ wish: DesiredInstance) {
        self.wish = wish
        isConfirmed = true
    }

    mutating func registrationEnded() {
        isConfirmed = false
        reportedToken = nil
    }
}
