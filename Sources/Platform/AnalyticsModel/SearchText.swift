/// The text of a search: terms that must all occur in a line, in any case.
///
/// A term is a word, a `"phrase"`, or anything else without a space, such as `10.0.0.7`. It matches whole words, unless
/// it ends with `*`. The index finds the lines that have a term's words in a row, and ``accepts(_:)`` then checks the
/// signs between them. Only letters and digits reach the index, so no text is ever its syntax.
public struct SearchText: Sendable {
    /// The FTS5 phrases that a line must have.
    public private(set) var phrases: [String] = []
    private var literals: [String] = []

    /// Throws if the text has more than 1,024 bytes or 16 terms.
    public init(_ text: String) throws(QueryError) {
        guard text.utf8.count <= 1_024 else { throw QueryError("text", "search for at most 1024 bytes") }
        let terms = Self.terms(in: text)
        guard terms.count <= 16 else { throw QueryError("text", "give at most 16 words, or quote them as a phrase") }
        for (whole, isQuoted) in terms {
            let isPrefix = !isQuoted && whole.hasSuffix("*") && !whole.allSatisfy { $0 == "*" }
            let term = (isPrefix ? String(whole.dropLast()) : whole).lowercased()
            let folded = Self.fold(term).unicodeScalars
            let words = folded.split { !Self.isOfWord($0) }.map(String.init)
            let isOpen = isPrefix && folded.last.map(Self.isOfWord) == true
            if !words.isEmpty { phrases.append("\"\(words.joined(separator: " "))\"\(isOpen ? "*" : "")") }
            literals += term.unicodeScalars.split(whereSeparator: \.properties.isWhitespace)
                .filter { !$0.allSatisfy(Self.isOfWord) }.map(String.init)
        }
    }

    /// Whether a line that has the ``phrases`` also has the terms' other signs.
    public func accepts(_ line: String) -> Bool {
        guard !literals.isEmpty else { return true }
        let plain = Self.removingColours(line)
        let bytes =
            Self.isASCII(plain) ? plain.utf8.map { $0 &- 65 < 26 ? $0 | 32 : $0 } : Array(plain.lowercased().utf8)
        return literals.allSatisfy { literal in
            let first = literal.utf8.first
            return bytes.indices.contains { bytes[$0] == first && bytes[$0...].starts(with: literal.utf8) }
        }
    }

    /// Quotes mark a phrase only around whole terms, so that `"user":"ann"` is found as it is written.
    private static func terms(in text: String) -> [(text: String, isQuoted: Bool)] {
        var terms: [(String, Bool)] = []
        var rest = text.drop(while: \.isWhitespace)
        while !rest.isEmpty {
            let inner = rest.dropFirst().prefix { $0 != "\"" }
            let after = rest[inner.endIndex...]
            let isQuoted = rest.first == "\"" && !after.isEmpty && after.dropFirst().first?.isWhitespace != false
            let term = isQuoted ? inner : rest.prefix { !$0.isWhitespace }
            terms.append((String(term), isQuoted))
            rest = rest[term.endIndex...].dropFirst(isQuoted ? 1 : 0).drop(while: \.isWhitespace)
        }
        return terms
    }

    /// Prepares a text for FTS5's tokenizer `ascii`, which knows nothing of other letters and signs. In scripts that
    /// are written without spaces, each character becomes a word.
    static func fold(_ text: String) -> String {
        guard !isASCII(text) else { return text }
        var folded = String.UnicodeScalarView()
        for scalar in text.lowercased().unicodeScalars {
            switch scalar.value {
            case _ where !isOfWord(scalar): folded.append(" ")
            case 0xE00...0xEFF, 0x3000...0x9FFF, 0xAC00...0xD7FF, 0x20000...0x3FFFF: folded += [" ", scalar, " "]
            default: folded.append(scalar)
            }
        }
        return String(folded)
    }

    /// Removes a terminal's control sequences, whose last letter would stick to the next word.
    public static func removingColours(_ text: String) -> String {
        var text = text
        guard text.withUTF8({ $0.contains(0x1B) }) else { return text }
        var plain: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            if byte == 0x1B, rest.first == UInt8(ascii: "[") {
                rest = rest.dropFirst().drop { (0x20..<0x40).contains($0) }.dropFirst()
            } else {
                plain.append(byte)
            }
        }
        return String(decoding: plain, as: UTF8.self)
    }

    private static func isASCII(_ text: String) -> Bool {
        var text = text
        return text.withUTF8 { $0.reduce(0, |) < 0x80 }
    }

    private static func isOfWord(_ scalar: Unicode.Scalar) -> Bool {
        if scalar.isASCII { return (scalar.value | 32) &- 97 < 26 || scalar.value &- 48 < 10 }
        return scalar.properties.isAlphabetic || scalar.properties.numericType != nil
    }
}
