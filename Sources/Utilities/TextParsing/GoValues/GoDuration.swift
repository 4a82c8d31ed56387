/// Durations in the syntax of Go's `time` package: `300ms`, `-1.5h`, `2h45m`, or `0`.
public enum GoDuration {
    /// Reads a duration as `time.ParseDuration` does, up to 291 years.
    public static func parse(_ text: String) throws(GoSyntaxError) -> Duration { .nanoseconds(try nanoseconds(text)) }

    /// Reads a duration as ``parse(_:)`` does, and returns its nanoseconds.
    public static func nanoseconds(_ text: String) throws(GoSyntaxError) -> Int64 {
        func failure(_ problem: String) -> GoSyntaxError {
            GoSyntaxError(text: "time: \(problem) duration \(QuotedBytes.quote(text))")
        }
        let (isNegative, rest) = GoSyntax.splitSign(text)
        if rest == "0" { return 0 }
        guard !rest.isEmpty else { throw failure("invalid") }
        var total: Int128 = 0
        for (number, unit) in terms(of: rest) {
            // The arithmetic is in integers, because 1.005 * 1e9 in floating point is a nanosecond short.
            let whole = number.prefix { $0 != "." }
            let decimals = number.dropFirst(whole.count + 1)
            guard !(whole.isEmpty && decimals.isEmpty), !decimals.contains("."), let count = Int64("0" + whole) else {
                throw failure("invalid")
            }
            guard !unit.isEmpty else { throw failure("missing unit in") }
            guard let scale = nanosecondsPerUnit[unit] else {
                throw failure("unknown unit \(QuotedBytes.quote(unit.utf8)) in")
            }
            let fraction = decimals.utf8.reversed().reduce(0) { ($0 + Int128($1 - UInt8(ascii: "0")) * scale) / 10 }
            total += Int128(count) * scale + fraction
            guard total < limitNanoseconds else { throw failure("invalid") }
        }
        return Int64(isNegative ? -total : total)
    }

    /// Splits `1h30.5m` into `("1", "h")` and `("30.5", "m")`, for a format that has other units or stricter rules than Go.
    ///
    /// A number is a run of ASCII digits and points, and its unit is the text up to the next number. Either may be empty.
    public static func terms(of text: Substring) -> [(number: Substring, unit: Substring)] {
        func isOfNumber(_ character: Character) -> Bool { character == "." || character.isASCII && character.isNumber }
        var terms: [(number: Substring, unit: Substring)] = []
        var rest = text
        while !rest.isEmpty {
            let number = rest.prefix(while: isOfNumber)
            let unit = rest[number.endIndex...].prefix { !isOfNumber($0) }
            terms.append((number, unit))
            rest = rest[unit.endIndex...]
        }
        return terms
    }

    /// A duration as Go prints it: `5s`, `1m30s`, `250ms`, `1.5s`.
    public static func text(of duration: Duration) -> String {
        let (seconds, attoseconds) = duration.components
        // Go's durations end at 292 years.
        let nanoseconds = min(max(seconds, -9_223_372_035), 9_223_372_035) * 1_000_000_000 + attoseconds / 1_000_000_000
        if nanoseconds == 0 { return "0s" }
        let magnitude = abs(nanoseconds)
        let sign = nanoseconds < 0 ? "-" : ""
        /// `value` in units of `scale`, with as many decimals as it takes.
        func short(_ value: Int64, _ scale: Int64) -> String {
            var decimals = String("\(scale + value % scale)".dropFirst())
            while decimals.last == "0" { decimals.removeLast() }
            return "\(value / scale)" + (decimals.isEmpty ? "" : ".\(decimals)")
        }
        if magnitude < 1000 { return "\(sign)\(magnitude)ns" }
        if magnitude < 1_000_000 { return sign + short(magnitude, 1000) + "µs" }
        if magnitude < 1_000_000_000 { return sign + short(magnitude, 1_000_000) + "ms" }
        let whole = magnitude / 1_000_000_000
        let rest = short(magnitude - (whole - whole % 60) * 1_000_000_000, 1_000_000_000) + "s"
        if whole < 60 { return sign + rest }
        let minutes = "\(whole / 60 % 60)m" + rest
        return sign + (whole < 3600 ? minutes : "\(whole / 3600)h" + minutes)
    }

    private static let limitNanoseconds: Int128 = 9_200_000_000_000_000_000

    /// Go accepts both the micro sign and the Greek letter mu.
    private static let nanosecondsPerUnit: [Substring: Int128] = [
        "ns": 1, "us": 1_000, "µs": 1_000, "μs": 1_000, "ms": 1_000_000, "s": 1_000_000_000, "m": 60_000_000_000,
        "h": 3_600_000_000_000,
    ]
}
