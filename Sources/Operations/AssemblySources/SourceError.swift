import AssemblyFile
import TOSCAModel

/// Why a file cannot become an assembly.
public struct SourceError: Error, Sendable, CustomStringConvertible {
    /// At least one. The reader of our own form stops at the first.
    public var errors: [Remark]
    /// Names the file in the sentence that counts several errors.
    var subject = "the template"
    /// A path that the sender of an archive has left out, and that the reading needs.
    public var leftOut: String?

    public init(_ errors: [Remark]) { self.errors = errors }

    /// For a text that says itself what it is about.
    package init(file: String, field: String = "", _ text: String) {
        errors = [Remark(file: file, element: field, text: text, message: text)]
    }

    /// Takes any failure of reading `file`.
    init(_ error: any Error, file: String) {
        switch error {
        case let error as SourceError: self = error
        case let error as AssemblyFileError: self.init([Remark(error)])
        default: self.init(file: file, "\(error)")
        }
    }

    public var description: String { errors.count == 1 ? errors[0].message : "\(subject) has \(errors.count) errors" }
}

/// An error or a warning, with its place.
public struct Remark: Codable, Hashable, Sendable {
    public var file: String
    public var line: Int?
    public var column: Int?
    /// The keys that lead to the place; empty for the file as a whole.
    public var element: String
    public var text: String
    /// All of it in one line, as it is printed for people.
    public var message: String
    /// The fault ends when this is given.
    public var missing: MissingValue?

    /// The element, for an answer that must name a field.
    public var field: String { element.isEmpty ? "file" : element }
}

extension Remark {
    package init(_ finding: Finding) {
        let position = finding.position
        self.init(
            file: position.file, line: position.line > 0 ? position.line : nil,
            column: position.column > 0 ? position.column : nil, element: position.element, text: finding.text,
            message: finding.description)
    }

    package init(_ error: AssemblyFileError) {
        self.init(
            file: error.file, line: error.line, column: error.column, element: error.field, text: error.text,
            message: error.description)
        missing = error.missing
    }
}
