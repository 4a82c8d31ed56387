// SQL gives SQLite and PostgreSQL one small interface.
//
//     try await database.write { sql in
//         try sql.run("UPDATE people SET name = \(name) WHERE id = \(id)")
//     }
//
// Each closure is a transaction. It runs on a thread that owns a connection, never on Swift's cooperative threads.
//
// - An interpolated value always becomes a parameter.
// - A write that returns is on disk. A write that throws `unavailable` may or may not have happened.
// - Every call ends within `Database.patience`, also if the server is frozen. One through the store may take longer: see Replication.
// - Connections are made when they are needed, and again when they break. Each brings the schema up to date first.
// - Of several PostgreSQL servers, the one that took the last connection is tried first.
// - No description and no error contains the password of the location.
//
// The statements themselves must be valid in both dialects. `Dialect` names the two column types that differ.

/// The reason why a transaction did not succeed.
public enum SQLError: Error, Sendable, CustomStringConvertible {
    /// The database cannot be reached or cannot work now. A later try may succeed.
    case unavailable(String)
    /// The location or the schema is wrong, and only a person can fix it.
    case unusable(String)
    /// The database refused a statement, or a row is not as the schema promises.
    case failed(String)

    public var description: String {
        switch self {
        case .unavailable(let text), .unusable(let text), .failed(let text): text
        }
    }
}
