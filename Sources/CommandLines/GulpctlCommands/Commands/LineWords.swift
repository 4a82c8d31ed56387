import TextParsing

/// The words of a typed line.
enum LineWords {
    /// Words are apart by white space. A word that begins with a single quote runs to the next one. A word that begins
    /// with a double quote is a Go string, with its escapes. Quotes inside a word are part of it; a quote that nothing
    /// closes is passed over.
    static func split(_ line: [UInt8]) throws(CommandFailure) -> [[UInt8]] {
        var words: [[UInt8]] = []
        var rest = line[...]
        while let first = rest.first {
            switch first {
            case _ where isSpace(first): rest.removeFirst()
            case UInt8(ascii: "'"), UInt8(ascii: "\""):
                guard let end = end(of: rest) else {
                    rest.removeFirst()
                    break
                }
                words.append(try unquoted(rest[...end]))
                rest = rest[(end + 1)...]
            default:
                let word = rest.prefix { !isSpace($0) }
                words.append(Array(word))
                rest = rest[word.endIndex...]
            }
        }
        return words
    }

    /// Where the quote is that closes the one that `text` begins with. A backslash protects one in double quotes.
    private static func end(of text: ArraySlice<UInt8>) -> Int? {
        var index = text.startIndex + 1
        while index < text.endIndex {
            if text[index] == text.first { return index }
            let isEscape = text[index] == UInt8(ascii: "\\") && text.first == UInt8(ascii: "\"")
            index += isEscape ? 2 : 1
        }
        return nil
    }

    private static func unquoted(_ word: ArraySlice<UInt8>) throws(CommandFailure) -> [UInt8] {
        if word.first == UInt8(ascii: "'") { return Array(word.dropFirst().dropLast()) }
        var text = String(decoding: word, as: UTF8.self)[...]
        // As etcdctl says it.
        guard let bytes = GoQuotedText.unquotePrefix(of: &text) else {
            throw CommandFailure("invalid syntax", .invalidInput)
        }
        return bytes
    }

    private static func isSpace(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: " ") || (byte >= 0x09 && byte <= 0x0d)
    }
}
