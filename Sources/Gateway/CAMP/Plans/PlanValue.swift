import AssemblyFile
import AssemblySources
import LaunchModel
import TOSCAModel
import YAMLInput

/// A value of a plan, with its place. It nests no deeper than `YAMLDocument` allows.
struct PlanValue {
    static let file = "camp.yaml"

    private let node: YAMLNode
    private let mark: YAMLMark?
    /// The keys that lead to it: `artifacts[0].content`.
    let path: String

    static func parse(_ bytes: [UInt8]) throws -> PlanValue {
        let root = try YAMLDocument.compose(bytes, file: file)
        return PlanValue(node: root, mark: root.mark, path: "")
    }

    func complaint(_ text: String) -> SourceError {
        let position = SourcePosition(file: Self.file, line: mark?.line ?? 0, column: mark?.column ?? 0, element: path)
        return SourceError([Remark(Finding(at: position, text))])
    }

    // MARK: Reading

    var isScalar: Bool { node.scalar != nil }

    private var isNull: Bool { node.isNull }

    func text() throws -> String {
        guard let scalar = node.scalar else { throw complaint("must be a single value, not a list or a mapping") }
        return scalar.string
    }

    func items() throws -> [PlanValue] {
        guard let items = node.sequence else { throw complaint("must be a list, lines that begin with `- `") }
        return items.enumerated().map { PlanValue(node: $1, mark: $1.mark, path: "\(path)[\($0)]") }
    }

    /// The entries of a mapping, in the order of the file.
    func entries() throws -> [(key: String, value: PlanValue)] {
        guard let mapping = node.mapping else { throw complaint("must be a mapping, lines of the form `key: value`") }
        return try mapping.map { key, value in
            guard let name = key.scalar?.string else { throw complaint("a key must be a plain word") }
            return (name, PlanValue(node: value, mark: key.mark, path: path(to: name)))
        }
    }

    /// The entries that have a value. Each key must be known.
    func fields(_ known: [String]) throws -> [String: PlanValue] {
        var fields: [String: PlanValue] = [:]
        for (key, value) in try entries() {
            guard known.contains(key) else {
                let likely = Spelling.nearest(to: key, among: known).map { "did you mean \($0)?" }
                throw value.complaint(
                    "there is no such key; \(likely ?? "the keys here are \(known.joined(separator: ", "))")")
            }
            if !value.isNull { fields[key] = value }
        }
        return fields
    }

    func required(_ key: String, example: String) throws -> PlanValue {
        if let value = try entries().first(where: { $0.key == key })?.value, !value.isNull { return value }
        throw PlanValue(node: node, mark: mark, path: path(to: key)).complaint("is missing; write `\(key): \(example)`")
    }

    /// Returns the deepest value on the way to `rest`, which continues this value's path.
    func descendant(_ rest: Substring) -> PlanValue {
        let children = (try? items()) ?? (try? entries().map(\.value)) ?? []
        for child in children {
            if let further = (path + rest).path(below: child.path) { return child.descendant(further) }
        }
        return self
    }

    /// Keys are cut, because each value below a key has a copy of it.
    private func path(to key: String) -> String {
        (path.isEmpty ? "" : "\(path).") + String(key.unicodeScalars.prefix(64))
    }

    // MARK: Writing

    /// The value as it is shown. A number that would print otherwise (`007`) stays a text.
    func json() throws -> JSONTree {
        if isNull { return .null }
        if node.sequence != nil { return .array(try items().map { try $0.json() }) }
        guard let scalar = node.scalar else {
            return .object(Dictionary(try entries().map { ($0, try $1.json()) }) { first, _ in first })
        }
        let text = scalar.string
        guard scalar.isPlain else { return .text(text) }
        if let whole = Int64(text), String(whole) == text { return .whole(whole) }
        if let number = Double(text), number.isFinite, String(number) == text { return .number(number) }
        return Bool(text).map(JSONTree.truth) ?? .text(text)
    }

    /// The value as one line of YAML. Unlike ``json()`` it keeps the order of keys, which matters for ports.
    func yaml() throws -> String {
        if let scalar = node.scalar { return isNull ? scalar.string : scalar.string.quoted }
        if node.sequence != nil {
            return "[\(try items().map { try $0.isScalar ? $0.text().quoted : $0.yaml() }.joined(separator: ", "))]"
        }
        return "{\(try entries().map { "\($0.quoted): \(try $1.yaml())" }.joined(separator: ", "))}"
    }
}

extension String {
    /// The text in YAML's double quotes.
    var quoted: String {
        var result = "\""
        for scalar in unicodeScalars {
            if (" "..."~").contains(scalar), scalar != "\"", scalar != "\\" {
                result.unicodeScalars.append(scalar)
            } else {
                result += "\\U" + ("0000000" + String(scalar.value, radix: 16)).suffix(8)
            }
        }
        return result + "\""
    }

    /// Returns the rest of this path of keys, if it is `parent` or lies below it.
    func path(below parent: String) -> Substring? {
        let rest = dropFirst(parent.count)
        return hasPrefix(parent) && ".[".contains(rest.first ?? ".") ? rest : nil
    }
}
