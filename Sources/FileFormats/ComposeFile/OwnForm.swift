/// A mapping of our own form of file. Each entry remembers the place in the compose file that it comes from.
struct OwnForm {
    enum Value {
        case null
        /// A text in which our own reader puts inputs.
        case text(String)
        case list([Value])
        case map(OwnForm)

        init(_ text: Text) { self = .text(text.ownForm(isOwnForm: false)) }
        init(_ literal: String) { self.init(Text(literal)) }
    }

    private(set) var entries: [(key: String, value: Value, origin: Place)] = []
    private var positions: [String: Int] = [:]

    subscript(key: String) -> Value? { positions[key].map { entries[$0].value } }

    /// Sets an entry. A mapping is merged into a mapping that is there already.
    mutating func set(_ key: String, _ value: Value, from origin: Place) {
        guard let index = positions[key] else {
            positions[key] = entries.count
            return entries.append((key, value, origin))
        }
        guard case .map(var merged) = entries[index].value, case .map(let more) = value else {
            entries[index] = (key, value, origin)
            return
        }
        // Releasing the old value first lets the mapping grow in place.
        entries[index].value = .null
        for entry in more.entries { merged.set(entry.key, entry.value, from: entry.origin) }
        entries[index].value = .map(merged)
    }

    /// Sets an entry within mappings, which are made as needed.
    mutating func set(_ path: [String], _ value: Value, from origin: Place) {
        guard let key = path.first else { return }
        var inner = OwnForm()
        inner.set(Array(path.dropFirst()), value, from: origin)
        set(key, path.count == 1 ? value : .map(inner), from: origin)
    }

    /// The lines of YAML. A list takes one line, so each line has one origin.
    func lines(indent: String = "") -> [(text: String, origin: Place)] {
        var lines: [(text: String, origin: Place)] = []
        for (key, value, origin) in entries {
            if case .map(let inner) = value, !inner.entries.isEmpty {
                lines.append(("\(indent)\(Self.scalar(key)):", origin))
                lines += inner.lines(indent: indent + "  ")
            } else {
                lines.append(("\(indent)\(Self.scalar(key)): \(Self.inline(value))", origin))
            }
        }
        return lines
    }

    private static func inline(_ value: Value) -> String {
        switch value {
        case .null: return "null"
        case .text(let text): return scalar(text)
        case .list(let items): return "[\(items.map(inline).joined(separator: ", "))]"
        case .map(let inner):
            let pairs = inner.entries.map { "\(scalar($0.key)): \(inline($0.value))" }
            return "{\(pairs.joined(separator: ", "))}"
        }
    }

    private static func scalar(_ text: String) -> String {
        let scalars = text.unicodeScalars
        let isWord = scalars.allSatisfy { Template.isInName($0) || "/.-".unicodeScalars.contains($0) }
        if isWord, !["", "-", "null"].contains(text.lowercased()) { return text }
        var quoted = "\""
        for scalar in scalars {
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator, .unassigned, .privateUse:
                let digits = String(scalar.value, radix: 16)
                quoted += scalar == "\n" ? "\\n" : "\\U" + String(repeating: "0", count: 8 - digits.count) + digits
            default: quoted += (scalar == "\"" || scalar == "\\" ? "\\" : "") + String(scalar)
            }
        }
        return quoted + "\""
    }
}
