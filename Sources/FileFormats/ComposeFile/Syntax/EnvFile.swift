import AssemblyFile
import TextParsing

/// Reads lines of `NAME=VALUE`, for `.env`, `env_file`, `megam env import` and `--inputs`. Its errors never quote a value.
public struct EnvFile {
    /// The meaning of a file. Both were released, so both stay.
    public enum Mode: Sendable {
        /// That of Docker Compose, in which `$` begins a variable.
        case compose
        /// That of `--inputs`, in which `$` is itself.
        case literal
    }

    struct Entry {
        var name: String
        /// nil for a name alone, which passes a variable on.
        var value: Template?
        var place: Place
    }

    private static let escapes: [Unicode.Scalar: String] = [
        "a": "\u{7}", "b": "\u{8}", "f": "\u{C}", "n": "\n", "r": "\r", "t": "\t", "v": "\u{B}", "\"": "\"",
        "\\": "\\", "$": "$$",
    ]

    private static let literalEscapes: [Unicode.Scalar: String] = [
        "n": "\n", "r": "\r", "t": "\t", "\"": "\"", "\\": "\\", "$": "$", "`": "`",
    ]

    private let mode: Mode
    private var rest: Substring.UnicodeScalarView
    private var line = 1

    private init(_ text: Substring, mode: Mode) {
        self.mode = mode
        rest = text.unicodeScalars
    }

    /// Returns the values of a file on its own. The last line of a name counts, and a name without a value is left out.
    ///
    /// - Throws: `AssemblyFileError`, also for a line that uses a variable which no line above it sets.
    public static func values(of bytes: [UInt8], file: String, mode: Mode) throws -> [String: String] {
        let entries = try Self.entries(of: bytes, file: file, mode: mode)
        let variables = Variables(given: [:], around: ComposeFile.Surroundings())
        try variables.readDotenv(entries)
        let lacking = Array(variables.unset.values) + Array(variables.missing.values)
        if var first = lacking.min(by: { ($0.line ?? 0) < ($1.line ?? 0) }) {
            first.text = "uses a variable that no line above sets; put the value in single quotes if its $ is meant"
            throw first
        }
        var values: [String: String] = [:]
        for entry in entries { values[entry.name] = variables.value(of: entry.name) }
        return values
    }

    /// Returns the names to which the two modes give different values, sorted. A file that Compose refuses has none.
    public static func namesReadDifferently(in bytes: [UInt8]) -> [String] {
        let variables = Variables(given: [:], around: ComposeFile.Surroundings())
        guard let literal = try? values(of: bytes, file: "", mode: .literal),
            let entries = try? Self.entries(of: bytes, file: ""), (try? variables.readDotenv(entries)) != nil
        else { return [] }
        return literal.filter { variables.value(of: $0.key) != $0.value }.keys.sorted()
    }

    /// Whether a line begins with `NAME=` or `export NAME =`.
    public static func isAssignment(_ line: Substring) -> Bool {
        var reader = EnvFile(line, mode: .literal)
        return !reader.name().isEmpty && reader.rest.first == "="
    }

    static func entries(of bytes: [UInt8], file: String, mode: Mode = .compose) throws -> [Entry] {
        let text: String
        do { text = try TextFile.decode(bytes) } catch {
            throw Place(file: file, line: error.line, path: "variables").error(error.text)
        }
        var reader = EnvFile(text[...], mode: mode)
        var entries: [Entry] = []
        while true {
            reader.skip { $0 == "\n" || isBlank($0) || (mode == .literal && $0.properties.isWhitespace) }
            guard let first = reader.rest.first else { return entries }
            if first != "#" { entries.append(try reader.entry(in: file)) }
            reader.skip { $0 != "\n" }
        }
    }

    private mutating func entry(in file: String) throws -> Entry {
        var place = Place(file: file, line: line, path: "variables")
        let name = self.name()
        if mode == .compose, rest.first ?? "\n" == "\n" { return Entry(name: name, place: place) }
        let sign = rest.popFirst()
        guard !name.isEmpty, sign == "=" || (sign == ":" && mode == .compose) else {
            throw place.error("write the line as NAME=VALUE")
        }
        place.path = name
        let followsBlank = !skip(while: Self.isBlank).isEmpty
        guard let quote = rest.first, quote == "'" || quote == "\"" else {
            return Entry(name: name, value: try plainValue(at: place, followsBlank: followsBlank), place: place)
        }
        return Entry(name: name, value: try value(in: quote, at: place), place: place)
    }

    /// Reads a name with its `export`, and the blanks after it.
    private mutating func name() -> String {
        let isInName: (Unicode.Scalar) -> Bool = { [mode] scalar in
            Self.isInName(scalar) && (mode == .compose || (scalar != "[" && scalar != "]"))
        }
        var name = skip(while: isInName)
        if !skip(while: Self.isBlank).isEmpty, name == "export", rest.first.map(isInName) == true {
            name = skip(while: isInName)
            skip(while: Self.isBlank)
        }
        return name
    }

    /// A `#` within a word is part of the value. Compose begins a comment only after a space within the value.
    private mutating func plainValue(at place: Place, followsBlank: Bool) throws -> Template {
        let isLiteral = mode == .literal
        var mayBeComment = isLiteral && followsBlank
        var text = skip { scalar in
            defer { mayBeComment = isLiteral ? Self.isBlank(scalar) : scalar == " " }
            return scalar != "\n" && !(scalar == "#" && mayBeComment)
        }.unicodeScalars
        while let last = text.last, isLiteral ? Self.isBlank(last) : last.properties.isWhitespace { text.removeLast() }
        if isLiteral { return Template(literal: String(text)) }
        if let complaint = LookAlike.complaint(aboutPlain: String(text)) { throw place.error(complaint) }
        return try Template(String(text), at: place)
    }

    private mutating func value(in quote: Unicode.Scalar, at place: Place) throws -> Template {
        let isLiteral = mode == .literal
        var escapes = isLiteral ? Self.literalEscapes : Self.escapes
        if quote == "'" { escapes = isLiteral ? [:] : ["'": "'", "\\": "\\\\"] }
        rest.removeFirst()
        var text = ""
        while true {
            guard let scalar = rest.popFirst() else {
                throw place.error(
                    isLiteral ? "the quote of \(place.path) is not closed" : "its quote is not closed; add one")
            }
            if scalar == quote { break }
            if scalar == "\n" { line += 1 }
            if scalar == "\\", let next = rest.first, let meant = escapes[next] {
                rest.removeFirst()
                text += meant
            } else {
                text.unicodeScalars.append(scalar)
            }
        }
        skip(while: Self.isBlank)
        guard rest.first ?? "\n" == "\n" || rest.first == "#" else {
            let fault = "has text after its closing quote; put the whole value in the other kind of quotes"
            throw place.error(isLiteral ? "\(place.path) \(fault)" : fault)
        }
        return quote == "'" || isLiteral ? Template(literal: text) : try Template(text, at: place)
    }

    @discardableResult
    private mutating func skip(while holds: (Unicode.Scalar) -> Bool) -> String {
        var skipped = String.UnicodeScalarView()
        while let scalar = rest.first, holds(scalar) {
            if scalar == "\n" { line += 1 }
            skipped.append(rest.removeFirst())
        }
        return String(skipped)
    }

    private static func isBlank(_ scalar: Unicode.Scalar) -> Bool { scalar == " " || scalar == "\t" }

    private static func isInName(_ scalar: Unicode.Scalar) -> Bool {
        Template.isInName(scalar) || scalar.properties.isAlphabetic || "-.[]".unicodeScalars.contains(scalar)
    }
}
