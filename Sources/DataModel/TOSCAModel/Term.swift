/// The owner of an attribute or an operation. `SELF`, `HOST`, `SOURCE` and `TARGET` are resolved to one of these.
public enum Entity: Hashable, Sendable, Codable {
    case node(String)
    /// By ``Topology/Relationship/name``.
    case relationship(String)
    /// The node that will fulfil an open requirement. For `host` that is the machine on which `node` is placed.
    case openTarget(node: String, requirement: String)
}

/// Names one attribute of an entity, or of one of its capabilities.
public struct AttributeReference: Hashable, Sendable, Codable {
    public var entity: Entity
    public var capability: String?
    public var name: String

    public init(entity: Entity, capability: String? = nil, name: String) {
        (self.entity, self.capability, self.name) = (entity, capability, name)
    }
}

/// A value that is known only at run time.
public enum Unknown: Hashable, Sendable, Codable {
    /// `get_attribute`. ``Topology/initialValues`` has its value until an operation or the platform sets it.
    case attribute(AttributeReference)
    /// `get_operation_output`.
    case operationOutput(entity: Entity, interface: String, operation: String, output: String)
    /// `get_artifact`: the path of the artifact's file. `location` is nil for `LOCAL_FILE`.
    case artifact(node: String, name: String, location: String?, remove: Bool)
    /// An input of a workflow, or a required input that is missing in a template that is read to be checked.
    case input(String)
}

/// A value, or an expression that gives one when its ``Unknown``s are known.
public indirect enum Term: Hashable, Sendable, Codable {
    case null
    case boolean(Bool)
    case integer(Int)
    /// A float as it was written, so that `18.10` stays `18.10`.
    case float(String)
    /// A string, a version, a timestamp, or a scalar with a unit (``ScalarUnit``).
    case string(String)
    case list([Term])
    case map([String: Term])
    case unknown(Unknown)
    case concat([Term])
    case join(Term, delimiter: Term)
    case token(Term, separators: Term, index: Term)
    /// The entry of a map or a list.
    case entry(Term, key: String)

    /// The text of a scalar; nil for null, collections and expressions.
    public var scalarText: String? {
        switch self {
        case .boolean(let value): String(value)
        case .integer(let value): String(value)
        case .float(let text), .string(let text): text
        default: nil
        }
    }

    /// The terms directly within this one, in a fixed order.
    public var parts: [Term] {
        switch self {
        case .list(let items), .concat(let items): items
        case .map(let entries): entries.sorted { $0.key < $1.key }.map(\.value)
        case .join(let list, let delimiter): [list, delimiter]
        case .token(let text, let separators, let index): [text, separators, index]
        case .entry(let whole, _): [whole]
        case .null, .boolean, .integer, .float, .string, .unknown: []
        }
    }

    /// The values that are needed to evaluate the term. It is empty for a value.
    public var unknowns: [Unknown] {
        var found: [Unknown] = []
        var waiting = [self]
        while let term = waiting.popLast() {
            if case .unknown(let unknown) = term { found.append(unknown) }
            waiting += term.parts.reversed()
        }
        return found
    }

    /// The value for a script's environment: a scalar's text, nothing for null, and JSON for the rest.
    public var text: String { self == .null ? "" : scalarText ?? json }

    /// The term as JSON with sorted keys. An expression is shown as the function that it stands for.
    public var json: String {
        func call(_ name: String, _ arguments: [Term]) -> String { Term.map([name: .list(arguments)]).json }
        switch self {
        case .null: return "null"
        case .boolean, .integer: return text
        case .float(let text): return Double(text).flatMap { $0.isFinite ? String($0) : nil } ?? Self.quoted(text)
        case .string(let text): return Self.quoted(text)
        case .list(let items): return "[" + items.map(\.json).joined(separator: ",") + "]"
        case .map(let entries):
            let members = entries.sorted { $0.key < $1.key }.map { "\(Self.quoted($0.key)):\($0.value.json)" }
            return "{" + members.joined(separator: ",") + "}"
        case .unknown(let unknown): return call(unknown.call.name, unknown.call.arguments.map(Term.string))
        case .concat: return call("concat", parts)
        case .join: return call("join", parts)
        case .token: return call("token", parts)
        case .entry(let whole, let key): return call("entry", [whole, .string(key)])
        }
    }

    private static func quoted(_ text: String) -> String {
        var result = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"", "\\": result += "\\\(scalar)"
            case "\n": result += "\\n"
            case ..<" ": result += (scalar.value < 16 ? "\\u000" : "\\u00") + String(scalar.value, radix: 16)
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result + "\""
    }
}

extension Unknown: CustomStringConvertible {
    /// As a template would write it: `get_attribute: [server, private_address]`.
    public var description: String { "\(call.name): [\(call.arguments.joined(separator: ", "))]" }

    fileprivate var call: (name: String, arguments: [String]) {
        func names(_ entity: Entity) -> [String] {
            switch entity {
            case .node(let name), .relationship(let name): [name]
            case .openTarget(let node, let requirement): [node, requirement]
            }
        }
        switch self {
        case .attribute(let attribute):
            return (
                "get_attribute", names(attribute.entity) + [attribute.capability, attribute.name].compactMap { $0 }
            )
        case .operationOutput(let entity, let interface, let operation, let output):
            return ("get_operation_output", names(entity) + [interface, operation, output])
        case .artifact(let node, let name, _, _): return ("get_artifact", [node, name])
        case .input(let name): return ("get_input", [name])
        }
    }
}
