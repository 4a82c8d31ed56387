/// A command that is written as one text.
///
/// It is split as a shell splits: at white space, unless that is quoted (`'…'`, `"…"`) or follows a backslash. Nothing is
/// expanded, as no shell runs. Unquoted shell syntax is therefore refused rather than passed on as an argument
/// (``ShellSyntax``). Quoted characters are plain text.
struct CommandText {
    /// Says what is wrong and what to do.
    struct Complaint: Error { var text: String }

    static func split(_ text: String) throws(Complaint) -> [String] {
        var reader = CommandText(text)
        return try reader.words()
    }

    /// A word as it is read. ``ShellSyntax`` judges its unquoted characters.
    struct Word {
        struct Character {
            var scalar: Unicode.Scalar
            var isQuoted: Bool
        }
        var characters: [Character] = []
        /// Also for an empty one: `''`.
        var isQuoted = false
        var isFirst = false
    }

    private let text: [Unicode.Scalar]
    private var index = 0

    private init(_ text: String) { self.text = Array(text.unicodeScalars) }

    private var next: Unicode.Scalar? { index < text.count ? text[index] : nil }

    private mutating func nextScalar() -> Unicode.Scalar? {
        defer { index += 1 }
        return next
    }

    private mutating func words() throws(Complaint) -> [String] {
        var words: [String] = []
        while skipSpace() {
            let word = try word(isFirst: words.isEmpty)
            if let complaint = ShellSyntax.complaint(about: word) { throw Complaint(text: complaint) }
            words.append(String(String.UnicodeScalarView(word.characters.map(\.scalar))))
        }
        return words
    }

    private func isSpace(_ scalar: Unicode.Scalar) -> Bool { [" ", "\t", "\n", "\r"].contains(scalar) }

    /// - Returns: whether another word follows.
    private mutating func skipSpace() -> Bool {
        while let scalar = next, isSpace(scalar) || isLineJoint { index += scalar == "\\" ? 2 : 1 }
        return next != nil
    }

    /// A backslash at the end of a line joins it with the next one.
    private var isLineJoint: Bool { next == "\\" && index + 1 < text.count && text[index + 1] == "\n" }

    private mutating func word(isFirst: Bool) throws(Complaint) -> Word {
        var word = Word(isFirst: isFirst)
        func append(_ scalar: Unicode.Scalar, quoted: Bool) {
            word.characters.append(.init(scalar: scalar, isQuoted: quoted))
            word.isQuoted = word.isQuoted || quoted
        }
        while let scalar = next, !isSpace(scalar) {
            if isLineJoint {
                index += 2
                continue
            }
            index += 1
            switch scalar {
            case "\\":
                guard let escaped = nextScalar() else {
                    throw Complaint(text: "ends in a backslash; write two for one, or put it in single quotes")
                }
                append(escaped, quoted: true)
            case "'", "\"":
                word.isQuoted = true
                for quoted in try quoted(by: scalar) { append(quoted, quoted: true) }
            default: append(scalar, quoted: false)
            }
        }
        return word
    }

    /// Reads up to the closing quote.
    private mutating func quoted(by quote: Unicode.Scalar) throws(Complaint) -> [Unicode.Scalar] {
        var result: [Unicode.Scalar] = []
        while let scalar = nextScalar() {
            if scalar == quote { return result }
            guard quote == "\"", scalar == "\\", let escaped = nextScalar() else {
                result.append(scalar)
                continue
            }
            // Within double quotes a backslash stands for itself before anything else (POSIX shell, 2.2.3).
            if escaped == "\n" { continue }
            if !["\"", "\\", "$", "`"].contains(escaped) { result.append("\\") }
            result.append(escaped)
        }
        throw Complaint(text: "the quote \(quote) is not closed; add one, or write \\\(quote)")
    }
}
