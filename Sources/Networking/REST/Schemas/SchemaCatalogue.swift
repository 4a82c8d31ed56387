import Glibc
import LaunchRecords

/// The schemas of all types that some routes use. It checks values against them.
struct SchemaCatalogue: Sendable {
    private(set) var schemas: [TypeReference: JSONSchema] = [:]
    private(set) var examples: [TypeReference: [JSONTree]] = [:]

    /// Traces the types that a schema refers to.
    mutating func add(_ schema: JSONSchema) throws {
        for child in schema.children { try add(child) }
        guard case .reference(let reference) = schema, schemas[reference] == nil else { return }
        let traced = try SchemaTracer.trace(reference.type).schema
        schemas[reference] = traced
        try add(traced)
        examples[reference] = try (reference.type as? any Exemplified.Type)?.examples.map { text in
            let example = try JSONTree(json: Array(text.utf8))
            let mistakes = mistakes(in: example, schema)
            guard mistakes.isEmpty else {
                throw DeclarationError(description: "an example of \(reference.name): \(Problem.invalid(mistakes))")
            }
            return example
        }
    }

    /// Returns the names of an object's fields; none for any other schema.
    func fieldNames(of schema: JSONSchema?) -> [String] {
        switch schema {
        case .reference(let reference): fieldNames(of: schemas[reference])
        case .object(let fields, _): Array(fields.keys)
        default: []
        }
    }

    /// Stops looking when there are more mistakes than a problem reports.
    private static func first<Item>(among items: some Sequence<Item>, _ find: (Item) -> [Problem.Detail]) -> [Problem
        .Detail]
    {
        var found: [Problem.Detail] = []
        for item in items where found.count < Problem.mostDetails { found += find(item) }
        return found
    }

    /// Lists where a value breaks a schema. Unknown fields are mistakes, and an optional field may be null.
    func mistakes(in value: JSONTree, _ schema: JSONSchema, at path: String = "") -> [Problem.Detail] {
        func mistake(_ message: String) -> [Problem.Detail] {
            [.init(field: path.isEmpty ? "body" : path, message: message)]
        }
        func field(_ key: String) -> String {
            (path.isEmpty ? "" : path + ".") + String(key.unicodeScalars.prefix(100))
        }

        switch (schema, value) {
        case (.reference(let reference), _): return mistakes(in: value, schemas[reference] ?? .any, at: path)
        case (_, .text(let text)) where strlen(text) != text.utf8.count:
            return mistake("must not contain the character NUL")
        case (_, .object(let values)) where values.keys.contains { $0.utf8.contains(0) }:
            return mistake("must not have a key with the character NUL")
        case (.any, .array): return mistakes(in: value, .array(.any), at: path)
        case (.any, .object): return mistakes(in: value, .map(.any), at: path)
        case (.any, _), (.null, .null), (.boolean, .truth), (.number, .number), (.number, .whole): return []
        case (.integer(let range), .whole(let number)) where range?.contains(Int(number)) != false: return []
        case (.string(_, let most), .text(let text)) where most.map({ text.unicodeScalars.count <= $0 }) != false:
            return []
        case (.choice(let words), .text(let text)) where words.contains(text): return []
        case (.anyOf(let options), _) where options.contains { mistakes(in: value, $0).isEmpty }: return []
        case (.array(let element), .array(let values)):
            return Self.first(among: values.enumerated()) { mistakes(in: $1, element, at: "\(path)[\($0)]") }
        case (.map(let element), .object(let values)):
            return Self.first(among: values.sorted { $0.key < $1.key }) { mistakes(in: $1, element, at: field($0)) }
        case (.object(let fields, let required), .object(let values)):
            // A suggestion costs far more than a look-up, so only the unknown fields that can be reported get one.
            let unknown = values.keys.filter { fields[$0] == nil }.sorted().prefix(Problem.mostDetails)
            return Set(required).union(unknown).union(fields.keys.filter { values[$0] != nil }).sorted().flatMap {
                key -> [Problem.Detail] in
                guard let schema = fields[key] else {
                    return [.unknown(key, .field, in: path.isEmpty ? "" : path + ".", known: Array(fields.keys))]
                }
                guard let value = values[key] else { return [.init(field: field(key), message: "is missing")] }
                return value == .null && !required.contains(key) ? [] : mistakes(in: value, schema, at: field(key))
            }
        default: return mistake("must be \(schema.expectation)")
        }
    }
}
