/// Why a function has no result.
public struct EvaluationError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String

    public init(_ description: String) { self.description = description }
}

extension Term {
    /// Puts in what `lookUp` knows, and applies every function whose arguments are then values.
    ///
    /// An unknown for which `lookUp` gives nil stays, so the result is a value exactly if its ``unknowns`` are empty.
    /// The answers of `lookUp` are put in as they are, and are not evaluated again.
    public func evaluated(_ lookUp: (Unknown) throws -> Term?) throws -> Term {
        try evaluated(depth: 0, lookUp)
    }

    private func evaluated(depth: Int, _ lookUp: (Unknown) throws -> Term?) throws -> Term {
        guard depth < 64 else { throw EvaluationError("the value is nested more than 64 levels deep") }
        func inner(_ term: Term) throws -> Term { try term.evaluated(depth: depth + 1, lookUp) }
        switch self {
        case .null, .boolean, .integer, .float, .string: return self
        case .unknown(let unknown): return try lookUp(unknown) ?? self
        case .list(let items): return .list(try items.map(inner))
        case .map(let entries): return .map(try entries.mapValues(inner))
        case .concat(let items): return try Term.concat(items.map(inner)).applied()
        case .join(let list, let delimiter): return try Term.join(inner(list), delimiter: inner(delimiter)).applied()
        case .token(let text, let separators, let index):
            return try Term.token(inner(text), separators: inner(separators), index: inner(index)).applied()
        case .entry(let whole, let key): return try Term.entry(inner(whole), key: key).applied()
        }
    }

    /// Whether the outermost part is a function or an unknown.
    public var isPending: Bool {
        switch self {
        case .unknown, .concat, .join, .token, .entry: true
        default: false
        }
    }

    /// Applies the outermost function if its arguments allow that. Null counts as an empty text.
    public func applied() throws(EvaluationError) -> Term {
        guard isPending, !parts.contains(where: \.isPending) else { return self }
        switch self {
        case .concat(let items): return try Self.joined(items, by: "", for: "concat")
        case .join(.list(let items), let delimiter):
            return items.contains(where: \.isPending) ? self : try Self.joined(items, by: delimiter.text, for: "join")
        case .join: throw EvaluationError("join takes a list as its first argument")
        case .token(let text, let separators, let index):
            guard text.parts.isEmpty, let marks = separators.scalarText.map(Set.init), !marks.isEmpty,
                let number = Int(index.text)
            else { throw EvaluationError("token takes a text, its separating characters and a whole number") }
            let tokens = text.text.split(omittingEmptySubsequences: false, whereSeparator: marks.contains)
            guard tokens.indices.contains(number) else {
                throw EvaluationError("there is no token \(number); the text has \(tokens.count), counted from 0")
            }
            return .string(String(tokens[number]))
        case .entry(.map(let entries), let key):
            guard let value = entries[key] else {
                let keys = entries.keys.sorted().prefix(12).joined(separator: ", ")
                throw EvaluationError("there is no entry \(key); the map has \(keys.isEmpty ? "none" : keys)")
            }
            return value
        case .entry(.list(let items), let key):
            guard let number = Int(key), items.indices.contains(number) else {
                throw EvaluationError("there is no entry \(key); the list has \(items.count), counted from 0")
            }
            return items[number]
        case .entry(.null, _): return .null
        case .entry(_, let key): throw EvaluationError("there is no entry \(key); the value is neither map nor list")
        default: return self
        }
    }

    private static func joined(_ items: [Term], by delimiter: String, for name: String) throws(EvaluationError) -> Term
    {
        var result = ""
        for (index, item) in items.enumerated() {
            guard item == .null || item.scalarText != nil else {
                throw EvaluationError("\(name) takes texts and numbers, but item \(index + 1) is a list or a map")
            }
            result += (index == 0 ? "" : delimiter) + item.text
            guard result.utf8.count <= TOSCAModel.maximumTextBytes else {
                throw EvaluationError("\(name) makes a text of more than 1 MiB; keep large data in a file")
            }
        }
        return .string(result)
    }
}
