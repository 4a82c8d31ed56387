import LaunchModel
import REST

/// A step of a JSON Patch (RFC 6902). It may read any attribute, and change those that a consumer may.
struct PatchStep: Decodable {
    enum Verb: String, Decodable { case add, remove, replace, move, copy, test }

    var op: Verb
    var path: String
    var from: String?
    var value: JSONTree?

    func apply(to resource: inout [String: JSONTree]) throws {
        switch op {
        case .remove: try Self.splice(&resource, at: path, removes: true, inserts: nil)
        case .move, .copy:
            guard let from else { throw Problem.invalid("from", "is missing") }
            let value = try Self.value(at: from, in: resource)
            if op == .move { try Self.splice(&resource, at: from, removes: true, inserts: nil) }
            try Self.splice(&resource, at: path, removes: false, inserts: value)
        case .add, .replace, .test:
            guard let value else { throw Problem.invalid("value", "is missing") }
            if op != .test { return try Self.splice(&resource, at: path, removes: op == .replace, inserts: value) }
            guard try Self.value(at: path, in: resource) == value else {
                throw Problem(422, "the test of \(path) has failed")
            }
        }
    }

    private static func keys(of pointer: String) throws -> [String] {
        guard pointer.hasPrefix("/") else { throw Problem.invalid("path", "must name an attribute, such as /name") }
        return pointer.dropFirst().split(separator: "/", omittingEmptySubsequences: false).map {
            String($0).replacing("~1", with: "/").replacing("~0", with: "~")
        }
    }

    private static func value(at pointer: String, in resource: [String: JSONTree]) throws -> JSONTree {
        try keys(of: pointer).reduce(JSONTree.object(resource)) { parent, key in
            if case .object(let fields) = parent, let child = fields[key] { return child }
            if case .array(let items) = parent, let index = Int(key), items.indices.contains(index) {
                return items[index]
            }
            throw Problem(422, "there is nothing at \(pointer)")
        }
    }

    private static func splice(
        _ resource: inout [String: JSONTree], at pointer: String, removes: Bool, inserts: JSONTree?
    ) throws {
        let (keys, mutable) = (
            try keys(of: pointer), ResourceType.plan.attributes.filter(\.isConsumerMutable).map(\.name)
        )
        guard let name = keys.first, mutable.contains(name) else {
            throw Problem.forbidden("only \(mutable.joined(separator: ", ")) can be changed; register a new plan")
        }
        if removes { _ = try value(at: pointer, in: resource) }
        guard keys.count > 1 else {
            resource[name] = inserts
            return
        }
        guard keys.count == 2, case .array(var items) = resource[name],
            let index = keys[1] == "-" ? items.count : Int(keys[1]), (0...items.count).contains(index)
        else { throw Problem(422, "there is no place \(pointer)") }
        if removes { items.remove(at: index) }
        if let inserts {
            // A list that could be copied into itself would double with each step.
            guard case .text(let tag) = inserts, tag.utf8.count <= 4_096 else {
                throw Problem(422, "a tag must be a short text")
            }
            items.insert(inserts, at: index)
        }
        resource[name] = .array(items)
    }
}

extension Labels {
    /// Takes the labels that a resource has after all the steps.
    init(patching resource: [String: JSONTree], by steps: [PatchStep]) throws {
        var resource = resource
        for step in steps { try step.apply(to: &resource) }
        guard let labels = try? Labels(json: JSONTree.object(resource).json) else {
            throw Problem(422, "a plan needs a name; name and description are texts, and tags is a list of texts")
        }
        if let complaint = labels.complaint { throw Problem(422, complaint) }
        self = labels
    }
}
