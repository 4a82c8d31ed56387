import AssemblyFile

/// A position in a compose file, or in a file of variables beside it.
struct Place {
    var file: String
    var line: Int?
    var column: Int?
    /// The keys that lead there, such as `services.web.ports[0]`.
    var path: String

    func error(_ text: String) -> AssemblyFileError {
        AssemblyFileError(file: file, line: line, column: column, field: path.isEmpty ? "YAML" : path, text: text)
    }
}

/// A YAML value whose aliases and merge keys are resolved. The value of a key has the key's position.
struct Element {
    typealias Entry = (key: String, value: Element)

    enum Content {
        case null
        case scalar(String)
        case list([Element])
        case map([Entry])
    }

    /// The tags by which a value takes the place of an earlier file's, instead of being merged with it.
    enum Tag: String {
        case reset = "!reset"
        case override = "!override"
    }

    var content: Content
    var place: Place
    /// About the bytes that it takes with its aliases written out.
    var weight = 0
    var depth = 0
    var tag: Tag?

    var isNull: Bool { if case .null = content { true } else { false } }
    var isList: Bool { if case .list = content { true } else { false } }
    var isMap: Bool { if case .map = content { true } else { false } }

    func error(_ text: String) -> AssemblyFileError { place.error(text) }

    /// The value as it is written, before variables are put in.
    func written() throws -> String {
        guard case .scalar(let text) = content else {
            throw error(isNull ? "needs a value" : "must be a single value, not a list or a mapping")
        }
        return text
    }

    func items() throws -> [Element] {
        if isNull { return [] }
        guard case .list(var items) = content else { throw error("must be a list, such as [a, b]") }
        for index in items.indices { items[index].place.path = "\(place.path)[\(index)]" }
        return items
    }

    /// The items of a list, or else the value itself.
    func oneOrMore() throws -> [Element] { isList || isNull ? try items() : [self] }

    func entries() throws -> [Entry] {
        if isNull { return [] }
        guard case .map(var entries) = content else { throw error("must be a mapping, lines of the form `key: value`") }
        for (index, entry) in entries.enumerated() {
            entries[index].value.place.path = place.path.isEmpty ? entry.key : "\(place.path).\(entry.key)"
        }
        return entries
    }

    /// The value of a key; nil if this is no mapping, or the key has no value.
    subscript(key: String) -> Element? {
        (try? entries())?.first { $0.key == key && !$0.value.isNull }?.value
    }

    /// Whether it asks for nothing, as `privileged: false` and `cap_add: []` do.
    var isIdle: Bool {
        switch content {
        case .null: true
        case .scalar(let text): text.isEmpty || text.lowercased() == "false"
        case .list(let items): items.isEmpty
        case .map(let entries): entries.isEmpty
        }
    }

    /// Calls `visit` with each single value within it.
    func forEachScalar(_ visit: (String) -> Void) {
        switch content {
        case .null: break
        case .scalar(let text): visit(text)
        case .list(let items): for item in items { item.forEachScalar(visit) }
        case .map(let entries): for entry in entries { entry.value.forEachScalar(visit) }
        }
    }
}
