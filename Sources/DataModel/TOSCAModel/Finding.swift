/// A place in a template.
public struct SourcePosition: Hashable, Sendable, Codable {
    /// The path from the package's root.
    public var file: String
    /// Counted from 1; 0 stands for the file as a whole.
    public var line: Int
    /// Counted from 1; 0 stands for the line as a whole.
    public var column: Int
    /// The keys that lead there: `topology_template.node_templates.web.type`.
    public var element: String

    public init(file: String, line: Int = 0, column: Int = 0, element: String = "") {
        (self.file, self.line, self.column, self.element) = (file, line, column, element)
    }
}

/// An error or a warning about a template. Its description is one line: `FILE:LINE:COLUMN: ELEMENT: TEXT`.
public struct Finding: Error, Hashable, Sendable, CustomStringConvertible {
    public var position: SourcePosition
    /// Says what is wrong and what to do.
    public var text: String
    /// Other places that take part, such as the definition that a value breaks.
    public var related: [SourcePosition]

    public init(at position: SourcePosition, _ text: String, related: [SourcePosition] = []) {
        (self.position, self.text, self.related) = (position, text, related)
    }

    public var description: String {
        let numbers = [position.line, position.column].prefix { $0 > 0 }.map { ":\($0)" }.joined()
        let element = position.element.isEmpty ? "" : "\(position.element): "
        let others = related.map { $0.file == position.file ? "line \($0.line)" : "\($0.file):\($0.line)" }
        let pointer = others.isEmpty ? "" : " (see \(others.joined(separator: ", ")))"
        // A quoted key or value may hold line feeds and a terminal's escapes.
        let line = "\(position.file)\(numbers): \(element)\(text)\(pointer)".unicodeScalars.map { scalar in
            switch scalar.properties.generalCategory {
            case .control, .lineSeparator, .paragraphSeparator: " " as Unicode.Scalar
            default: scalar
            }
        }
        return String(String.UnicodeScalarView(line))
    }
}
