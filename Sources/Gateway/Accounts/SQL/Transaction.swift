/// An open transaction. It commits when its closure returns, and rolls back when the closure throws.
public struct Transaction {
    enum Kind { case read, append, write }

    let connection: any Connection
    let deadline: ContinuousClock.Instant

    /// Runs a statement and returns its rows.
    @discardableResult public func run(_ statement: Statement) throws -> [Row] {
        // The caller has been told of the timeout, so the transaction must not go on to commit.
        guard .now < deadline else { throw SQLError.timeout }
        return try connection.run(statement, until: deadline)
    }

    /// Runs a statement whose result is a single integer, such as a count.
    public func integer(_ statement: Statement) throws -> Int64 {
        guard case .integer(let value) = try run(statement).first?.cells.values.first else {
            throw SQLError.failed("no integer came from \(statement.text)")
        }
        return value
    }

    /// Whether a statement gives any row.
    public func finds(_ statement: Statement) throws -> Bool { try !run(statement).isEmpty }
}

/// A connection to either database. Its calls block, and only one thread uses it.
protocol Connection: AnyObject {
    var dialect: Dialect { get }
    func begin(_ kind: Transaction.Kind, until deadline: ContinuousClock.Instant) throws
    func run(_ statement: Statement, until deadline: ContinuousClock.Instant) throws -> [Row]
}

extension SQLError {
    static let timeout = SQLError.unavailable("no answer within \(Database.patience.components.seconds) s")
}
