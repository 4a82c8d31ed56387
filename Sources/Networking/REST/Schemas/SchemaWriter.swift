import LaunchRecords

/// Writes schemas as JSON. The objects among the types become named components.
struct SchemaWriter {
    typealias Object = [String: JSONTree]

    private let catalogue: SchemaCatalogue
    private var names: [TypeReference: String] = [:]
    private(set) var components: Object = [:]

    init(_ catalogue: SchemaCatalogue) { self.catalogue = catalogue }

    /// - Parameter isClosed: forbids unknown fields. Answers stay open, because a later release may add fields.
    mutating func write(_ schema: JSONSchema, isClosed: Bool = false) -> Object {
        func typed(_ type: String, _ rest: [String: JSONTree?] = [:]) -> Object {
            rest.compactMapValues { $0 }.merging(["type": .text(type)]) { old, _ in old }
        }
        func whole(_ number: Int?) -> JSONTree? { number.map { .whole(Int64($0)) } }
        func child(_ schema: JSONSchema) -> JSONTree { .object(write(schema, isClosed: isClosed)) }

        switch schema {
        case .any: return [:]
        case .null: return typed("null")
        case .boolean: return typed("boolean")
        case .number: return typed("number")
        case .integer(let range):
            return typed("integer", ["minimum": whole(range?.lowerBound), "maximum": whole(range?.upperBound)])
        case .string(let format, let maxLength):
            return typed("string", ["format": format.map(JSONTree.text), "maxLength": whole(maxLength)])
        case .choice(let words): return typed("string", ["enum": .array(words.map(JSONTree.text))])
        case .array(let element): return typed("array", ["items": child(element)])
        case .map(let element): return typed("object", ["additionalProperties": child(element)])
        case .anyOf(let alternatives): return ["anyOf": .array(alternatives.map(child))]
        case .object(let fields, let required):
            // The order decides between types of one name, and must be the same on every gateway.
            let properties = Object(uniqueKeysWithValues: zip(fields.keys.sorted(), schema.children.map(child)))
            var object = typed("object", ["properties": .object(properties)])
            if !required.isEmpty { object["required"] = .array(required.map(JSONTree.text)) }
            if isClosed { object["additionalProperties"] = .truth(false) }
            return object
        case .reference(let reference):
            let target = catalogue.schemas[reference] ?? .any
            if target.children.isEmpty || reference.type is any StandardSchema.Type {
                return write(target, isClosed: isClosed)
            }
            let name = names[reference] ?? addComponent(reference, target, isClosed: isClosed)
            return ["$ref": .text("#/components/schemas/" + name)]
        }
    }

    /// Generators name an inline object or enumeration after its component and its property.
    /// A property whose name would be that of another component becomes a component itself, so that neither is dropped.
    mutating func extractClashingProperties() {
        for case (let name, .object(var component)) in components {
            guard case .object(var properties) = component["properties"] else { continue }
            for case (let key, .object(let property)) in properties {
                let inlineName = "\(name)\(key.prefix(1).uppercased())\(key.dropFirst())"
                guard property["type"] == .text("object") || property["enum"] != nil, names.values.contains(inlineName)
                else { continue }
                components[inlineName + "Field"] = .object(property)
                properties[key] = .object(["$ref": .text("#/components/schemas/\(inlineName)Field")])
            }
            component["properties"] = .object(properties)
            components[name] = .object(component)
        }
    }

    private mutating func addComponent(_ reference: TypeReference, _ schema: JSONSchema, isClosed: Bool) -> String {
        var name = reference.name
        while names.values.contains(name) { name += "_" }
        names[reference] = name
        var component = write(schema, isClosed: isClosed)
        component["examples"] = catalogue.examples[reference].map(JSONTree.array)
        components[name] = .object(component)
        return name
    }
}
