/// A statement with its parameters. Write it as a string literal: each interpolation becomes a parameter.
public struct Statement: Sendable, ExpressibleByStringInterpolation, StringInterpolationProtocol {
    /// The text, with a question mark for each value.
    private(set) var text = ""
    private(set) var values: [Value] = []

    public init(stringLiteral text: StaticString) { self.text = text.description }
    public init(stringInterpolation: Statement) { self = stringInterpolation }
    public init(literalCapacity: Int, interpolationCount: Int) {}

    /// For a statement that a gateway has recorded, or has made from the schema. Never give it a caller's text.
    init(text: String, values: [Value]) {
        self.text = text
        self.values = values
    }

    static func quoted(_ name: String) -> String { "\"" + name.replacing("\"", with: "\"\"") + "\"" }

    public mutating func appendLiteral(_ literal: StaticString) { text += literal.description }
    public mutating func appendInterpolation(_ value: Int64?) { append(value.map(Value.integer)) }
    public mutating func appendInterpolation(_ value: Bool) { append(.integer(value ? 1 : 0)) }
    public mutating func appendInterpolation(_ value: [UInt8]) { append(.bytes(value)) }

    /// Adds a text. PostgreSQL cannot hold NUL, so both databases get U+FFFD in its place.
    public mutating func appendInterpolation(_ value: String?) {
        append(value.map { .text(String(decoding: $0.utf8.map { $0 == 0 ? 0xFF : $0 }, as: UTF8.self)) })
    }

    /// Adds the list after an `IN`, with its parentheses. An empty list matches nothing.
    public mutating func appendInterpolation(list: some Sequence<String>) {
        text += "(NULL"
        for value in list {
            text += ", "
            appendInterpolation(value)
        }
        text += ")"
    }

    /// Adds a part of a statement, with its parameters.
    public mutating func appendInterpolation(sql part: Statement) {
        text += part.text
        values += part.values
    }

    /// Adds the name of a table.
    mutating func appendInterpolation(name: String) { text += Self.quoted(name) }

    private mutating func append(_ value: Value?) {
        text += "?"
        values.append(value ?? .null)
    }
}
