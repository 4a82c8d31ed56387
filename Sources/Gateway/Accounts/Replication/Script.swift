import ByteCoding

/// The statements of a change or of a checkpoint, with their parameters.
struct Script: Sendable {
    private enum Tag: UInt8 { case null, integer, text, bytes }

    var statements: [Statement] = []

    /// Each statement is its text, the number of its values, and each value behind its tag.
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        for statement in statements {
            bytes.appendPrefixed(statement.text.utf8)
            bytes.appendVarint(UInt64(statement.values.count))
            for value in statement.values {
                switch value {
                case .null: bytes.append(Tag.null.rawValue)
                case .integer(let number):
                    bytes.append(Tag.integer.rawValue)
                    bytes.appendVarint(UInt64(bitPattern: number))
                case .text(let text):
                    bytes.append(Tag.text.rawValue)
                    bytes.appendPrefixed(text.utf8)
                case .bytes(let content):
                    bytes.append(Tag.bytes.rawValue)
                    bytes.appendPrefixed(content)
                }
            }
        }
        return bytes
    }
}

extension Script {
    /// Returns nil if the bytes are damaged.
    init?(bytes: [UInt8]) {
        guard let statements = bytes.withUnsafeBytes(Self.statements) else { return nil }
        self.statements = statements
    }

    private static func statements(in bytes: UnsafeRawBufferPointer) -> [Statement]? {
        var reader = ByteReader(bytes)
        var statements: [Statement] = []
        while !reader.isAtEnd {
            guard let text = reader.prefixedSlice(), let count = reader.varint() else { return nil }
            var values: [Value] = []
            for _ in 0..<count {
                guard let value = value(from: &reader) else { return nil }
                values.append(value)
            }
            statements.append(Statement(text: String(decoding: text, as: UTF8.self), values: values))
        }
        return statements
    }

    private static func value(from reader: inout ByteReader) -> Value? {
        switch reader.byte().flatMap(Tag.init) {
        case nil: nil
        case .null?: Value.null
        case .integer?: reader.varint().map { .integer(Int64(bitPattern: $0)) }
        case .text?: reader.prefixedSlice().map { .text(String(decoding: $0, as: UTF8.self)) }
        case .bytes?: reader.prefixedSlice().map { .bytes(Array($0)) }
        }
    }
}
