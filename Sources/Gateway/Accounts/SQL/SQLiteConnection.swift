import Foundation
internal import GRDB

/// A connection to a SQLite file, which other processes of this host may have open too.
final class SQLiteConnection: Connection {
    let dialect = Dialect(serialKey: "INTEGER PRIMARY KEY AUTOINCREMENT", bytes: "BLOB")
    private let queue: DatabaseQueue

    init(path: String) throws {
        try Self.createPrivately(path)
        var configuration = Configuration()
        configuration.busyMode = .timeout(TimeInterval(Database.patience.components.seconds))
        configuration.allowsUnsafeTransactions = true
        do {
            queue = try DatabaseQueue(path: path, configuration: configuration)
            try queue.inDatabase { database in
                try database.execute(sql: "PRAGMA synchronous = FULL")
                do {
                    try database.execute(sql: "PRAGMA journal_mode = WAL")
                } catch DatabaseError.SQLITE_BUSY {
                    // Another process is setting the mode now, and the file keeps it for all.
                }
            }
        } catch let error as DatabaseError {
            throw SQLError(error)
        }
    }

    /// Creates the file for its owner alone. SQLite gives its journal files the same mode.
    private static func createPrivately(_ path: String) throws {
        try? FileManager.default.createDirectory(
            at: URL(fileURLWithPath: path).deletingLastPathComponent(), withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700])
        let file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        if file >= 0 {
            close(file)
        } else if errno != EEXIST || access(path, R_OK | W_OK) != 0 {
            throw SQLError.unusable("the file cannot be written: \(String(cString: strerror(errno)))")
        } else if access(path + "/", F_OK) == 0 {
            throw SQLError.unusable("it is a directory; name a file in it")
        }
    }

    func begin(_ kind: Transaction.Kind, until deadline: ContinuousClock.Instant) throws {
        _ = try run(kind == .read ? "BEGIN" : "BEGIN IMMEDIATE", until: deadline)
    }

    func run(_ statement: Statement, until deadline: ContinuousClock.Instant) throws -> [Row] {
        let arguments = StatementArguments(statement.values.map(\.databaseValue))
        do {
            return try queue.inDatabase { database in
                try GRDB.Row.fetchAll(database, sql: statement.text, arguments: arguments).map { row in
                    Row(row.map { ($0, Value($1)) })
                }
            }
        } catch let error as DatabaseError {
            throw SQLError(error)
        }
    }
}

extension Value {
    fileprivate init(_ value: DatabaseValue) {
        switch value.storage {
        case .null: self = .null
        case .int64(let number): self = .integer(number)
        case .double(let number): self = .text(String(number))
        case .string(let text): self = .text(text)
        case .blob(let data): self = .bytes(Array(data))
        }
    }

    fileprivate var databaseValue: DatabaseValue {
        switch self {
        case .null: .null
        case .integer(let number): number.databaseValue
        case .text(let text): text.databaseValue
        case .bytes(let bytes): Data(bytes).databaseValue
        }
    }
}

extension SQLError {
    fileprivate init(_ error: DatabaseError) {
        let text = error.message ?? error.resultCode.description
        switch error.resultCode {
        case .SQLITE_NOTADB: self = .unusable(text)
        case .SQLITE_ERROR, .SQLITE_CONSTRAINT, .SQLITE_MISUSE: self = .failed(text)
        default: self = .unavailable(text)
        }
    }
}
