/// Characters that word processors, web pages and some keyboards put in place of those that YAML and commands know. On the
/// screen nobody sees the difference, so messages name them.
public enum LookAlike {
    /// A space that separates nothing, or has no width at all; nil for any other character.
    public static func space(_ scalar: Unicode.Scalar) -> String? {
        switch scalar.value {
        case 0xa0, 0x2007, 0x202f: "a no-break space (\(code(scalar)))"
        case 0x2000...0x200a, 0x205f, 0x3000: "an unusual space (\(code(scalar)))"
        case 0x200b, 0x2060, 0xfeff: "a space without width (\(code(scalar)))"
        default: nil
        }
    }

    public static func quote(_ scalar: Unicode.Scalar) -> String? {
        doubleQuotes.contains(scalar) || singleQuotes.contains(scalar)
            ? "the typographic quote \(scalar) (\(code(scalar)))" : nil
    }

    public static func dash(_ scalar: Unicode.Scalar) -> String? {
        "\u{2010}\u{2011}\u{2012}–—\u{2015}\u{2212}".unicodeScalars.contains(scalar)
            ? "the dash \(scalar) (\(code(scalar)))" : nil
    }

    /// The first one in a text that is a space or a quote.
    public static func first(in text: String) -> String? {
        for scalar in text.unicodeScalars {
            if let name = space(scalar) ?? quote(scalar) { return name }
        }
        return nil
    }

    /// Returns a message if an unquoted YAML value has a look-alike that YAML reads as ordinary text; nil otherwise. It
    /// finds a special space at either end, after a colon or a leading dash, or before `#`, and typographic quotes around
    /// the value.
    public static func complaint(aboutPlain text: String) -> String? {
        let scalars = Array(text.unicodeScalars)
        for (index, scalar) in scalars.enumerated() {
            guard let name = space(scalar) else { continue }
            let before = index == 0 ? nil : scalars[index - 1]
            let after = index + 1 == scalars.count ? nil : scalars[index + 1]
            if before == nil || after == nil || before == ":" || after == "#" || (index == 1 && before == "-") {
                return
                    "\(name) is where YAML needs an ordinary one; write that, or put the value in quotes if it belongs to it"
            }
        }
        // A value with further quotes inside is prose, such as “yes” or “no”, so it is accepted.
        if scalars.count > 1, let first = scalars.first, let last = scalars.last, let name = quote(first),
            quote(last) != nil,
            !scalars.dropFirst().dropLast().contains(where: { quote($0) != nil })
        {
            return
                "\(name) does not quote in YAML; write \" instead, or put ' around it all if the quotes belong to the value"
        }
        return nil
    }

    /// Finds a look-alike character that may have caused a YAML error: in the error's line, or in the last line with
    /// content before it. nil if nothing there looks like something else.
    public static func culprit(in text: String, upTo lastLine: Int) -> String? {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).prefix(max(lastLine, 0))
        var isNext = true
        for (index, line) in lines.enumerated().reversed() {
            if let name = first(in: String(line)) { return "line \(index + 1) has \(name), write an ordinary one" }
            if line.hasPrefix("```") { return "remove the line of ```, which is not YAML" }
            let content = line.drop { $0 == " " }
            guard !content.isEmpty, !content.hasPrefix("#") else { continue }
            if !isNext { break }
            isNext = index + 1 == lastLine
        }
        return nil
    }

    /// Whether it may be the apostrophe of a word, which is no quote.
    public static func isSingleQuote(_ scalar: Unicode.Scalar) -> Bool { singleQuotes.contains(scalar) }

    private static let singleQuotes = "‘’‚‛".unicodeScalars
    private static let doubleQuotes = "“”„‟".unicodeScalars

    private static func code(_ scalar: Unicode.Scalar) -> String {
        let digits = String(scalar.value, radix: 16, uppercase: true)
        return "U+" + String(repeating: "0", count: max(0, 4 - digits.count)) + digits
    }
}
