/// Passes statements on, and notes those that change a row or create a table.
final class Recorder: Connection {
    private let connection: any Connection
    private(set) var script = Script()
    fileprivate(set) var isExpendable = false

    init(_ connection: any Connection) { self.connection = connection }

    var dialect: Dialect { connection.dialect }

    func begin(_ kind: Transaction.Kind, until deadline: ContinuousClock.Instant) throws {
        try connection.begin(kind, until: deadline)
    }

    func run(_ statement: Statement, until deadline: ContinuousClock.Instant) throws -> [Row] {
        let plain = Transaction(connection: connection, deadline: deadline)
        let before = try plain.integer("SELECT total_changes()")
        let rows = try plain.run(statement)
        let hasChangedRows = try plain.integer("SELECT total_changes()") != before
        if hasChangedRows || statement.text.hasPrefix("CREATE ") { script.statements.append(statement) }
        return rows
    }
}

extension Transaction {
    /// Whether its changes go to the store.
    var isShared: Bool { connection is Recorder }

    /// Lets a full store refuse this change. Its reserve is for the admins, who can free space.
    func spareReserve(unlessBy email: String? = nil) throws {
        guard let recorder = connection as? Recorder else { return }
        recorder.isExpendable = try !finds("SELECT 1 FROM people WHERE email = \(email) AND admin = 1")
    }
}
