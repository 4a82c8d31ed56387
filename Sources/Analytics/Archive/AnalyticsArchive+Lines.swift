import AnalyticsModel
import Foundation
internal import GRDB
import LaunchModel

extension AnalyticsArchive {
    /// Lines of one source, and the place after them.
    public typealias Batch = (lines: [NewLine], bookmark: Bookmark)

    /// A line's id is its time in nanoseconds, raised until it is unique and above that of the line before. The
    /// remainder by this step comes from the segment's number, so neighbouring segments never share an id.
    private static let idStep: Int64 = 64
    /// A node whose clock is far ahead must not keep its lines on top for ever.
    private static let mostMillisecondsAhead: Int64 = 300_000

    /// Returns how far the logs of a node are stored.
    public func bookmarks(of node: String) async throws -> [Bookmark] {
        try await read { [self] in
            try lines.newest.use {
                try Data.fetchAll($0, sql: "SELECT json FROM bookmarks WHERE node = ?", arguments: [node])
            }
            .map { try Bookmark(json: Array($0)) }
        }
    }

    /// Stores lines and their bookmarks, all or none.
    public func append(_ batches: [Batch]) async throws {
        try await write { [self] in
            let segment = lines.newest
            try segment.write { db in
                let entries = try batches.flatMap { try insert($0, remainder: segment.number % Self.idStep, db) }
                let index = try db.cachedStatement(sql: "INSERT INTO words (rowid, text) VALUES (?, ?)")
                // FTS5 writes out its buffer whenever an id is lower than the one before.
                for (id, words) in entries.sorted(by: { $0.id < $1.id }) { try index.execute(arguments: [id, words]) }
                try lines.outbox?.add(entries.map { [$0.id] }, after: lines.segments, db)
            }
        }
    }

    /// Returns the entries for the index.
    private func insert(_ batch: Batch, remainder: Int64, _ db: Database) throws -> [(id: Int64, words: String)] {
        let bookmark = batch.bookmark
        let key: StatementArguments = [bookmark.source.node, bookmark.source.instance?.description]
        let source = try db.register(bookmark.source)
        let tags = (0...Level.fatal.rank).map { " " + Tag.source(source) + ($0 == 0 ? "" : " " + Tag.level($0)) }
        let insert = try db.cachedStatement(sql: "INSERT OR IGNORE INTO lines VALUES (?, ?, ?, ?, ?)")
        let oldest = oldestMillisecond * 1_000_000
        let latest = (Timestamp.now.milliseconds + Self.mostMillisecondsAhead) * 1_000_000
        var id = try db.number("SELECT position FROM bookmarks WHERE node = ? AND instance = ?", key) ?? 0
        var entries: [(Int64, String)] = []
        for line in batch.lines where max(id, line.nanoseconds) >= oldest {
            id = max(id, min(line.nanoseconds, latest)) / Self.idStep * Self.idStep + remainder
            let rank = line.level?.rank ?? 0
            repeat {
                id += Self.idStep
                try insert.execute(arguments: [
                    id, source, KeptLine.Stream.stored.firstIndex(of: line.stream), rank, line.text,
                ])
            } while db.changesCount == 0
            entries.append((id, line.folded + tags[rank]))
        }
        try db.run("REPLACE INTO bookmarks VALUES (?, ?, ?, ?, ?)", key + [id, bookmark.isGone, Data(bookmark.json)])
        return entries
    }

    /// Returns a page of lines. At the deadline it returns the lines so far, with a cursor that is further on.
    ///
    /// - Throws: `QueryError` or ``ArchiveError``.
    public func search(_ query: LineQuery, until deadline: ContinuousClock.Instant) async throws -> LinePage {
        try await read { [self] in
            guard let id = query.around else { return try page(query, deadline) }
            var side = LineQuery()
            side.scope = query.scope
            side.limit = 1
            side.cursor = id &+ 1
            guard let hit = try page(side, deadline).items.first, hit.id == String(id) else { return LinePage() }
            (side.scope.instance, side.scope.node, side.scope.launch) = (InstanceID(hit.instance), hit.node, hit.launch)
            (side.cursor, side.limit) = (id, query.limit)
            var around = LinePage()
            around.items = try page(side, deadline).items.reversed() + [hit]
            side.order = .oldest
            around.items += try page(side, deadline).items
            return around
        }
    }

    private func page(_ query: LineQuery, _ deadline: ContinuousClock.Instant) throws -> LinePage {
        var search = try LineSearch(query, oldestMillisecond: oldestMillisecond, deadline: deadline)
        return try search.run(over: lines.segments)
    }
}

/// Words that put a line's source and level into the index. No text can imitate them, because folding removes `§`.
enum Tag {
    static func source(_ id: Int64) -> String { "§s\(id)" }
    static func level(_ rank: Int) -> String { "§l\(rank)" }
}

extension KeptLine.Stream {
    /// The streams by their numbers on disk.
    static let stored: [Self] = [.stdout, .stderr, .agent]
}
