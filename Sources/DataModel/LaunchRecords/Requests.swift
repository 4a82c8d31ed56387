/// Something that a person has asked of the engine. It is written in the transaction that changes what is wanted, and
/// the revision that created its key gives its place in the queue.
public struct Request: Record {
    public enum Action: String, Codable, Sendable, CaseIterable {
        case launch, start, stop, destroy, update, scale, policy, rollback, cancel, move, drain
    }

    public enum State: String, Codable, Sendable, CaseIterable {
        case queued, working, done
        /// The engine has given up; the reason says why.
        case failed
        /// A later request wants something else.
        case superseded

        public var isFinal: Bool { self != .queued && self != .working }
    }

    public var action: Action
    /// The assembly's name, or the node's for a drain.
    public var subject: String
    public var time: Timestamp
    /// `user@host`, or the email of a login.
    public var by: String?
    /// A gateway has checked the login of ``by``.
    public var verified: Bool?
    /// The assembly's ``Ownership``, which the request outlasts.
    public var organisation: String?
    /// The assembly's revision that the request wrote.
    public var revision: Int?
    /// The ``Wanted/generation`` that the request wrote.
    public var generation: Int?
    /// The instance to move.
    public var instance: InstanceID?
    /// The ``VolumeSeed/id`` of the order that the request wrote.
    public var seedID: String?

    // The engine writes the remaining fields.

    public var state = State.queued
    public var attempts = 0
    /// The election key of the engine that works on it. The claim lapses with that key's lease.
    public var claim: String?
    public var retryAt: Timestamp?
    public var endedAt: Timestamp?
    /// Why it waits, or how it ended.
    public var reason: String?
    /// The cause of ``reason``. Read it through ``Cause/of(_:stored:)``.
    public var cause: Cause?

    public init(_ action: Action, subject: String, time: Timestamp, by: String? = nil) {
        self.action = action
        self.subject = subject
        self.time = time
        self.by = by
    }
}

/// A person's order to move an instance. It means nothing once the assignment with this token is gone.
public struct MoveOrder: Record {
    /// A move with data or a restore that waits for a node. The engine gives the real order when one fits.
    package struct Deferral: Record {
        package var restores: Bool
        /// The limit of a restore's backup.
        package var upTo: Timestamp?

        package init(restores: Bool, upTo: Timestamp? = nil) {
            self.restores = restores
            self.upTo = upTo
        }
    }

    public var token: Int64
    /// The node to go to; nil for the best one.
    public var node: String?
    /// The instance may leave its volumes behind.
    public var withoutData: Bool
    /// The content of its volumes on ``node``, which may then be its own node.
    public var seed: VolumeSeed?
    /// Set if all instances that share its volumes have such an order: the store's revision before they got them.
    public var groupSince: Int64?
    package var deferral: Deferral?
    /// The node on which the instance was healthy. It returns to its data there if the order fails.
    package var returnsTo: String?

    public init(token: Int64, node: String? = nil, withoutData: Bool = false) {
        self.token = token
        self.node = node
        self.withoutData = withoutData
    }
}

/// A person's order to move instances off a node and to place no new ones there.
public struct Drain: Record {
    public var since: Timestamp
    /// `user@host`, or the email of a login.
    public var by: String?
    /// A gateway has checked the login of ``by``.
    public var verified: Bool?
    /// Instances take their volumes along, and each original is deleted when its instance runs on the copy.
    public var withData: Bool?

    public init(since: Timestamp, by: String? = nil) {
        self.since = since
        self.by = by
    }
}
