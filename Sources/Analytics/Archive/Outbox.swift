import AnalyticsModel
import AtomicFiles
import Foundation
internal import GRDB
import Logging
import Synchronization

/// Numbers the rows of one series in the order of their arrival, and keeps the number up to which they are exported.
///
/// A line's id cannot serve as the cursor: it is a time, and a node that was away brings old ones. So each segment gets a
/// table `outbox`, which is written in the same transaction as its rows. Positions go on from one segment to the next,
/// so a hole after the cursor is the exact count of rows that were deleted before they were sent.
final class Outbox: Sendable {
    private let kind: Retention.Kind
    private let file: String
    /// No position up to `used` is given again, even if no segment holds it.
    private let positions: Mutex<(sent: Int64, used: Int64)>

    /// Without a readable cursor, the export starts at the oldest row that was ever queued and is still there.
    init(_ kind: Retention.Kind, in directory: String, segments: [Segment], logger: Logger) {
        self.kind = kind
        file = "\(directory)/\(kind.rawValue).sent"
        let text = try? String(contentsOfFile: file, encoding: .utf8).trimmingCharacters(in: .whitespacesAndNewlines)
        let saved = text.flatMap { Int64($0) }.flatMap { (0..<1 << 62).contains($0) ? $0 : nil }
        let first = segments.compactMap(\.queued).first?.lowerBound
        let sent = saved ?? (first ?? 1) - 1
        // A power failure can lose rows that were already sent, and they are then collected again. `used` starts at the
        // cursor, so that they get positions after it and are exported.
        positions = Mutex((sent, sent))
        guard saved == nil else { return }
        if first != nil { logger.warning("the export has no cursor, and starts over", metadata: ["path": "\(file)"]) }
        // A full disk must not prevent the start. The next request writes the cursor again.
        try? markSent(through: sent)
    }

    var sent: Int64 { positions.withLock { $0.sent } }
    var used: Int64 { positions.withLock { $0.used } }

    /// Remembers the positions of a segment that is about to be deleted.
    func retire(_ segment: Segment) {
        let last = segment.queued?.upperBound ?? 0
        positions.withLock { $0.used = max($0.used, last) }
    }

    /// Returns the highest position so far.
    func last(in segments: [Segment]) -> Int64 {
        max(segments.compactMap(\.queued).last?.upperBound ?? 0, used)
    }

    /// Queues rows in the newest segment's transaction. A key is a line's id, or a mean's source, token and end.
    func add(_ keys: [StatementArguments], after segments: [Segment], _ db: Database) throws {
        guard !keys.isEmpty else { return }
        let (columns, marks) = kind == .lines ? ("id", "?") : ("source, token, until", "?, ?, ?")
        try db.run("CREATE TABLE IF NOT EXISTS outbox (position INTEGER PRIMARY KEY, \(columns))", [])
        var position = max(try db.number("SELECT max(position) FROM outbox") ?? 0, last(in: segments))
        let insert = try db.cachedStatement(sql: "INSERT INTO outbox VALUES (?, \(marks))")
        for key in keys {
            position += 1
            try insert.execute(arguments: [position] + key)
        }
    }

    /// Moves the cursor, in memory also if the file cannot be written.
    func markSent(through position: Int64) throws {
        positions.withLock { $0.sent = position }
        try AtomicFile.replace(file, with: Array("\(position)\n".utf8), isDurable: true)
    }
}
