import LaunchModel

/// Replaces secret values in texts with a mark.
public struct SecretFilter: Sendable {
    /// Stands in place of a secret.
    public static let mark = "(secret)"
    /// A shorter secret is hidden only where it is a whole value. Inside sentences it would match by chance.
    public static let shortestEmbedded = 4
    private static let ellipsis = Array("…".utf8)

    public let values: Set<String>
    /// The longest first, so that a secret that contains another is hidden whole.
    private let patterns: [[UInt8]]

    public init(_ values: Set<String>) {
        self.values = values
        var forms = values
        for value in values {
            // Logs show a key file line by line, and the outputs of templates are stored as JSON.
            forms.formUnion(value.split(whereSeparator: \.isNewline).map(String.init))
            forms.insert(String(decoding: JSONTree.text(value).json.dropFirst().dropLast(), as: UTF8.self))
        }
        patterns = forms.map { Array($0.utf8) }.filter { $0.count >= Self.shortestEmbedded }.sorted {
            $0.count == $1.count ? $0.lexicographicallyPrecedes($1) : $0.count > $1.count
        }
    }

    /// Redacts a value, a sentence or a line of a log.
    public func hide(_ text: String) -> String {
        if values.contains(text) { return Self.mark }
        if patterns.isEmpty { return text }
        var pieces = [Array(text.utf8)[...]]
        for pattern in patterns { pieces = pieces.flatMap { $0.pieces(between: pattern) } }
        let hidden = Array(pieces.map(hidingCutSecrets).joined(separator: Self.mark.utf8))
        return String(decoding: hidden, as: UTF8.self)
    }

    /// Agents and engines shorten long texts with an ellipsis, which may fall into a secret.
    private func hidingCutSecrets(in bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        var pieces = bytes.pieces(between: Self.ellipsis)
        guard pieces.count > 1 else { return bytes }
        for (index, piece) in pieces.dropLast().enumerated() {
            let start = startOfUnfinishedSecret(in: piece)
            if piece.endIndex - start >= Self.shortestEmbedded { pieces[index] = piece[..<start] + Self.mark.utf8 }
        }
        return ArraySlice(pieces.joined(separator: Self.ellipsis))
    }

    /// Returns where the longest end begins that is the beginning of a secret; the end index if there is none.
    private func startOfUnfinishedSecret(in bytes: ArraySlice<UInt8>) -> Int {
        patterns.compactMap { pattern in
            bytes.indices.suffix(pattern.count - 1).first { pattern.starts(with: bytes[$0...]) }
        }.min() ?? bytes.endIndex
    }

    /// Redacts a text whose rest is still to come. It drops an end that may be the beginning of a secret.
    public func hideUnfinished(_ text: String) -> String {
        let bytes = Array(text.utf8)
        var end = startOfUnfinishedSecret(in: bytes[...])
        // The cut must not split a whole secret, whose first part would then show.
        while let start = startOfSecret(across: end, in: bytes) { end = start }
        return end == 0 ? "" : hide(String(decoding: bytes[..<end], as: UTF8.self))
    }

    private func startOfSecret(across cut: Int, in bytes: [UInt8]) -> Int? {
        patterns.compactMap { pattern in
            (max(0, cut - pattern.count + 1)..<cut).first { bytes[$0...].starts(with: pattern) }
        }.min()
    }
}

extension ArraySlice<UInt8> {
    /// Splits at a pattern. It compares bytes, because a combining mark changes a `Character`.
    package func pieces(between pattern: [UInt8]) -> [Self] {
        var (pieces, start, next): ([Self], Int, Int) = ([], startIndex, startIndex)
        while let first = pattern.first, let found = self[next...].firstIndex(of: first) {
            next = found + 1
            guard self[found...].starts(with: pattern) else { continue }
            pieces.append(self[start..<found])
            start = found + pattern.count
            next = start
        }
        return pieces + [self[start...]]
    }
}
