/// A place in the pool. It keeps a connection, and makes a new one when that breaks.
///
/// It is Sendable because only the thread that took it from the pool, under the pool's lock, uses it.
final class Worker: @unchecked Sendable {
    private let location: Location
    private let migrations: Migrations
    private var connection: (any Connection)?

    init(_ location: Location, _ migrations: Migrations) {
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
        // A kept connection may have broken while it was idle. Nothing has run yet, so a second try is safe.
        if let connection, (try? connection.begin(kind, until: deadline)) != nil { return connection }
        connection = nil
        guard .now < deadline else { throw SQLError.timeout }
        let fresh: any Connection =
            try location.isFile ? SQLiteConnection(path: location.description) : PostgresConnection(url: location.text)
        let sql = Transaction(connection: fresh, deadline: deadline)
        try fresh.begin(.write, until: deadline)
        try migrations.apply(in: sql)
        try sql.run("COMMIT")
        try fresh.begin(kind, until: deadline)
        connection = fresh
        return fresh
    }
}
