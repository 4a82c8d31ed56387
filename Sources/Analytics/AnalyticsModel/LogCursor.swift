import LaunchRecords

/// An agent's cursor: a position in the log of an instance's runs.
public struct LogCursor: Record, LosslessStringConvertible {
    public var token: Int64
    public var attempt: Int64
    public var offset: Int64
    /// Whether the run has ended and all its lines lie before this place.
    public var isOver: Bool

    /// Reads `TOKEN.ATTEMPT.OFFSET.OVER`; nil for any other text.
    public init?(_ text: String) {
        let numbers = text.split(separator: ".").map { Int64($0) ?? -1 }
        guard numbers.count == 4, numbers.allSatisfy({ (0..<1 << 62).contains($0) }) else { return nil }
        (token, attempt, offset, isOver) = (numbers[0], numbers[1], numbers[2], numbers[3] == 1)
    }

    public var description: String { "\(token).\(attempt).\(offset).\(isOver ? 1 : 0)" }

    /// Describes the lines that are missing between the cursor and the given attempt; nil if none are. The agent itself
    /// reports lines that are missing within a run.
    public static func gap(after place: LogCursor?, token: Int64, attempt: Int64) -> String? {
        var first: Int64 = 1
        if let place, place.token == token { first = place.attempt + (place.isOver ? 1 : 0) }
        guard first < attempt else { return nil }
        let attempts = first + 1 == attempt ? "attempt \(first)" : "attempts \(first) to \(attempt - 1)"
        return "gap: the node deleted lines of \(attempts) before they were collected"
    }
}

/// Says how far an instance's log on one node is stored. It is committed together with the lines.
public struct Bookmark: Record {
    public var source: Source
    public var cursor: LogCursor
    /// Names the agent's data directory; empty for an agent of the first release.
    public var origin: String
    /// Whether the node has deleted the log.
    public var isGone = false

    public init(source: Source, cursor: LogCursor, origin: String) {
        self.source = source
        self.cursor = cursor
        self.origin = origin
    }
}
