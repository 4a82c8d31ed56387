/// Splits a command that is written as one text, as Docker Compose does after it has put the variables in.
///
/// Compose silently drops everything from an unquoted `>`, `|`, `;` or `&` on. That is refused here.
struct CommandWords {
    private static let spaces = " \t\r\n".unicodeScalars
    private static let shellSigns = ";&|<>()`".unicodeScalars

    private var words: [Text] = []
    private var word: Text?
    private var quote: Unicode.Scalar?
    private var isEscaped = false

    static func split(_ text: Text, at place: Place) throws -> [Text] {
        var reader = CommandWords()
        for piece in text.pieces {
            if case .input(_, let value) = piece, value.map(reader.staysWhole) ?? true {
                reader.append(piece)
            } else {
                for scalar in (piece.value ?? "").unicodeScalars { try reader.read(scalar, at: place) }
            }
        }
        guard reader.quote == nil, !reader.isEscaped else {
            throw place.error("a quote is not closed, or the text ends in a backslash; write the words as a list")
        }
        return reader.words + (reader.word.map { [$0] } ?? [])
    }

    /// Whether a variable's value becomes a part of the present word as it is.
    private func staysWhole(_ value: String) -> Bool {
        let scalars = value.unicodeScalars
        if isEscaped { return false }
        if let quote { return !scalars.contains { $0 == quote || ($0 == "\\" && quote == "\"") } }
        if word == nil, scalars.isEmpty || scalars.first == "#" { return false }
        return !scalars.contains {
            Self.spaces.contains($0) || Self.shellSigns.contains($0) || "\\'\"".unicodeScalars.contains($0)
        }
    }

    private mutating func append(_ piece: Text.Piece) {
        if word == nil { word = Text() }
        word?.append(piece)
    }

    private mutating func read(_ scalar: Unicode.Scalar, at place: Place) throws {
        if isEscaped {
            isEscaped = false
            append(.literal(scalar == "n" ? "\n" : scalar == "t" ? "\t" : String(scalar)))
        } else if scalar == "\\", quote != "'" {
            isEscaped = true
        } else if let open = quote {
            if scalar == open { quote = nil } else { append(.literal(String(scalar))) }
        } else if scalar == "'" || scalar == "\"" {
            quote = scalar
            append(.literal(""))
        } else if Self.spaces.contains(scalar) {
            if let word { words.append(word) }
            word = nil
        } else if Self.shellSigns.contains(scalar) || (scalar == "#" && word == nil) {
            throw place.error("\(scalar) needs a shell, and none runs; write `[sh, -c, \"…\"]`, or quote the word")
        } else {
            append(.literal(String(scalar)))
        }
    }
}
