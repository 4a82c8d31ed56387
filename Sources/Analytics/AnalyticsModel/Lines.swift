import LaunchRecords

/// Asks for a page of kept lines.
public struct LineQuery: Record {
    /// Says which lines come first.
    public enum Order: String, Codable, Sendable, CaseIterable { case newest, oldest }

    public var scope = Scope()
    /// See ``SearchText``.
    public var text: String?
    /// Only lines of this level or a worse one.
    public var level: Level?
    public var order = Order.newest
    public var limit = 100
    /// The `next` of the page before.
    public var cursor: Int64?
    /// Asks instead for the line of this id, with `limit` lines of its instance on each side, oldest first.
    public var around: Int64?

    public init() {}

    /// Puts the oldest line first, and sets an end, without which the pages of a busy log would go on for ever.
    public mutating func askForWholeLog(now: Timestamp = .now) {
        order = .oldest
        // A node's clock may be a little ahead.
        scope.until = scope.until ?? max(scope.since ?? 0, now.milliseconds + 5_000)
    }
}

/// A line that the analytics has kept.
public struct KeptLine: Record {
    /// `agent` marks the platform's own remarks: the end of a run, or a gap.
    public enum Stream: String, Codable, Sendable, CaseIterable { case stdout, stderr, agent }

    /// A number, as text because it is too large for JavaScript.
    public var id: String
    public var time: Timestamp
    public var instance: String
    public var node: String
    public var launch: Int64?
    public var organisation: String?
    public var stream: Stream
    public var level: Level?
    public var text: String

    /// - Parameter id: the line's time in nanoseconds, made unique.
    public init(id: Int64, source: Source, stream: Stream, level: Level?, text: String) {
        self.id = String(id)
        time = Timestamp(milliseconds: id / 1_000_000)
        instance = source.instance?.description ?? ""
        (node, launch, organisation) = (source.node, source.launch, source.organisation)
        self.stream = stream
        self.level = level
        self.text = text
    }

    /// The line as a download has it.
    public var plain: String { "\(time) \(instance) \(stream == .agent ? "-- " : "")\(text)" }
}

/// The answer to a ``LineQuery``.
public struct LinePage: Record {
    public var analytics: AnalyticsState
    public var items: [KeptLine] = []
    /// Set if more lines may follow.
    public var next: String?
    /// Set if the page is short because the search has used up its time.
    public var timedOut: Bool?

    public init(_ analytics: AnalyticsState = .ok) { self.analytics = analytics }
}

/// A part of a download.
public struct TextPage: Record {
    public var text: String
    public var next: String?

    public init(_ page: LinePage) {
        text = page.items.map { $0.plain + "\n" }.joined()
        next = page.next
    }
}

/// A line on its way to the archive.
public struct NewLine: Sendable {
    public let nanoseconds: Int64
    public let stream: KeptLine.Stream
    public let text: String
    /// The text as it is indexed.
    public let folded: String
    public let level: Level?
    /// Whether the line stands for lines that were lost.
    public private(set) var isGap = false

    /// Recognises the line's level, unless it is given.
    public init(nanoseconds: Int64, stream: KeptLine.Stream, text: String, level: Level? = nil) {
        self.nanoseconds = nanoseconds
        self.stream = stream
        var text = text
        // A text ends at a NUL on its way into SQLite.
        if text.withUTF8({ $0.contains(0) }) {
            text = String(decoding: text.utf8.map { $0 == 0 ? 0xFF : $0 }, as: UTF8.self)
        }
        self.text = text
        let forms = LineText(text)
        folded = forms.folded
        self.level = level ?? LevelFinder.level(of: forms.plain)
    }

    /// Makes the line that stands for lost ones.
    public static func gap(_ text: String, at nanoseconds: Int64) -> NewLine {
        var line = NewLine(nanoseconds: nanoseconds, stream: .agent, text: text, level: .warn)
        line.isGap = true
        return line
    }
}
