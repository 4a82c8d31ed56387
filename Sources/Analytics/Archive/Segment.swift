import AnalyticsModel
import Foundation
internal import GRDB
import LaunchModel
import Synchronization

/// One SQLite file of the archive. Its one connection serves the writer and the readers in turn, and needs no space on
/// the disk to read.
final class Segment: Sendable {
    /// The version of the tables, in `PRAGMA user_version`.
    private static let layout = 1

    let number: Int64
    let path: String
    /// Milliseconds since 1970.
    let created: Int64
    private let kind: Retention.Kind
    private let database: DatabaseQueue
    private let extent = Mutex<(keys: ClosedRange<Int64>?, queued: ClosedRange<Int64>?, bytes: Int64)>((nil, nil, 0))

    /// The range of its lines' ids or its means' minutes; nil if it is empty.
    var keys: ClosedRange<Int64>? { extent.withLock { $0.keys } }
    /// The range of its positions in the ``Outbox``; nil if it has none.
    var queued: ClosedRange<Int64>? { extent.withLock { $0.queued } }
    var bytes: Int64 { extent.withLock { $0.bytes } }

    init(_ kind: Retention.Kind, number: Int64, path: String) throws {
        self.kind = kind
        self.number = number
        self.path = path
        var configuration = Configuration()
        configuration.prepareDatabase { try $0.execute(sql: "PRAGMA locking_mode = EXCLUSIVE") }
        let database = try Self.explaining(path) { try DatabaseQueue(path: path, configuration: configuration) }
        self.database = database
        created = try Self.explaining(path) {
            try database.inDatabase { db in
                let layout = try Int.fetchOne(db, sql: "PRAGMA user_version") ?? 0
                guard layout > 0 else { throw DatabaseError(resultCode: .SQLITE_NOTADB) }
                guard layout <= Self.layout else {
                    throw ArchiveError("\(path) has layout \(layout), of a newer megam-analytics; start that one")
                }
                try db.execute(sql: "PRAGMA synchronous = NORMAL; PRAGMA cache_size = -512; PRAGMA temp_store = MEMORY")
                return try Int64.fetchOne(db, sql: "SELECT created FROM segment") ?? 0
            }
        }
        try use(measure)
    }

    /// Makes a segment's file, which appears whole or not at all.
    static func create(_ kind: Retention.Kind, at path: String, bookmarks: [Row]) throws {
        let draft = path + ".new"
        for leftover in [draft, draft + "-wal", path + "-wal"] { unlink(leftover) }
        defer { unlink(draft) }
        try explaining(path) {
            let database = try DatabaseQueue(path: draft)
            try database.inDatabase { db in
                try db.execute(sql: "PRAGMA journal_mode = MEMORY")
                try db.inTransaction {
                    try db.execute(sql: commonTables + (kind == .lines ? lineTables : sampleTables))
                    try db.run("INSERT INTO segment VALUES (?)", [Timestamp.now.milliseconds])
                    for row in bookmarks {
                        try db.run(
                            "INSERT INTO bookmarks VALUES (?, ?, ?, ?, ?)",
                            StatementArguments(Array(row.databaseValues)))
                    }
                    return .commit
                }
                try db.execute(sql: "PRAGMA journal_mode = WAL")
            }
            try database.close()
        }
        guard rename(draft, path) == 0 else { throw ArchiveError(cannot: "create \(path)") }
    }

    /// Gives `body` the connection. It should return within a fraction of a second.
    func use<Value>(_ body: (Database) throws -> Value) throws -> Value {
        try Self.explaining(path) { try database.inDatabase(body) }
    }

    /// Runs `body` as one transaction.
    func write(_ body: (Database) throws -> Void) throws {
        try use { db in
            // An error after the commit would make the caller store its rows twice.
            defer { try? measure(db) }
            try db.inTransaction {
                try body(db)
                return .commit
            }
        }
    }

    /// Makes the rows durable and empties the journal.
    func checkpoint() throws {
        try use { db in
            try db.checkpoint(.truncate)
            try measure(db)
        }
    }

    private func measure(_ db: Database) throws {
        func range(of key: String, in table: String) throws -> ClosedRange<Int64>? {
            let ends = try ["min", "max"].compactMap { try db.number("SELECT \($0)(\(key)) FROM \(table)") }.sorted()
            return ends.count == 2 ? ends[0]...ends[1] : nil
        }
        let keys = try kind == .lines ? range(of: "id", in: "lines") : range(of: "minute", in: "means")
        let hasOutbox = try db.number("SELECT 1 FROM sqlite_master WHERE name = 'outbox'") != nil
        let queued = try hasOutbox ? range(of: "position", in: "outbox") : nil
        let bytes = [path, path + "-wal"].reduce(Int64(0)) {
            var status = stat()
            return $0 + (stat($1, &status) == 0 ? Int64(status.st_size) : 0)
        }
        extent.withLock { $0 = (keys, queued, bytes) }
    }

    private static func explaining<Value>(_ path: String, _ body: () throws -> Value) throws -> Value {
        do { return try body() } catch let error as DatabaseError { throw ArchiveError(error, path: path) }
    }

    // A bookmark's position is the id of a log's last line, or the time up to which a node's means are complete.
    private static let commonTables = """
        PRAGMA user_version = \(layout);
        CREATE TABLE segment (created INTEGER);
        CREATE TABLE sources (id INTEGER PRIMARY KEY, node TEXT, instance TEXT, launch INTEGER, organisation TEXT,
            assembly TEXT, component TEXT);
        CREATE INDEX sources_by_name ON sources (instance, node, launch);
        CREATE TABLE bookmarks (node TEXT, instance TEXT, position INTEGER, gone INTEGER, json BLOB,
            PRIMARY KEY (node, instance)) WITHOUT ROWID;
        """

    private static let lineTables = """
        CREATE TABLE lines (id INTEGER PRIMARY KEY, source INTEGER, stream INTEGER, level INTEGER, text TEXT);
        CREATE VIRTUAL TABLE words USING fts5 (text, content = '', columnsize = 0, tokenize = 'ascii');
        INSERT INTO words (words, rank) VALUES ('automerge', 8);
        """

    // A shape lists the names of metrics. The numbers are their values, as little-endian doubles.
    private static let sampleTables = """
        CREATE TABLE shapes (id INTEGER PRIMARY KEY, names TEXT UNIQUE);
        CREATE TABLE means (minute INTEGER, source INTEGER, token INTEGER, since INTEGER, until INTEGER,
            started INTEGER, shape INTEGER, numbers BLOB, PRIMARY KEY (minute, source, token)) WITHOUT ROWID;
        """
}
