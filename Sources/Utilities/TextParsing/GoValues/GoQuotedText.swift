/// Text in Go's quotes: `"…"` with escapes, or between back quotes as it is.
///
/// It is read by Unicode scalars, as Go does: an accent that follows a quote must not hide it.
public enum GoQuotedText {
    /// Removes the quoted text that `text` begins with and returns its bytes. Returns nil if there is none; `text` may be shorter even then.
    public static func unquotePrefix(of text: inout Substring) -> [UInt8]? {
        var scalars = text.unicodeScalars
        defer { text = Substring(scalars) }
        switch scalars.popFirst() {
        case "`":
            guard let end = scalars.firstIndex(of: "`") else { return nil }
            defer { scalars = scalars[scalars.index(after: end)...] }
            return Array(String(scalars[..<end]).utf8)
        case "\"":
            var bytes: [UInt8] = []
            while let scalar = scalars.popFirst(), scalar != "\n" {
                switch scalar {
                case "\"": return bytes
                case "\\":
                    guard let escaped = escape(&scalars) else { return nil }
                    bytes += escaped
                default: bytes += Array(String(scalar).utf8)
                }
            }
            return nil
        default: return nil
        }
    }

    private static let controls: [Unicode.Scalar: UInt8] = [
        "a": 0x07, "b": 0x08, "f": 0x0c, "n": 0x0a, "r": 0x0d, "t": 0x09, "v": 0x0b, "\\": 0x5c, "\"": 0x22,
    ]

    /// Reads the escape after a backslash.
    private static func escape(_ text: inout Substring.UnicodeScalarView) -> [UInt8]? {
        guard let kind = text.first else { return nil }
        if let control = controls[kind] {
            text.removeFirst()
            return [control]
        }
        let (digits, radix) =
            switch kind {
            case "x": (2, 16)
            case "u": (4, 16)
            case "U": (8, 16)
            default: (3, 8)
            }
        if radix == 16 { text.removeFirst() }
        let number = text.prefix(digits)
        text = text.dropFirst(digits)
        // A sign is no digit, though the initialiser takes it.
        guard number.count == digits, number.allSatisfy({ $0.properties.isASCIIHexDigit }),
            let value = UInt32(String(number), radix: radix)
        else { return nil }
        if kind == "u" || kind == "U" {
            // Go writes half a surrogate pair as the sign for what cannot be read.
            let scalar = (0xd800...0xdfff).contains(value) ? "\u{fffd}" : Unicode.Scalar(value)
            return scalar.map { Array(String($0).utf8) }
        }
        return UInt8(exactly: value).map { [$0] }
    }
}
