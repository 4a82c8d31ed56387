import AnalyticsModel
internal import GRDB
import LaunchModel

/// A line or a mean that waits to be exported.
public struct QueuedRow: Sendable {
    public enum Content: Sendable {
        /// The id is the line's time in nanoseconds.
        case line(id: Int64, stream: KeptLine.Stream, level: Level?, text: String)
        case mean(start: Int64, end: Int64, metrics: [String: Double])
    }

    public var position: Int64
    public var source: Source
    public var content: Content

    public var time: Timestamp {
        switch content {
        case .line(let id, _, _, _): Timestamp(milliseconds: id / 1_000_000)
        case .mean(_, let end, _): Timestamp(milliseconds: end)
        }
    }

    /// An estimate of its size in a request.
    public var bytes: Int {
        switch content {
        case .line(_, _, _, let text): 100 + text.utf8.count
        case .mean(_, _, let metrics): 100 + 100 * metrics.count
        }
    }
}

/// The next part of an export.
public enum Unsent: Sendable {
    case nothing
    /// At least one row, in the order of arrival.
    case rows([QueuedRow])
    /// The positions up to `through` need no request. `deleted` of them were lost; the others are outdated means.
    case hole(through: Int64, deleted: Int64)
}

extension AnalyticsArchive {
    /// Returns how many rows wait, and whether they have used up half of the space or the time that retention gives them.
    public func backlog(of kind: Retention.Kind) -> (count: Int64, isAtRisk: Bool) {
        guard let outbox = series(kind).outbox else { return (0, false) }
        let (sent, segments) = (outbox.sent, series(kind).segments)
        let waiting = segments.drop { ($0.queued?.upperBound ?? 0) <= sent }
        let count = outbox.last(in: segments) - sent
        guard let newestKey = waiting.first?.keys?.upperBound else { return (count, false) }
        let age = Timestamp.now.milliseconds - (kind == .lines ? newestKey / 1_000_000 : (newestKey + 1) * 60_000)
        // This kind has its share of the archive, or more if the other kind leaves space unused. Retention never deletes the
        // newest segment, so a backlog within that segment is not at risk by its size.
        let (share, other) = kind == .lines ? (retention.bytes / 4 * 3, samples) : (retention.bytes / 4, lines)
        let room = max(share, retention.bytes - other.bytes)
        let isLarge = waiting.count > 1 && waiting.reduce(0) { $0 + $1.bytes } > room / 2
        return (count, isLarge || age > retention.milliseconds / 2)
    }

    /// Returns the rows after the cursor. The first one is given even if it is larger than `bytes`.
    public func unsent(_ kind: Retention.Kind, count: Int, bytes: Int) async throws -> Unsent {
        try await read { [self] in
            guard let outbox = series(kind).outbox else { return .nothing }
            // `used` is read before the segments, so a deletion in between cannot hide rows that are still there.
            let (sent, used) = (outbox.sent, outbox.used)
            for segment in series(kind).segments {
                guard let queued = segment.queued, queued.upperBound > sent else { continue }
                let before = queued.lowerBound - 1
                if before > sent { return .hole(through: before, deleted: before - sent) }
                let rows = try segment.use {
                    try $0.queuedRows(kind, in: sent + 1...queued.upperBound, count: count, bytes: bytes)
                }
                return rows.isEmpty ? .hole(through: queued.upperBound, deleted: 0) : .rows(rows)
            }
            return used > sent ? .hole(through: used, deleted: used - sent) : .nothing
        }
    }

    /// Moves the cursor. After an error it has moved too, but a restart would send those rows again.
    public func markSent(_ kind: Retention.Kind, through position: Int64) async throws {
        try await read { [self] in try series(kind).outbox?.markSent(through: position) }
    }

    private func series(_ kind: Retention.Kind) -> SegmentSeries { kind == .lines ? lines : samples }
}

extension Database {
    private static let queuedLines = """
        SELECT position, source, id, stream, level, text FROM outbox CROSS JOIN lines USING (id)
        """

    // The join leaves out a mean that a later one of its minute has replaced.
    private static let queuedMeans = """
        SELECT position, means.source, since, means.until, names, numbers FROM outbox
        CROSS JOIN means ON minute = (outbox.until - 1) / 60000 AND means.source = outbox.source
            AND means.token = outbox.token AND means.until = outbox.until
        CROSS JOIN shapes ON id = shape
        """

    fileprivate func queuedRows(_ kind: Retention.Kind, in positions: ClosedRange<Int64>, count: Int, bytes: Int) throws
        -> [QueuedRow]
    {
        let select = kind == .lines ? Self.queuedLines : Self.queuedMeans
        let statement = try cachedStatement(sql: select + " WHERE position BETWEEN ? AND ? ORDER BY position")
        let cursor = try Row.fetchCursor(statement, arguments: [positions.lowerBound, positions.upperBound])
        var known: [Int64: Source] = [:]
        var rows: [QueuedRow] = []
        var size = 0
        while rows.count < count, let row = try cursor.next() {
            let id = try row.decode(Int64.self, atIndex: 1)
            let source = try known[id] ?? source(id)
            known[id] = source
            let content = try kind == .lines ? row.line() : row.mean()
            let queued = try QueuedRow(position: row.decode(atIndex: 0), source: source, content: content)
            size += queued.bytes
            if size > bytes, !rows.isEmpty { break }
            rows.append(queued)
        }
        return rows
    }
}

extension Row {
    fileprivate func line() throws -> QueuedRow.Content {
        let (stream, rank) = (try decode(UInt8.self, atIndex: 3), try decode(Int.self, atIndex: 4))
        return try .line(
            id: decode(atIndex: 2), stream: .stored.dropFirst(Int(stream)).first ?? .agent,
            level: Level.allCases.first { $0.rank == rank }, text: decode(atIndex: 5))
    }

    fileprivate func mean() throws -> QueuedRow.Content {
        let names = try decode(String.self, atIndex: 4).split(separator: " ").map(String.init)
        return try .mean(start: decode(atIndex: 2), end: decode(atIndex: 3), metrics: numbers(at: 5, named: names))
    }
}
