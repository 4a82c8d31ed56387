/// A text is not in Go's syntax.
public struct GoSyntaxError: Error, Equatable, Sendable {
    /// The message that Go's own parser gives.
    public var text: String
    /// Whether the text is a well-formed integer that is too large.
    public var isOutOfRange = false
}

/// Truth values and integers in the syntax of Go's `strconv` package.
public enum GoSyntax {
    /// Reads `1 t T true True TRUE` or `0 f F false False FALSE`.
    public static func bool(_ text: String) throws(GoSyntaxError) -> Bool {
        switch text {
        case "1", "t", "T", "true", "TRUE", "True": return true
        case "0", "f", "F", "false", "FALSE", "False": return false
        default: throw invalid("ParseBool", text)
        }
    }

    /// Reads an integer that may have a sign.
    /// - Parameter base: 2 to 36; 0 takes it from the prefix (`0x`, `0o` or `0`, `0b`) and allows `_` between digits.
    public static func int64(_ text: String, base: Int = 0) throws(GoSyntaxError) -> Int64 {
        let (isNegative, rest) = splitSign(text)
        guard let (digits, radix) = digits(of: rest, base: base) else { throw invalid("ParseInt", text) }
        guard let value = Int64(isNegative ? "-" + digits : digits, radix: radix) else {
            throw outOfRange("ParseInt", text)
        }
        return value
    }

    /// Reads an integer without a sign. The base is as for ``int64(_:base:)``.
    public static func uint64(_ text: String, base: Int = 0) throws(GoSyntaxError) -> UInt64 {
        guard let (digits, radix) = digits(of: text[...], base: base) else { throw invalid("ParseUint", text) }
        guard let value = UInt64(digits, radix: radix) else { throw outOfRange("ParseUint", text) }
        return value
    }

    static func splitSign(_ text: String) -> (isNegative: Bool, rest: Substring) {
        (text.first == "-", text.dropFirst(text.first == "-" || text.first == "+" ? 1 : 0))
    }

    /// Returns the digits without prefix and underscores, or nil if the text is no number.
    private static func digits(of text: Substring, base: Int) -> (digits: String, radix: Int)? {
        var (digits, radix) = (String(text), base)
        if base == 0 {
            let named = ["0x": 16, "0b": 2, "0o": 8][text.prefix(2).lowercased()]
            radix = named ?? (text.first == "0" ? 8 : 10)
            let groups = text.split(separator: "_", omittingEmptySubsequences: false)
            guard !groups.contains(where: \.isEmpty) else { return nil }
            digits = String(groups.joined().dropFirst(named == nil ? 0 : 2))
        }
        guard !digits.isEmpty, digits.allSatisfy({ Int(String($0), radix: radix) != nil }) else { return nil }
        return (digits, radix)
    }

    private static func invalid(_ function: String, _ text: String) -> GoSyntaxError {
        GoSyntaxError(text: "strconv.\(function): parsing \(QuotedBytes.quote(text)): invalid syntax")
    }

    private static func outOfRange(_ function: String, _ text: String) -> GoSyntaxError {
        GoSyntaxError(
            text: "strconv.\(function): parsing \(QuotedBytes.quote(text)): value out of range", isOutOfRange: true)
    }
}
