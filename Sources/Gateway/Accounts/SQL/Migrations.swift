/// The column types that the two databases spell differently.
public struct Dialect: Sendable {
    /// A primary key that counts up and never gives a number twice.
    public let serialKey: Statement
    /// Bytes of any length.
    public let bytes: Statement
}

/// The history of a schema. Step N leads from version N - 1 to version N; a released step never changes.
public struct Migrations: Sendable {
    private let steps: @Sendable (Dialect) -> [[Statement]]
    private let additions: [Statement]
    let deferred: DeferredStep?

    /// - Parameters:
    ///   - additions: tables that older programs can ignore, each with `IF NOT EXISTS`. They raise no version, so those
    ///     programs go on serving during an upgrade.
    ///   - deferred: the step after the last of `steps`. It must become one of them before a further step is added.
    public init(
        additions: [Statement] = [], deferred: DeferredStep? = nil,
        _ steps: @escaping @Sendable (Dialect) -> [[Statement]]
    ) {
        self.additions = additions
        self.deferred = deferred
        self.steps = steps
    }

    /// Runs the missing steps. The transaction is a write, so programs that start together take turns.
    func apply(in sql: Transaction) throws {
        try sql.run("CREATE TABLE IF NOT EXISTS migrations (version BIGINT PRIMARY KEY)")
        let version = try knownVersion(in: sql)
        for (number, step) in zip(Int64(1)..., steps(sql.connection.dialect)) where number > version {
            for statement in step { try sql.run(statement) }
            try sql.run("INSERT INTO migrations VALUES (\(number))")
        }
        for statement in additions { try sql.run(statement) }
    }

    /// Returns the version of the database's schema, and throws if a newer program has written it.
    @discardableResult func knownVersion(in sql: Transaction) throws -> Int64 {
        let found = try sql.integer("SELECT COALESCE(MAX(version), 0) FROM migrations")
        let known = deferred?.version ?? Int64(steps(sql.connection.dialect).count)
        guard found <= known else {
            throw SQLError.unusable(
                "its schema has version \(found), but this program knows only \(known); run the newer release")
        }
        return found
    }
}
