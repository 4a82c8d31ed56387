internal import CPostgres
import Foundation

/// A connection to PostgreSQL. It polls libpq's socket itself, because libpq would wait for a frozen server for ever.
final class PostgresConnection: Connection {
    private static let byteaType: Oid = 17
    private static let integerTypes: Set<Oid> = [20, 21, 23]

    let dialect = Dialect(serialKey: "BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY", bytes: "BYTEA")
    private let handle: OpaquePointer
    /// The one of several servers that took the connection.
    private(set) var server: Location.Server?

    /// - Parameter servers: the servers of the URL in the order in which to try them; empty if it has only one.
    init(url: String, servers: [Location.Server]) throws {
        // Each setting overrides those before it.
        var settings = [
            ("connect_timeout", "3"), ("keepalives_idle", "10"), ("tcp_user_timeout", "10000"),
            ("target_session_attrs", "read-write"), ("fallback_application_name", "megam"),
            ("dbname", url), ("client_encoding", "UTF8"),
        ]
        for (name, part) in [("host", \Location.Server.host), ("hostaddr", \.address), ("port", \.port)] {
            let values = servers.map { $0[keyPath: part] }
            if values.contains(where: { !$0.isEmpty }) { settings.append((name, values.joined(separator: ","))) }
        }
        let handle = withCStrings(settings.map { Array($0.0.utf8) } + [nil]) { names in
            withCStrings(settings.map { Array($0.1.utf8) } + [nil]) { PQconnectdbParams(names, $0, 1) }
        }
        guard let handle else { throw SQLError.unavailable("libpq has no memory") }
        self.handle = handle
        guard PQstatus(handle) == CONNECTION_OK, PQsetnonblocking(handle, 1) == 0 else { throw lastError }
        // libpq would print notices among the program's log lines.
        PQsetNoticeProcessor(handle, { _, _ in }, nil)
        let host = PQhost(handle).map { String(cString: $0) }
        let port = PQport(handle).map { String(cString: $0) }
        let onHost = servers.filter { ($0.host.isEmpty ? $0.address : $0.host) == host }
        server = onHost.first { $0.port == port } ?? onHost.first { $0.port.isEmpty }
    }

    deinit { PQfinish(handle) }

    func begin(_ kind: Transaction.Kind, until deadline: ContinuousClock.Instant) throws {
        // The server ends the transaction of a client that hangs, which would else keep the lock from all others.
        let seconds = Database.patience.components.seconds
        var text = """
            BEGIN ISOLATION LEVEL \(kind == .read ? "REPEATABLE READ READ ONLY" : "READ COMMITTED");
            SET LOCAL statement_timeout = '\(seconds)s'; SET LOCAL idle_in_transaction_session_timeout = '\(seconds)s';
            """
        if kind != .read { text += "SET LOCAL synchronous_commit = on;" }
        // The lock's number is "megam" in ASCII.
        if kind == .write { text += "SELECT pg_advisory_xact_lock(\(0x6D_6567_616D));" }
        guard PQsendQuery(handle, text) == 1 else { throw lastError }
        try awaitResults(until: deadline) { _ in }
    }

    func run(_ statement: Statement, until deadline: ContinuousClock.Instant) throws -> [Row] {
        let pieces = statement.text.split(separator: "?", omittingEmptySubsequences: false)
        let text = pieces.enumerated().map { $0 == 0 ? String($1) : "$\($0)\($1)" }.joined()
        let values: [(bytes: [UInt8]?, isBinary: Bool)] = statement.values.map { value in
            switch value {
            case .null: (nil, false)
            case .integer(let number): (Array(String(number).utf8), false)
            case .text(let text): (Array(text.utf8), false)
            case .bytes(let bytes): (bytes, true)
            }
        }
        let lengths = values.map { Int32(clamping: $0.bytes?.count ?? 0) }
        let formats: [Int32] = values.map { $0.isBinary ? 1 : 0 }
        let sent = withCStrings(values.map(\.bytes)) {
            PQsendQueryParams(handle, text, Int32(values.count), nil, $0, lengths, formats, 1)
        }
        guard sent == 1 else { throw lastError }
        var rows: [Row] = []
        try awaitResults(until: deadline) { result in
            let columns = (0..<PQnfields(result)).map { ($0, String(cString: PQfname(result, $0))) }
            for row in 0..<PQntuples(result) {
                rows.append(Row(columns.map { ($1, Self.cell(of: result, row: row, column: $0)) }))
            }
        }
        return rows
    }

    /// Decodes a cell of a result in the binary format.
    private static func cell(of result: OpaquePointer, row: Int32, column: Int32) -> Value {
        if PQgetisnull(result, row, column) == 1 { return .null }
        let bytes = UnsafeRawBufferPointer(
            start: PQgetvalue(result, row, column), count: Int(PQgetlength(result, row, column)))
        let type = PQftype(result, column)
        if integerTypes.contains(type) {
            let sign: Int64 = (bytes.first ?? 0) < 0x80 ? 0 : -1
            return .integer(bytes.reduce(sign) { $0 << 8 | Int64($1) })
        }
        return type == byteaType ? .bytes(Array(bytes)) : .text(String(decoding: bytes, as: UTF8.self))
    }

    private func awaitResults(until deadline: ContinuousClock.Instant, _ use: (OpaquePointer) -> Void) throws {
        while PQflush(handle) == 1 { try wait(for: POLLIN | POLLOUT, until: deadline) }
        while true {
            while PQisBusy(handle) == 1 { try wait(for: POLLIN, until: deadline) }
            guard let result = PQgetResult(handle) else { return }
            defer { PQclear(result) }
            guard [PGRES_COMMAND_OK, PGRES_TUPLES_OK].contains(PQresultStatus(result)) else { throw error(in: result) }
            use(result)
        }
    }

    private func wait(for events: Int32, until deadline: ContinuousClock.Instant) throws {
        let milliseconds = ContinuousClock.now.duration(to: deadline) / .milliseconds(1)
        guard milliseconds > 0 else { throw SQLError.timeout }
        var socket = pollfd(fd: PQsocket(handle), events: Int16(events), revents: 0)
        guard socket.fd >= 0 else { throw lastError }
        if poll(&socket, 1, Int32(milliseconds) + 1) > 0, PQconsumeInput(handle) == 0 { throw lastError }
    }

    /// Reads only the code and the primary message, because the details quote the values of rows.
    private func error(in result: OpaquePointer) -> SQLError {
        func field(_ name: Unicode.Scalar) -> String? {
            PQresultErrorField(result, Int32(name.value)).map { String(cString: $0) }
        }
        guard let code = field("C"), let message = field("M") else { return lastError }
        // These classes are errors of data, of constraints and of syntax or rights.
        return ["22", "23", "42"].contains(code.prefix(2)) ? .failed(message) : .unavailable(message)
    }

    /// libpq writes a line for each server that it has tried, and its hints on further lines.
    private var lastError: SQLError {
        let lines = String(cString: PQerrorMessage(handle)).split(whereSeparator: \.isNewline)
        return .unavailable(lines.map { $0.trimmingCharacters(in: .whitespaces) }.joined(separator: "; "))
    }
}

/// Lends the values as C strings. A nil becomes a null pointer.
private func withCStrings<T>(_ values: [[UInt8]?], _ body: ([UnsafePointer<CChar>?]) -> T) -> T {
    let copies: [UnsafePointer<CChar>?] = values.map { value in
        guard let value else { return nil }
        let copy = UnsafeMutablePointer<CChar>.allocate(capacity: value.count + 1)
        memcpy(copy, value, value.count)
        copy[value.count] = 0
        return UnsafePointer(copy)
    }
    defer { for copy in copies { copy?.deallocate() } }
    return body(copies)
}
