import AnalyticsModel
internal import GRDB

/// Finds one page of lines in segments whose times may overlap.
///
/// It works with positions, which grow in the order of the page: ids, or negated ids if the newest line comes first.
/// The page has all hits from `first` to `last`, and `last` is drawn in when the page is full or the time is up.
struct LineSearch {
    private static let mostLines = 10_000
    private static let mostBytes = 2 << 20
    /// The search lets the writer in, and looks at the clock, after this many candidates.
    private static let sliceRows = 20_000
    /// More sources than this are checked line by line instead of in the index.
    private static let mostSourceTags = 256

    private struct Hit {
        var position: Int64
        var line: KeptLine
    }

    private let query: LineQuery
    private let text: SearchText
    private let deadline: ContinuousClock.Instant
    private let sign: Int64
    private let first: Int64
    private var last: Int64
    private var hits: [Hit] = []
    private var page = LinePage()

    init(_ query: LineQuery, oldestMillisecond: Int64, deadline: ContinuousClock.Instant) throws {
        guard (1...Self.mostLines).contains(query.limit) else {
            throw QueryError("limit", "give a number from 1 to \(Self.mostLines)")
        }
        self.query = query
        self.deadline = deadline
        text = try SearchText(query.text ?? "")
        let time = try query.scope.milliseconds()
        let lowest = max(time.lowerBound, oldestMillisecond) * 1_000_000
        let highest = time.upperBound * 1_000_000 + 999_999
        let cursor = query.cursor.map { min(max(0, $0), highest + 1) }
        if query.order == .oldest {
            (sign, first, last) = (1, max(lowest, (cursor ?? 0) + 1), highest)
        } else {
            (sign, first, last) = (-1, cursor.map { 1 - $0 } ?? -highest, -lowest)
        }
    }

    mutating func run(over segments: [Segment]) throws -> LinePage {
        var spans: [(segment: Segment, start: Int64)] = []
        for segment in segments {
            guard let keys = segment.keys else { continue }
            let (one, other) = (keys.lowerBound * sign, keys.upperBound * sign)
            if max(one, other) >= first { spans.append((segment, min(one, other))) }
        }
        for (index, span) in spans.sorted(by: { $0.start < $1.start }).enumerated() where span.start <= last {
            if index > 0, span.start > first, deadline < .now {
                endPage(at: span.start - 1, timedOut: true)
            } else {
                try search(span.segment)
            }
        }
        page.items = hits.map(\.line)
        return page
    }

    private mutating func search(_ segment: Segment) throws {
        let (sources, total) = try segment.use {
            (try $0.sourceIDs(in: query.scope), try $0.number("SELECT max(id) FROM sources") ?? 0)
        }
        guard !sources.isEmpty else { return }
        var conditions = text.phrases
        func requireAny(_ tags: [String]) { conditions.append("(\(tags.joined(separator: " OR ")))") }
        if sources.count < total, sources.count <= Self.mostSourceTags { requireAny(sources.map(Tag.source)) }
        if let level = query.level { requireAny((level.rank...Level.fatal.rank).map(Tag.level)) }
        let match = conditions.joined(separator: " AND ")
        var start = first
        while start <= last {
            let slice = try segment.use { try scan(from: start, match: match, sources: Set(sources), $0) }
            add(slice.hits)
            guard let reached = slice.reached else { return }
            if reached < last, deadline < .now { endPage(at: reached, timedOut: true) }
            start = reached + 1
        }
    }

    /// Reads a slice of a segment's candidates. `reached` is nil if it has read them all.
    private func scan(from start: Int64, match: String, sources: Set<Int64>, _ db: Database) throws -> (
        hits: [Hit], reached: Int64?
    ) {
        // Both forms read in the order of ids, so SQLite sorts nothing and a common word is as quick as a rare one.
        let (tables, id) =
            match.isEmpty
            ? ("lines WHERE", "id")
            : ("words CROSS JOIN lines ON id = words.rowid WHERE words MATCH ? AND", "words.rowid")
        let statement = try db.cachedStatement(
            sql: """
                SELECT id, source, stream, level, lines.text FROM \(tables) \(id) BETWEEN ? AND ?
                ORDER BY \(id) \(sign > 0 ? "ASC" : "DESC")
                """)
        let range: StatementArguments = sign > 0 ? [start, last] : [-last, -start]
        let rows = try Row.fetchCursor(statement, arguments: match.isEmpty ? range : [match] + range)
        var known: [Int64: Source] = [:]
        var found: [Hit] = []
        var (count, bytes) = (0, 0)
        while let row = try rows.next() {
            let (id, sourceID) = (try row.decode(Int64.self, atIndex: 0), try row.decode(Int64.self, atIndex: 1))
            if sources.contains(sourceID), case let words = try row.decode(String.self, atIndex: 4), text.accepts(words)
            {
                let source = try known[sourceID] ?? db.source(sourceID)
                known[sourceID] = source
                let (stream, rank) = (try row.decode(UInt8.self, atIndex: 2), try row.decode(Int.self, atIndex: 3))
                let line = KeptLine(
                    id: id, source: source, stream: .stored.dropFirst(Int(stream)).first ?? .agent,
                    level: Level.allCases.first { $0.rank == rank }, text: words)
                found.append(Hit(position: id * sign, line: line))
                bytes += words.utf8.count
            }
            count += 1
            if found.count > query.limit || bytes > Self.mostBytes || count == Self.sliceRows {
                return (found, id * sign)
            }
        }
        return (found, nil)
    }

    /// Merges hits into the page, and ends it before the first one that does not fit.
    private mutating func add(_ found: [Hit]) {
        hits = (hits + found).sorted { $0.position < $1.position }
        var bytes = 0
        for (index, hit) in hits.enumerated() {
            if index == query.limit || bytes > Self.mostBytes {
                return endPage(at: hits[index - 1].position, timedOut: false)
            }
            bytes += hit.line.text.utf8.count
        }
    }

    private mutating func endPage(at position: Int64, timedOut: Bool) {
        last = position
        hits.removeAll { $0.position > position }
        page.next = String(position * sign)
        page.timedOut = timedOut ? true : nil
    }
}
