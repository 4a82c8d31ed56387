import LaunchModel
import Operations
import REST

/// The request to start an assembly.
public struct StartOrder: Codable, Sendable {
    /// The components whose completed instances run once more.
    public var again: [String]?

    public init(again: [String]? = nil) { self.again = again }
}

/// The request to restart an assembly.
public struct RestartOrder: Codable, Sendable {
    /// The components; none for all that are no jobs.
    public var components: [String]?

    public init(components: [String]? = nil) { self.components = components }
}

/// The request to roll an assembly back.
public struct RollbackOrder: Codable, Sendable {
    /// The revision; nil for the last one that ran.
    public var to: Int?

    public init(to: Int? = nil) { self.to = to }
}

/// The request to set the counts of components.
public struct ScaleOrder: Codable, Sendable, Exemplified {
    public static let examples = [#"{"counts": {"web": 2}}"#]

    public var counts: [String: Int]

    public init(counts: [String: Int]) { self.counts = counts }
}

/// The request to move an instance.
public struct InstanceMove: Codable, Sendable {
    /// The node; nil lets the engine choose.
    public var to: String?
    public var withoutData: Bool?
    /// The volumes are copied to the new node.
    public var withData: Bool?

    public init(to: String? = nil, withoutData: Bool? = nil) {
        self.to = to
        self.withoutData = withoutData
    }
}

/// The request to read or follow a log.
public struct LogOrder: Codable, Sendable, Exemplified {
    public static let examples = [#"{"subject": "shop.web", "tail": 10}"#]

    public var subject: String
    public var tail: Int64?
    /// Earlier lines are left out.
    public var since: Timestamp?
    public var follow: Bool?
    /// The position at which a broken stream is taken up again.
    public var after: LogProgress?

    public init(subject: String, tail: Int64? = nil, follow: Bool? = nil, after: LogProgress? = nil) {
        self.subject = subject
        self.tail = tail
        self.follow = follow
        self.after = after
    }
}

/// The feedback of instances and nodes.
public struct TopLines: Codable, Sendable {
    public var items: [Recording.Line]
    /// A sentence for each agent that could not be asked.
    public var gaps: [String]

    public init(items: [Recording.Line], gaps: [String]) {
        self.items = items
        self.gaps = gaps
    }
}
