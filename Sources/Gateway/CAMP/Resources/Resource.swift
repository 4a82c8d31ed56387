import LaunchModel
import REST

/// A reference to a resource.
struct Link: Sendable {
    var path: String
    var name: String
    /// Links to definitions also say whether the thing is required, and who may change it.
    var flags: [String: Bool] = [:]
}

/// A resource whose URIs are still paths, because each client may know the gateway under another name.
struct Resource: Sendable {
    enum Value: Sendable {
        case json(JSONTree)
        case uri(String)
        case links([Link])

        static func text(_ text: String) -> Value { .json(.text(text)) }
    }

    let type: ResourceType
    let link: Link
    private var values: [String: Value]

    var path: String { link.path }

    /// - Parameter name: nil for the end of the path.
    init(_ type: ResourceType, at path: String, name: String? = nil, about: String? = nil, _ values: [String: Value]) {
        self.type = type
        self.values = values
        link = Link(path: path, name: name ?? String(path.split(separator: "/").last ?? ""))
        (self["uri"], self["name"], self["type"]) = (.uri(path), .text(link.name), .text(type.name))
        self["description"] = about.map(Value.text)
    }

    /// Returns a collection followed by its members.
    static func collection(_ type: ResourceType, at path: String, of members: [Resource], target: String? = nil)
        -> [Resource]
    {
        var collection = Resource(type, at: path, [:])
        for attribute in type.ownAttributes where attribute.type == "Link[]" {
            collection[attribute.name] = .links(members.map(\.link))
        }
        collection["target_resource"] = target.map(Value.uri)
        return [collection] + members
    }

    subscript(attribute: String) -> Value? {
        get { values[attribute] }
        set { values[attribute] = newValue }
    }

    mutating func describe(by labels: Labels) {
        self["description"] = labels.description.map(Value.text)
        self["tags"] = labels.tags.map { .json(.array($0.map(JSONTree.text))) }
    }

    /// Returns the attributes of its type that have a value, or only the selected ones.
    func representation(at base: String, selecting selected: [String] = []) throws -> [String: JSONTree] {
        let names = type.attributes.map(\.name)
        if let unknown = selected.first(where: { !names.contains($0) }) {
            throw Problem.invalid(
                "select_attr", "\(type.name) has no \(unknown); it has \(names.joined(separator: ", "))")
        }
        func object(_ link: Link) -> JSONTree {
            var fields = link.flags.mapValues(JSONTree.truth)
            (fields["href"], fields["target_name"]) = (.text(base + link.path), .text(link.name))
            return .object(fields)
        }
        var result: [String: JSONTree] = [:]
        for name in selected.isEmpty ? names : selected {
            switch values[name] {
            case .json(let value): result[name] = value
            case .uri(let path): result[name] = .text(base + path)
            // CAMP leaves an empty list out.
            case .links(let links): result[name] = links.isEmpty ? nil : .array(links.map(object))
            case nil: break
            }
        }
        return result
    }
}

extension [Resource] {
    var byPath: [String: Resource] { Dictionary(map { ($0.path, $0) }) { first, _ in first } }
}

extension [String: Resource] {
    func resource(at path: String) throws -> Resource {
        guard let resource = self[path] else {
            throw Problem.notFound("there is nothing at \(path.prefix(200)); follow the links from \(CAMP.entry)")
        }
        return resource
    }
}
