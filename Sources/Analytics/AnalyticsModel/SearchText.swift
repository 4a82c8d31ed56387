/// The text of a search: terms that must all hold for a line, in any case.
///
/// A term is a word, a `"phrase"`, or anything else without a space, such as `10.0.0.7`. It matches whole words, unless
/// it ends with `*`. `field:value` looks in a field of JSON or logfmt, and `-term` excludes lines. The index finds the
/// lines that have the terms' words, and ``accepts(_:)`` checks the rest. Only letters and digits reach the index, so no
/// text is ever its syntax.
public struct SearchText: Sendable {
    /// The FTS5 phrases that a line must have.
    public private(set) var phrases: [String] = []
    private var checks: [SearchTerm] = []

    /// Throws if the text has more than 1,024 bytes or 16 terms.
    public init(_ text: String) throws(QueryError) {
        guard text.utf8.count <= 1_024 else { throw QueryError("text", "search for at most 1024 bytes") }
        var terms: [SearchTerm] = []
        var rest = text.drop(while: \.isWhitespace)
        while !rest.isEmpty {
            terms.append(SearchTerm(popping: &rest))
            rest = rest.drop(while: \.isWhitespace)
        }
        guard terms.count <= 16 else { throw QueryError("text", "give at most 16 words, or quote them as a phrase") }
        phrases = terms.flatMap(\.phrases)
        checks = terms.filter(\.needsLine)
    }

    /// Whether a line that has the ``phrases`` matches.
    public func accepts(_ line: String) -> Bool {
        guard !checks.isEmpty else { return true }
        let text = LineText(line)
        return checks.allSatisfy { $0.accepts(text) }
    }

    /// Joins the arguments of a command line. A shell has removed their quotes, so one with a space is a phrase.
    public static func joining(_ arguments: [String]) -> String {
        arguments.map { argument in
            guard argument.contains(" "), !argument.contains("\"") else { return argument }
            let start = argument.prefixMatch(of: /(?:-(?=[^\s-]))?(?:[\w@][\w.@-]*:(?=\S))?/)?.output ?? ""
            return "\(start)\"\(argument.dropFirst(start.count))\""
        }.joined(separator: " ")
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

    static func isASCII(_ text: String) -> Bool {
        var text = text
        return text.withUTF8 { $0.reduce(0, |) < 0x80 }
    }

    static func isOfWord(_ scalar: Unicode.Scalar) -> Bool {
        if scalar.isASCII { return (scalar.value | 32) &- 97 < 26 || scalar.value &- 48 < 10 }
        return scalar.properties.isAlphabetic || scalar.properties.numericType != nil
    }
}
