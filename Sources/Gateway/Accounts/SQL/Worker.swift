/// A place in the pool. It keeps a connection, and makes a new one when that breaks.
///
/// It is Sendable because only the thread that took it from the pool, under the pool's lock, uses it.
final class Worker: @unchecked Sendable {
    private let location: Location
    private let migrations: Migrations
    private let history: ConnectionHistory
    private var connection: (any Connection)?

    init(_ location: Location, _ migrations: Migrations, _ history: ConnectionHistory) {
        self.history = history
        self.location = location
        self.migrations = migrations
    }

    func perform<T>(
        _ kind: Transaction.Kind, until deadline: ContinuousClock.Instant, _ body: (Transaction) throws -> T
    ) throws -> T {
        guard .now < deadline else { throw SQLError.timeout }
        let sql = Transaction(connection: try begin(kind, until: deadline), deadline: deadline)
        do {
            // A newer program may have migrated the schema since this connection was made.
            try migrations.knownVersion(in: sql)
            let result = try body(sql)
            try sql.run("COMMIT")
            return result
        } catch {
            // Closing rolls back too. After the database's own error it also leaves a server that has become a standby.
            if error is SQLError || (try? sql.run("ROLLBACK")) == nil { connection = nil }
            throw error
        }
    }

    private func begin(_ kind: Transaction.Kind, until deadline: ContinuousClock.Instant) throws -> any Connection {
        // After a failover the former server may hang, and the call would spend all its time there.
        if let kept = connection as? PostgresConnection, kept.server != history.server { connection = nil }
        // A kept connection may have broken while it was idle. Nothing has run yet, so a second try is safe.
        if let connection, (try? connection.begin(kind, until: deadline)) != nil { return connection }
        connection = nil
        guard .now < deadline else { throw SQLError.timeout }
        // A connection that comes too late for this call is kept for the next one.
        let fresh = try connect()
        connection = fresh
        guard .now < deadline else { throw SQLError.timeout }
        do { try fresh.begin(kind, until: deadline) } catch {
            connection = nil
            throw error
        }
        return fresh
    }

    /// Connects and migrates. The migration has its own time, because dead hosts may have used up the caller's.
    private func connect() throws -> any Connection {
        let fresh: any Connection =
            try location.isFile ? SQLiteConnection(path: location.description) : history.connect(to: location)
        let sql = Transaction(connection: fresh, deadline: .now + Database.patience)
        try fresh.begin(.write, until: sql.deadline)
        try migrations.apply(in: sql)
        try sql.run("COMMIT")
        return fresh
    }
}
