import Foundation
import LaunchRecords
import TOSCAModel

/// A term, and where each of its unknowns is found at run time.
public struct Formula: Record {
    /// The place of one value in the hosts' records.
    public struct Source: Record {
        /// The hosts that may set it.
        public var hosts: [String]
        public var key: String
        /// The value until then; nil if a reader must wait.
        public var initial: Term?
        /// Whether a step that has read the value is outdated when it changes.
        public var isFollowed = false
        /// Whether it belongs to a relationship, so that each link has its own.
        public var isOfLink = false

        public init(hosts: [String], key: String, initial: Term? = nil) {
            (self.hosts, self.key, self.initial) = (hosts, key, initial)
        }

        /// Returns the value that was set last.
        func latest(in values: (_ host: String) -> [String: HostRecord.Value]?) -> HostRecord.Value? {
            hosts.compactMap(values).compactMap { $0[HostRecord.Key.override(key)] ?? $0[key] }
                .max { $0.version < $1.version }
        }
    }

    public var term: Term
    /// By the unknown's description. It covers the unknowns of initial values too.
    public var sources: [String: Source] = [:]

    public init(_ term: Term) { self.term = term }

    /// Evaluates the term; nil while a value is missing.
    func value(_ find: (Source) -> HostRecord.Value?) throws -> Term? {
        var budget = 100_000
        func evaluate(_ term: Term, depth: Int, parses: Bool) throws -> Term {
            try term.evaluated { unknown in
                budget -= 1
                guard depth < 16, budget > 0 else { throw EvaluationError("\(unknown) needs too many other values") }
                guard let source = sources[unknown.description] else { return nil }
                if let found = find(source) {
                    let isCollection = parses && (found.text.first == "[" || found.text.first == "{")
                    return (found.isJSON == true || isCollection ? Term(json: found.text) : nil) ?? .string(found.text)
                }
                return try source.initial.map { try evaluate($0, depth: depth + 1, parses: parses) }
            }
        }
        // Shell scripts export only texts. They are read as JSON if a function needs a list or a map.
        let result = try (try? evaluate(term, depth: 0, parses: false)) ?? evaluate(term, depth: 0, parses: true)
        return result.unknowns.isEmpty ? result : nil
    }

    /// Evaluates an output of a template; nil while a host that it needs is not ready.
    public func text(among records: [HostRecord]) throws -> String? {
        let ready = Peers(records.filter(\.isReady))
        guard sources.values.flatMap(\.hosts).allSatisfy({ ready.first(of: $0) != nil }) else { return nil }
        return try value { source in source.latest { ready.first(of: $0)?.values } }?.text
    }
}

extension Term {
    /// Parses JSON; nil for any other text.
    init?(json text: String) {
        guard let term = try? Term(tree: JSONTree(json: Array(text.utf8)), depth: 0) else { return nil }
        // The decoder cannot tell 1.0 from 1.
        if case .integer = term, text.contains(".") { self = .float(text) } else { self = term }
    }

    private init(tree: JSONTree, depth: Int) throws {
        guard depth < 16 else { throw EvaluationError("the JSON is nested too deeply") }
        switch tree {
        case .null: self = .null
        case .text(let text): self = .string(text)
        case .truth(let truth): self = .boolean(truth)
        case .whole(let whole): self = .integer(Int(clamping: whole))
        case .number(let number): self = .float("\(number)")
        case .array(let items): self = .list(try items.map { try Term(tree: $0, depth: depth + 1) })
        case .object(let fields): self = .map(try fields.mapValues { try Term(tree: $0, depth: depth + 1) })
        }
    }
}
