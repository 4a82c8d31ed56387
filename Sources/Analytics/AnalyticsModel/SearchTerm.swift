/// Words in a row with the signs between them, such as `refused`, `10.0.0.7` or `conn*`.
struct WordPattern: Sendable {
    /// Folded, in lower case.
    let words: [String]
    /// Whether the last word may go on.
    private let isOpen: Bool
    /// The parts with signs, which the index does not know.
    private let literals: [[UInt8]]

    init(_ text: Substring, isQuoted: Bool) {
        let isPrefix = !isQuoted && text.hasSuffix("*") && !text.allSatisfy { $0 == "*" }
        let term = (isPrefix ? text.dropLast() : text).lowercased()
        let folded = SearchText.fold(term).unicodeScalars
        words = folded.split { !SearchText.isOfWord($0) }.map(String.init)
        isOpen = isPrefix && folded.last.map(SearchText.isOfWord) == true
        literals = term.unicodeScalars.split(whereSeparator: \.properties.isWhitespace)
            .filter { !$0.allSatisfy(SearchText.isOfWord) }.map { Array(String($0).utf8) }
    }

    /// The FTS5 phrase of its words; nil if it has only signs.
    var phrase: String? { words.isEmpty ? nil : "\"\(words.joined(separator: " "))\"\(isOpen ? "*" : "")" }

    var hasSigns: Bool { !literals.isEmpty }

    func signsOccur(in text: String) -> Bool {
        let bytes = hasSigns ? Self.lowercased(text) : []
        return literals.allSatisfy { literal in
            let first = literal.first
            return bytes.indices.contains { bytes[$0] == first && bytes[$0...].starts(with: literal) }
        }
    }

    /// Decides without the index what the index and ``signsOccur(in:)`` decide together.
    func occurs(in text: String) -> Bool {
        guard signsOccur(in: text) else { return false }
        guard !words.isEmpty else { return true }
        let found = Self.lowercased(SearchText.fold(text)).split { $0 < 128 && !SearchText.isOfWord(.init($0)) }
        return found.indices.dropLast(words.count - 1).contains { start in
            words.indices.allSatisfy { index in
                let (word, wanted) = (found[start + index], words[index].utf8)
                return isOpen && index == words.count - 1 ? word.starts(with: wanted) : word.elementsEqual(wanted)
            }
        }
    }

    private static func lowercased(_ text: String) -> [UInt8] {
        SearchText.isASCII(text) ? text.utf8.map { $0 &- 65 < 26 ? $0 | 32 : $0 } : Array(text.lowercased().utf8)
    }
}

/// One term of a search: a ``WordPattern``, perhaps with a field's name before it, and perhaps excluded.
struct SearchTerm: Sendable {
    private let isExcluded: Bool
    /// The term as it is written. `db:5432` is also found where it is no field.
    private let written: WordPattern
    /// The name in lower case, and the value, which is nil for `name:*`.
    private let field: (name: String, value: WordPattern?)?

    /// Removes the term at the start of `rest`, which is no white space.
    init(popping rest: inout Substring) {
        // `--verbose` and `->` stand for themselves.
        let word = rest.prefix { !$0.isWhitespace }
        isExcluded =
            word.hasPrefix("-") && !word.hasPrefix("--")
            && (word.hasPrefix("-\"") || word.unicodeScalars.contains(where: SearchText.isOfWord))
        if isExcluded { rest = rest.dropFirst() }
        let name = rest.prefix { $0.utf8.allSatisfy(LineFields.isOfKey) && !$0.isWhitespace }
        let afterName = rest[name.endIndex...]
        guard !name.isEmpty, afterName.first == ":", afterName.dropFirst().first?.isWhitespace == false else {
            let (text, isQuoted) = Self.popText(&rest)
            written = WordPattern(text, isQuoted: isQuoted)
            field = nil
            return
        }
        rest = afterName.dropFirst()
        let (value, isQuoted) = Self.popText(&rest)
        written = WordPattern("\(name):\(value)"[...], isQuoted: isQuoted)
        field = (name.lowercased(), value == "*" && !isQuoted ? nil : WordPattern(value, isQuoted: isQuoted))
    }

    /// The FTS5 phrases that every matching line has.
    var phrases: [String] {
        if isExcluded { return [] }
        guard let field else { return written.phrase.map { [$0] } ?? [] }
        // The keys of a nested field such as `http.status` need not be adjacent in the line, so each word is a separate
        // phrase.
        let names = WordPattern(field.name[...], isQuoted: true).words.map { "\"\($0)\"" }
        return names + (field.value?.phrase.map { [$0] } ?? [])
    }

    /// Whether the ``phrases`` leave anything to check.
    var needsLine: Bool { isExcluded || field != nil || written.hasSigns }

    /// Whether a line that has the ``phrases`` matches.
    func accepts(_ line: LineText) -> Bool {
        let forms = [line.plain, line.decoded].compactMap(\.self)
        guard isExcluded || field != nil else { return forms.contains(where: written.signsOccur) }
        return (forms.contains(where: written.occurs) || hasField(line.plain)) != isExcluded
    }

    /// `status` also names the `status` within `http`.
    private func hasField(_ line: String) -> Bool {
        guard let field else { return false }
        let name = Array(field.name.utf8)
        var isFound = false
        LineFields.visit(Array(line.utf8)[...]) { keys, value in
            guard Self.path(keys, endsWith: name) else { return true }
            isFound = field.value?.occurs(in: SearchText.removingColours(LineFields.unescaped(value))) ?? true
            return !isFound
        }
        return isFound
    }

    /// Compares from the end, so that a long key costs nothing.
    private static func path(_ keys: [LineFields.Bytes], endsWith name: [UInt8]) -> Bool {
        let dot = UInt8(ascii: ".")
        var rest = name[...]
        for key in keys.reversed() {
            for byte in key.reversed() {
                guard let wanted = rest.popLast() else { return byte == dot }
                guard wanted == (byte &- 65 < 26 ? byte | 32 : byte) else { return false }
            }
            guard let separator = rest.popLast() else { return true }
            guard separator == dot else { return false }
        }
        return false
    }

    /// Quotes mark a phrase only around the whole text, so that `"user":"ann"` is found as it is written.
    private static func popText(_ rest: inout Substring) -> (text: Substring, isQuoted: Bool) {
        let inner = rest.dropFirst().prefix { $0 != "\"" }
        let after = rest[inner.endIndex...]
        let isQuoted = rest.first == "\"" && !after.isEmpty && after.dropFirst().first?.isWhitespace != false
        let text = isQuoted ? inner : rest.prefix { !$0.isWhitespace }
        rest = rest[text.endIndex...].dropFirst(isQuoted ? 1 : 0)
        return (text, isQuoted)
    }
}
