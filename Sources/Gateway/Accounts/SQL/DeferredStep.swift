/// A last step of a schema that runs only when its tables are first needed.
///
/// Until then the database is as the previous release knows it, so that release can serve beside this one, and come back.
/// The step raises the version, and the previous release then refuses the database.
public struct DeferredStep: Sendable {
    struct Table: Sendable {
        let name: String
        let columns: Statement
    }

    let version: Int64
    /// A table comes after those that it refers to.
    let tables: [Table]

    /// They may run twice.
    var statements: [Statement] {
        var all: [Statement] = []
        for table in tables {
            all.append("CREATE TABLE IF NOT EXISTS \(name: table.name) (\(sql: table.columns))")
        }
        all.append("INSERT INTO migrations VALUES (\(version)) ON CONFLICT DO NOTHING")
        return all
    }

    func isApplied(in sql: Transaction) throws -> Bool {
        try sql.finds("SELECT 1 FROM migrations WHERE version = \(version)")
    }

    func apply(in sql: Transaction) throws {
        for statement in statements { try sql.run(statement) }
    }

    /// Drops the tables with their rows.
    func undo(in sql: Transaction) throws {
        for table in tables.reversed() { try sql.run("DROP TABLE IF EXISTS \(name: table.name)") }
        try sql.run("DELETE FROM migrations WHERE version = \(version)")
    }
}
