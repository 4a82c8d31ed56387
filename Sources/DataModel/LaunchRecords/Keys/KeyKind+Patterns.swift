extension KeyKind {
    private enum Part: Equatable {
        case word(String)
        case name
        case rest
    }

    /// The parts of each kind's pattern, without the empty text before its first slash.
    private static let patterns: [[Part]] = allCases.map { kind in
        kind.row.pattern.split(separator: "/").map {
            $0 == "…" ? .rest : $0.first?.isUppercase == true ? .name : .word(String($0))
        }
    }

    /// The kinds by the word after `/megam/`.
    private static let families: [String: [KeyKind]] = Dictionary(grouping: allCases) {
        String($0.row.pattern.dropFirst(Keys.root.count).prefix { $0 != "/" })
    }

    /// Puts names into the pattern. With too few, the result is the prefix of all keys that begin with these names.
    package func key(_ names: String...) -> String {
        var key = ""
        var names = names[...]
        for part in Self.patterns[rawValue] {
            key += "/"
            if case .word(let word) = part {
                key += word
            } else if let name = names.popFirst() {
                key += name
            } else {
                break
            }
        }
        return key
    }

    /// Returns a key's kind and the names in it; nil for a key that the table lacks.
    package static func match(_ key: String) -> (kind: KeyKind, names: [String])? {
        guard key.utf8.starts(with: Keys.root.utf8) else { return nil }
        let words = key.utf8.dropFirst().split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        for kind in words.dropFirst().first.flatMap({ families[$0] }) ?? [] {
            if let names = kind.names(in: words) { return (kind, names) }
        }
        return nil
    }

    private func names(in words: [String]) -> [String]? {
        let parts = Self.patterns[rawValue]
        guard words.count == parts.count || (words.count > parts.count && parts.last == .rest) else { return nil }
        var names: [String] = []
        for (index, part) in parts.enumerated() {
            switch part {
            case .word(let word): if words[index] != word { return nil }
            case .name: names.append(words[index])
            case .rest: names.append(words[index...].joined(separator: "/"))
            }
        }
        return names
    }
}
