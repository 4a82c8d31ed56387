import AnalyticsModel
internal import GRDB
import LaunchModel

extension Database {
    /// Returns a source's number in this segment, and adds the source if it is new.
    func register(_ source: Source) throws -> Int64 {
        let key: StatementArguments = [source.node, source.instance?.description, source.launch, source.organisation]
        let find = "SELECT id FROM sources WHERE node = ? AND instance IS ? AND launch IS ? AND organisation IS ?"
        if let id = try number(find, key) { return id }
        try run(
            "INSERT INTO sources VALUES (NULL, ?, ?, ?, ?, ?, ?)",
            key + [source.instance?.assembly, source.instance?.component])
        return lastInsertedRowID
    }

    func source(_ id: Int64) throws -> Source {
        let statement = try cachedStatement(
            sql: "SELECT node, instance, launch, organisation FROM sources WHERE id = ?")
        guard let row = try Row.fetchOne(statement, arguments: [id]) else {
            throw DatabaseError(resultCode: .SQLITE_CORRUPT)
        }
        let instance: String? = try row.decode(atIndex: 1)
        return try Source(
            node: row.decode(atIndex: 0), instance: instance.flatMap { InstanceID($0) }, launch: row.decode(atIndex: 2),
            organisation: row.decode(atIndex: 3))
    }

    /// Returns the numbers of a scope's instances, or of its nodes, which belong to no organisation.
    func sourceIDs(in scope: Scope, ofNodes: Bool = false) throws -> [Int64] {
        var sql = "SELECT id FROM sources WHERE instance IS \(ofNodes ? "" : "NOT ")NULL"
        var arguments = StatementArguments()
        let fields: [(String, (any DatabaseValueConvertible)?)] = [
            ("assembly", scope.assembly), ("component", scope.component), ("instance", scope.instance?.description),
            ("node", scope.node), ("launch", scope.launch),
        ]
        for case (let column, let value?) in fields {
            sql += " AND \(column) = ?"
            arguments += [value]
        }
        if let organisations = scope.organisations, !ofNodes {
            sql += " AND organisation IN (\(databaseQuestionMarks(count: organisations.count)))"
            arguments += StatementArguments(organisations)
        }
        return try Int64.fetchAll(self, sql: sql, arguments: arguments)
    }

    func run(_ sql: String, _ arguments: StatementArguments) throws {
        try cachedStatement(sql: sql).execute(arguments: arguments)
    }

    func number(_ sql: String, _ arguments: StatementArguments = []) throws -> Int64? {
        try Int64.fetchOne(cachedStatement(sql: sql), arguments: arguments)
    }
}
