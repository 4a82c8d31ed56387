/// A parameter, or a cell of a row.
enum Value: Sendable, Equatable {
    case null
    case integer(Int64)
    case text(String)
    case bytes([UInt8])
}

/// A row of a result. Its accessors throw if the column is missing or has another type.
public struct Row: Sendable {
    let cells: [String: Value]

    init(_ cells: [(String, Value)]) { self.cells = Dictionary(cells) { first, _ in first } }

    /// Whether the column is NULL.
    public func isNull(_ column: String) -> Bool { cells[column] == .null }

    /// Reads an integer.
    public func integer(_ column: String) throws -> Int64 {
        guard case .integer(let value) = cells[column] else { throw mismatch(column, "integer") }
        return value
    }

    /// Reads a truth value, which both databases hold as 0 or 1.
    public func flag(_ column: String) throws -> Bool { try integer(column) != 0 }

    /// Reads a text.
    public func text(_ column: String) throws -> String {
        guard case .text(let value) = cells[column] else { throw mismatch(column, "text") }
        return value
    }

    /// Reads a text that may be NULL.
    public func optionalText(_ column: String) throws -> String? { isNull(column) ? nil : try text(column) }

    /// Reads bytes.
    public func bytes(_ column: String) throws -> [UInt8] {
        guard case .bytes(let value) = cells[column] else { throw mismatch(column, "bytes") }
        return value
    }

    private func mismatch(_ column: String, _ type: String) -> SQLError {
        .failed("the column \(column) holds no \(type)")
    }
}
