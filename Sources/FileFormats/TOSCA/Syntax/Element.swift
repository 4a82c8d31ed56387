import TOSCAModel

/// A value of YAML with its place. Scalars keep their text, because only the reader of a field knows its type.
final class Element: Sendable {
    typealias Entry = (key: Element, value: Element)

    enum Content {
        case scalar(String, isPlain: Bool)
        case list([Element])
        case map([Entry])
    }

    /// The keys that lead to an element. Siblings share the trail to their parent.
    final class Trail: Sendable {
        let parent: Trail?
        let key: String

        init(_ parent: Trail?, _ key: String) { (self.parent, self.key) = (parent, key) }
    }

    struct Place {
        var file: String
        var line = 0
        var column = 0
        var trail: Trail?

        var position: SourcePosition {
            let keys = trail.map { sequence(first: $0, next: \.parent).map(\.key.abridged) } ?? []
            return SourcePosition(
                file: file, line: line, column: column, element: keys.reversed().joined(separator: "."))
        }
    }

    let content: Content
    /// A list or a map that is the value of a key has the place of that key.
    let place: Place
    /// The number of values within, with aliases written out.
    let size: Int
    let depth: Int

    init(_ content: Content, at place: Place) {
        var (size, depth) = (1, 0)
        func count(_ child: Element) { (size, depth) = (size + child.size, max(depth, child.depth)) }
        switch content {
        case .scalar(let text, _): size += text.utf8.count / 32
        case .list(let items): for item in items { count(item) }
        case .map(let entries):
            for (key, value) in entries {
                count(key)
                count(value)
            }
        }
        (self.content, self.place, self.size, self.depth) = (content, place, size, depth + 1)
    }

    var position: SourcePosition { place.position }
    var isPlain: Bool { if case .scalar(_, true) = content { true } else { false } }
    var isMap: Bool { entries != nil }
    var items: [Element]? { if case .list(let items) = content { items } else { nil } }
    var entries: [Entry]? { if case .map(let entries) = content { entries } else { nil } }
    /// The text of any scalar, as for a key; empty for a list or a map.
    var name: String { if case .scalar(let text, _) = content { text } else { "" } }
    /// The text of a scalar that is not null.
    var text: String? { if case .scalar(let text, _) = content, !isNull { text } else { nil } }
    /// Whether it is a key that authors and other tools use for their own ends.
    var isExtension: Bool { name.hasPrefix("_") || name.hasPrefix("x-") }
    var nonNull: Element? { isNull ? nil : self }

    var isNull: Bool {
        guard case .scalar(let text, true) = content, text.utf8.count <= 4 else { return false }
        return text.isEmpty || text == "~" || text == "null" || text == "Null" || text == "NULL"
    }

    /// The entry of a map that has exactly one.
    var onlyEntry: Entry? { entries?.count == 1 ? entries?.first : nil }

    subscript(key: String) -> Element? { entries?.first { $0.key.name == key }?.value }

    /// Whether it is a map whose keys, of which it has some, are all among `keys`.
    func hasOnly(_ keys: [String]) -> Bool {
        entries.map { !$0.isEmpty && $0.allSatisfy { keys.contains($0.key.name) } } ?? false
    }

    /// The value without a type and without functions. A scalar that would print otherwise (`007`, `True`) stays a string.
    var literal: Term {
        switch content {
        case .list(let items): return .list(items.map(\.literal))
        case .map(let entries): return .map(Dictionary(entries.map { ($0.name, $1.literal) }) { first, _ in first })
        case .scalar(let text, let isPlain):
            guard isPlain else { return .string(text) }
            if isNull { return .null }
            if let number = Int(text) { return String(number) == text ? .integer(number) : .string(text) }
            if let truth = Bool(text) { return .boolean(truth) }
            return Primitive.float(text) == nil ? .string(text) : .float(text)
        }
    }

    /// For messages: `a list`, `a map`, or the text in quotes.
    var summary: String { isMap ? "a map" : items != nil ? "a list" : text.map { "\"\($0.abridged)\"" } ?? "nothing" }
}

extension String {
    /// Short enough for a message.
    var abridged: String { utf8.count > 120 ? String(unicodeScalars.prefix(100)) + "…" : self }
}

extension Dictionary where Key == String {
    /// The entries in a fixed order, so that the same template always gives the same result.
    var byName: [(key: String, value: Value)] { sorted { $0.key < $1.key } }
}
