/// Why a file is no assembly, in one line: `hello.yaml:7:12: components.web.count: "two" is not a whole number …`.
public struct AssemblyFileError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The file's name, as the caller gave it.
    public var file: String
    /// Counted from 1; nil when it is about something that was given beside the file.
    public var line: Int?
    /// Counted from 1, in Unicode scalars.
    public var column: Int?
    /// The field with the fields that it is in: `components.web.count`; `YAML` when there is none yet.
    public var field: String
    /// Says what is wrong and what to do.
    public var text: String
    /// The fault ends when this is given.
    package var missing: MissingValue?

    package init(file: String, line: Int?, column: Int?, field: String, text: String) {
        self.file = file
        self.line = line
        self.column = column
        self.field = field
        self.text = text
    }

    /// Returns the same error, with what it lacks.
    package func lacking(_ value: MissingValue) -> AssemblyFileError {
        var error = self
        error.missing = value
        return error
    }

    public var description: String {
        let place = [line, column].compactMap { $0.map { ":\($0)" } }.joined()
        // A quoted key or value may hold line feeds and worse.
        let line = "\(file)\(place): \(field): \(text)".unicodeScalars.map { scalar in
            switch scalar.properties.generalCategory {
            case .control, .lineSeparator, .paragraphSeparator: " " as Unicode.Scalar
            default: scalar
            }
        }
        return String(String.UnicodeScalarView(line))
    }
}

/// A variable, or a file of variables, without which a project cannot be deployed. One of the two fields is set.
public struct MissingValue: Codable, Hashable, Sendable {
    public var name: String?
    /// The path of an `env_file`.
    public var file: String?

    package init(name: String) { self.name = name }
    package init(file: String) { self.file = file }
}
