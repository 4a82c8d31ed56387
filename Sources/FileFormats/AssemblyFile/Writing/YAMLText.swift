import LaunchModel

/// A YAML value in the layout of the manual's examples.
enum YAMLText {
    case null
    case text(String)
    /// A text that a reader would put inputs into. ``resolvingValues(at:_:)`` turns it into `text`.
    case value(String)
    /// A `value` with references such as `${db.host}`, which stay as they are.
    case template(String)
    case list([YAMLText])
    /// Entries without a value are left out.
    case mapping([(String, YAMLText?)])

    /// The lines of a mapping; none for any other value.
    var lines: [String] {
        entries.flatMap { key, value -> [String] in
            let (key, inner) = (Self.scalar(key), value.lines)
            if case .null = value { return ["\(key):"] }
            return inner.isEmpty ? ["\(key): \(value.inline)"] : ["\(key):"] + inner.map { "  " + $0 }
        }
    }

    /// Replaces each `value` with the text that `resolve` returns for it and for the keys that lead to it.
    func resolvingValues(at path: [String] = [], _ resolve: ([String], String) -> String) -> YAMLText {
        switch self {
        case .null, .text: self
        case .value(let text): .text(resolve(path, text))
        case .template(let text): .text(EnvironmentTemplate(text).mappingLiterals { resolve(path, $0) })
        case .list(let elements): .list(elements.enumerated().map { $1.resolvingValues(at: path + ["\($0)"], resolve) })
        case .mapping: .mapping(entries.map { ($0, $1.resolvingValues(at: path + [$0], resolve)) })
        }
    }

    /// nil for an empty list or mapping.
    var unlessEmpty: YAMLText? {
        if case .list(let elements) = self { elements.isEmpty ? nil : self } else { entries.isEmpty ? nil : self }
    }

    private var entries: [(String, YAMLText)] {
        guard case .mapping(let entries) = self else { return [] }
        return entries.compactMap { key, value in value.map { (key, $0) } }
    }

    private var inline: String {
        switch self {
        case .null: "null"
        case .text(let text), .value(let text), .template(let text): Self.scalar(text)
        case .list(let elements): "[\(elements.map(\.inline).joined(separator: ", "))]"
        case .mapping: "{\(entries.map { "\(Self.scalar($0)): \($1.inline)" }.joined(separator: ", "))}"
        }
    }

    private static func scalar(_ text: String) -> String {
        let isWord = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/._-".contains($0)) }
        if isWord, !["", "-", "null"].contains(text.lowercased()) { return text }
        let scalars = text.unicodeScalars
        if scalars.allSatisfy({ isPrintable($0) && $0 != "'" }) { return "'\(text)'" }
        let escaped = scalars.map { scalar -> String in
            if scalar == "\n" { return "\\n" }
            if scalar == "\"" || scalar == "\\" { return "\\\(scalar)" }
            let digits = String(scalar.value, radix: 16)
            return isPrintable(scalar)
                ? String(scalar) : "\\U" + String(repeating: "0", count: 8 - digits.count) + digits
        }
        return "\"\(escaped.joined())\""
    }

    private static func isPrintable(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator, .unassigned: false
        default: true
        }
    }
}
