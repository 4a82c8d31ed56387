import Foundation

/// The SQLite file of a shared database. Its table `replica` has the place of its last change.
///
/// Several processes may follow the log on one file, so each step does nothing unless the file is still where its caller saw it.
struct ReplicaFile: Sendable {
    /// The newest entries of the audit that a checkpoint carries. A file keeps the older ones that it has.
    private static let mostAuditBytes: Int64 = 16 << 20
    /// The rows of these tables stay with one gateway.
    private static let ownTables = ["replica", "migrations", "attempts", "uploads", "upload_pieces"]
    private static let wholeFilePatience = Duration.seconds(120)

    /// Carries a result out of a transaction, which rolls back because of it.
    struct Rehearsal<T: Sendable>: Error {
        let result: T
        /// The statements that have changed a row.
        let script: Script
        let isExpendable: Bool
    }

    let pool: ConnectionPool

    /// Returns nil if the file has never been shared.
    func place() async throws -> Place? { try await pool.perform(.read) { try $0.place() } }

    /// Whether somebody has logged in, or has made a change without a login.
    func isUsed() async throws -> Bool {
        try await pool.perform(.read) { sql in
            try sql.finds("SELECT 1 FROM people WHERE last_login_at IS NOT NULL")
                || sql.finds("SELECT 1 FROM catalogue")
        }
    }

    func requireSmallCatalogue() async throws {
        let bytes = try await pool.perform(.read) {
            try $0.integer("SELECT COALESCE(SUM(LENGTH(content)), 0) FROM catalogue")
        }
        guard bytes > mostSharedCatalogueBytes else { return }
        throw SQLError.unusable(
            "its catalogue has \(bytes >> 20) MiB, and the store takes \(mostSharedCatalogueBytes >> 20); "
                + "start without --share-database, and remove entries first")
    }

    func mark(_ place: Place) async throws {
        try await pool.perform(.write) { if try $0.place() == nil { try $0.set(place) } }
    }

    /// Runs a write and rolls it back. Returns nil if the file has moved on.
    func rehearse<T: Sendable>(at place: Place, _ body: @escaping @Sendable (Transaction) throws -> T) async throws
        -> Rehearsal<T>?
    {
        do {
            try await pool.perform(.write) { sql in
                guard try sql.place() == place else { return }
                let recorder = Recorder(sql.connection)
                let result = try body(Transaction(connection: recorder, deadline: sql.deadline))
                throw Rehearsal(result: result, script: recorder.script, isExpendable: recorder.isExpendable)
            }
            return nil
        } catch let rehearsal as Rehearsal<T> { return rehearsal }
    }

    func replay(_ scripts: [Script], from old: Place, to new: Place) async throws {
        try await pool.perform(.write, patience: Self.wholeFilePatience) { sql in
            guard try sql.place() == old else { return }
            for statement in scripts.flatMap(\.statements) { try sql.run(statement) }
            try sql.set(new)
        }
    }

    /// Replaces the shared rows by those of a checkpoint.
    func load(_ checkpoint: Script, at place: Place, replacing old: Place?) async throws {
        let deferred = pool.migrations.deferred
        try await pool.perform(.write, patience: Self.wholeFilePatience) { sql in
            guard try sql.place() == old else { return }
            try sql.run("PRAGMA defer_foreign_keys = ON")
            // Drop the tables of the deferred migration. The checkpoint creates them again if its database had them.
            try deferred?.undo(in: sql)
            if old?.log != place.log { try sql.run("DELETE FROM audit") }
            for statement in checkpoint.statements { try sql.run(statement) }
            try sql.set(place)
        }
    }

    /// Returns the script that gives any file the shared rows of this one.
    func dump() async throws -> (Place, Script) {
        let deferred = pool.migrations.deferred
        return try await pool.perform(.read, patience: Self.wholeFilePatience) { sql in
            guard let place = try sql.place() else { throw SQLError.failed("the table replica is gone") }
            let tables = try sql.run("SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'")
                .map { try $0.text("name") }.filter { !Self.ownTables.contains($0) }
            let oldest = try Self.oldestSharedEntry(in: sql)
            let conditions: [String: Statement] = [
                "audit": "id >= \(oldest)", "audit_keys": "entry >= \(oldest)",
                "sqlite_sequence": "name IN \(list: tables)",
            ]
            func selection(_ table: String) -> Statement { "\(name: table) WHERE \(sql: conditions[table] ?? "TRUE")" }
            func deletion(_ table: String) -> Statement { "DELETE FROM \(sql: selection(table))" }
            func insertions(_ table: String) throws -> [Statement] {
                try sql.run("SELECT * FROM \(sql: selection(table)) ORDER BY rowid").map { $0.insertion(into: table) }
            }
            // The insertions move the counters of ids, so those come last.
            let counters = try [deletion("sqlite_sequence")] + insertions("sqlite_sequence")
            var statements: [Statement] = []
            // Include the deferred migration. It raises the schema's version, which also stops a gateway of the previous
            // release that loads the checkpoint.
            if let deferred, try deferred.isApplied(in: sql) { statements = deferred.statements }
            statements += tables.map(deletion)
            statements += try tables.flatMap(insertions)
            return (place, Script(statements: statements + counters))
        }
    }

    /// Copies the database to a file beside it, unless that has it already, and returns that path.
    func saveCopy(named name: String) async throws -> String {
        let own = pool.location.description
        let (path, draft) = ("\(own).replaced-\(name.filter(\.isHexDigit))", "\(own).draft")
        if access(path, F_OK) == 0 { return path }
        // The copy needs a connection without a transaction.
        try await pool.perform(.read, patience: Self.wholeFilePatience) { sql in
            _ = FileManager.default.createFile(atPath: draft, contents: nil, attributes: [.posixPermissions: 0o600])
            _ = try SQLiteConnection(path: own).run("VACUUM INTO \(draft)", until: sql.deadline)
            guard rename(draft, path) == 0 else { throw SQLError.unavailable("cannot write \(path)") }
        }
        return path
    }

    private static func oldestSharedEntry(in sql: Transaction) throws -> Int64 {
        // The other columns and the statement's own text take about 500 bytes.
        try sql.integer(
            """
            SELECT COALESCE(MAX(id) + 1, 0) FROM (
                SELECT id, SUM(500 + LENGTH(CAST(path || COALESCE(subject, '') || COALESCE(detail, '') AS BLOB))) OVER (ORDER BY id DESC) AS bytes
                FROM (SELECT * FROM audit ORDER BY id DESC LIMIT \(mostAuditBytes / 500 + 1)))
            WHERE bytes > \(mostAuditBytes)
            """)
    }
}

extension Transaction {
    fileprivate func place() throws -> Place? {
        guard try finds("SELECT 1 FROM sqlite_master WHERE name = 'replica'") else { return nil }
        return try run("SELECT * FROM replica").first.map {
            try Place(log: $0.text("log"), position: $0.integer("position"), mark: $0.text("mark"))
        }
    }

    fileprivate func set(_ place: Place) throws {
        try run("CREATE TABLE IF NOT EXISTS replica (log TEXT NOT NULL, position BIGINT NOT NULL, mark TEXT NOT NULL)")
        try run("DELETE FROM replica")
        try run("INSERT INTO replica VALUES (\(place.log), \(place.position), \(place.mark))")
    }
}

extension Row {
    fileprivate func insertion(into table: String) -> Statement {
        let cells = cells.sorted { $0.key < $1.key }
        let columns = cells.map { Statement.quoted($0.key) }.joined(separator: ",")
        let marks = cells.map { _ in "?" }.joined(separator: ",")
        return Statement(
            text: "INSERT INTO \(Statement.quoted(table)) (\(columns)) VALUES (\(marks))", values: cells.map(\.value))
    }
}
