import LaunchRecords

/// A ``Parameter`` of any type, for a route's list.
public protocol AnyParameter: Sendable {
    var declaration: ParameterDeclaration { get }

    /// Throws a ``Problem`` unless the texts are a valid value.
    func check(_ texts: [String]) throws
}

/// The facts about a parameter that OpenAPI states.
public struct ParameterDeclaration: Sendable {
    public let name: String
    var summary: String
    var schema: JSONSchema
    var example: String?
    var fallback: JSONTree?
    var isInPath = false
    var isRequired = false
}

/// A value in the path or the query. A route lists it, and its handler reads it as `call[parameter]`.
public struct Parameter<Value>: AnyParameter {
    public internal(set) var declaration: ParameterDeclaration
    let read: @Sendable ([String]) throws -> Value

    public func check(_ texts: [String]) throws { _ = try read(texts) }
}

extension Parameter {
    /// Declares a parameter that may be absent, and may not be repeated.
    init<T>(
        _ name: String, _ summary: String, _ schema: JSONSchema, example: String? = nil, expected: String,
        parse: @escaping @Sendable (String) -> T?
    ) where Value == T? {
        self.init(declaration: .init(name: name, summary: summary, schema: schema, example: example)) { texts in
            guard let text = texts.first else { return nil }
            guard texts.count == 1 else { throw Problem.invalid(name, "may be given only once") }
            guard let value = parse(text) else { throw Problem.invalid(name, "must be \(expected)") }
            return value
        }
    }

    /// Declares the segment `{name}` of the path.
    public static func path(_ name: String, _ summary: String, example: String? = nil) -> Self where Value == String {
        var parameter = Parameter<String?>.text(name, summary, example: example).required()
        parameter.declaration.isInPath = true
        return parameter
    }

    /// Declares a text.
    public static func text(_ name: String, _ summary: String, maxLength: Int = 1_024, example: String? = nil) -> Self
    where Value == String? {
        let schema = JSONSchema.string(maxLength: maxLength)
        return Self(name, summary, schema, example: example, expected: schema.expectation) {
            $0.unicodeScalars.count <= maxLength ? $0 : nil
        }
    }

    /// Declares a text that may be repeated: `?a=1&a=2`.
    public static func texts(_ name: String, _ summary: String) -> Self where Value == [String] {
        Self(declaration: .init(name: name, summary: summary, schema: .array(.string()))) { $0 }
    }

    /// Declares a whole number.
    public static func integer(_ name: String, _ summary: String, _ range: ClosedRange<Int>) -> Self
    where Value == Int? {
        Self(name, summary, .integer(range), expected: JSONSchema.integer(range).expectation) { text in
            Int(text).flatMap { range.contains($0) ? $0 : nil }
        }
    }

    /// Declares a switch that is off unless it is given.
    public static func flag(_ name: String, _ summary: String) -> Self where Value == Bool {
        let words = ["": true, "true": true, "1": true, "false": false, "0": false]
        return Parameter<Bool?>(name, summary, .boolean, expected: "true or false") { words[$0.lowercased()] }.or(false)
    }

    /// Declares a case of an enumeration.
    public static func choice<E: CaseIterable & RawRepresentable<String> & Sendable>(
        _ name: String, _ summary: String, of type: E.Type
    ) -> Self where Value == E? {
        let schema = JSONSchema.choice(E.allCases.map { $0.rawValue })
        return Self(name, summary, schema, expected: schema.expectation) { E(rawValue: $0) }
    }

    /// Declares a text with a form of its own. `parse` returns nil for a wrong one.
    public static func parsed<T>(
        _ name: String, _ summary: String, example: String, _ parse: @escaping @Sendable (String) -> T?
    ) -> Self where Value == T? {
        Self(name, summary, .string(), example: example, expected: "a value such as \(example)", parse: parse)
    }

    /// Gives the parameter a value for when it is absent.
    public func or<T: Sendable>(_ fallback: T) -> Parameter<T> where Value == T? {
        var declaration = declaration
        // The JSON of a parsed value, such as a duration, need not be its form in a query.
        if let value = fallback as? any Encodable, let tree = try? JSONTree(json: encodeJSON(value)),
            SchemaCatalogue().mistakes(in: tree, declaration.schema).isEmpty
        {
            declaration.fallback = tree
        }
        return Parameter<T>(declaration: declaration) { try read($0) ?? fallback }
    }

    /// Refuses a call without the parameter.
    public func required<T>() -> Parameter<T> where Value == T? {
        var required = declaration
        required.isRequired = true
        return Parameter<T>(declaration: required) { texts in
            guard let value = try read(texts) else { throw Problem.invalid(declaration.name, "is missing") }
            return value
        }
    }
}
