/// # TimeText: times as people and programs print them
///
/// It reads what somebody copies from a log or gets from `date`:
///
/// ```
/// 2026-11-25T01:02:03Z      2026-11-25 01:02:03,456 +0100      Wed Nov 25 01:02:03 PM CET 2026
/// 2026-11-25                25/Nov/2026:01:02:03 +0000         1795568523        15m        yesterday
/// ```
///
/// A time without a zone is in UTC, like every time that the platform prints. A text that could mean two times is
/// refused: `03/04/2026`, or a zone such as `IST`. So is a date that no calendar has. It reads no clock.
public enum TimeText {
    /// Describes the forms for a help text.
    public static let forms =
        "a time such as 2026-11-25T01:02:03Z, 2026-11-25 01:02 or 2026-11-25, or an age such as 15m, 2h or 7d"

    static let dayMilliseconds: Int64 = 86_400_000

    /// Returns the first and the last millisecond since 1970 that a text names. They differ only for a day.
    ///
    /// - Parameter now: the time that ages count back from.
    public static func span(_ text: String, now: Int64) throws(TimeError) -> ClosedRange<Int64> {
        let plain = try trimmed(text)
        if plain == "today" || plain == "yesterday" {
            let start = (now / dayMilliseconds - (plain == "today" ? 0 : 1)) * dayMilliseconds
            return start...start + dayMilliseconds - 1
        }
        if let time = age(plain).map({ now - $0 }) ?? epoch(plain) { return time...time }
        return try WrittenDate(plain, quoting: text).span(now: now)
    }

    /// Reads a day or a time with its year, whose meaning does not depend on when it is read.
    ///
    /// - Returns: the milliseconds since 1970 as ``span(_:now:)`` gives them, and whether the text names a zone.
    public static func date(_ text: String) throws(TimeError) -> (span: ClosedRange<Int64>, hasZone: Bool) {
        guard let date = try? WrittenDate(try trimmed(text), quoting: text), date.hasYear else {
            throw TimeError(text, "is no date such as 2030-11-29 or 2030-11-29T08:00:00+01:00")
        }
        return (try date.span(now: 0), date.hasZone)
    }

    /// Reads `90s`, `1h30m`, `1.5d`, `2w` or `3 hours ago` as milliseconds; nil for any other text.
    public static func age(_ text: String) -> Int64? {
        if text == "0" || text == "now" { return 0 }
        guard text.utf8.count <= 128 else { return nil }
        var rest = text.hasSuffix(" ago") ? text.dropLast(4) : text[...]
        var total = 0.0
        repeat {
            let number = rest.prefix { $0 == "." || ("0"..."9").contains($0) }
            rest = rest.dropFirst(number.count).drop { $0 == " " }
            let unit = rest.prefix(while: \.isLetter)
            rest = rest.dropFirst(unit.count).drop { $0 == " " }
            guard let count = Double(number), let length = milliseconds(of: unit) else { return nil }
            total += count * length
        } while !rest.isEmpty
        return total < 1e13 ? Int64(total.rounded()) : nil
    }

    private static func milliseconds(of unit: Substring) -> Double? {
        switch unit {
        case "ns": 1e-6
        case "us", "µs", "μs": 1e-3
        case "ms": 1
        case "s", "sec", "secs", "second", "seconds": 1_000
        case "m", "min", "mins", "minute", "minutes": 60_000
        case "h", "hour", "hours": 3_600_000
        case "d", "day", "days": 86_400_000
        case "w", "week", "weeks": 604_800_000
        default: nil
        }
    }

    /// Reads seconds, milliseconds, microseconds or nanoseconds since 1970. Their lengths tell them apart for the years
    /// 2001 to 2286. After `@` any number means seconds, as for `date`.
    private static func epoch(_ text: String) -> Int64? {
        guard let match = text.wholeMatch(of: /(@)?([0-9]{1,19})(?:\.([0-9]{1,9}))?/), let number = Int64(match.2)
        else { return nil }
        switch match.1 == nil ? match.2.count : max(10, match.2.count) {
        case 10: return number * 1_000 + WrittenDate.milliseconds(ofFraction: match.3)
        case 13: return number
        case 16: return number / 1_000
        case 19: return number / 1_000_000
        default: return nil
        }
    }

    /// Removes the brackets of a log, and the zone's long name that JavaScript appends.
    private static func trimmed(_ text: String) throws(TimeError) -> String {
        guard text.utf8.count <= 128 else { throw TimeError(noTime: "\(String(text.unicodeScalars.prefix(40)))…") }
        let words = text.prefix { $0 != "(" }.split { $0.isWhitespace || $0 == "[" || $0 == "]" }
        return words.joined(separator: " ")
    }
}

/// Says why a text is no time, and what to write.
public struct TimeError: Error, Hashable, Sendable, CustomStringConvertible {
    public let description: String

    init(_ text: String, _ complaint: String) { description = "\"\(text)\" \(complaint)" }

    init(noTime text: String) { self.init(text, "is no time; write \(TimeText.forms)") }
}
