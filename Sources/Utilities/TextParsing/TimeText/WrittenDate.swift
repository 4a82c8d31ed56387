/// The parts of a date and a time. Programs print them in many orders, so each word is recognised by its own form.
struct WrittenDate {
    private static let months = "january february march april may june july august september october november december"
        .split(separator: " ")
    private static let weekdays = "monday tuesday wednesday thursday friday saturday sunday".split(separator: " ")

    /// The text as the person gave it, for errors.
    private let text: String
    private var year: Int?
    private var month: Int?
    private var day: Int?
    /// 0 for Monday.
    private var weekday: Int?
    private var clock: (hour: Int, minute: Int, second: Int, millisecond: Int64)?
    private var isAfternoon: Bool?
    private var offsetMinutes: Int?
    private var zoneName: String?

    var hasYear: Bool { year != nil }
    var hasZone: Bool { offsetMinutes != nil || zoneName != nil }

    init(_ plain: String, quoting text: String) throws(TimeError) {
        self.text = text
        guard plain.utf8.allSatisfy({ $0 < 128 }) else { throw TimeError(noTime: text) }
        for word in Self.words(of: plain.lowercased()) {
            if word.wholeMatch(of: /\d\d?[\/.-]\d\d?[\/.-]\d{2,4}/) != nil {
                throw TimeError(text, "does not tell the day from the month; write the year first, as in 2026-11-25")
            }
            guard readDate(word) || readClock(word) || readOffset(word) || readName(word) else {
                throw TimeError(noTime: text)
            }
        }
    }

    /// Returns the milliseconds since 1970 that the date covers. Without a year, as in syslog, it is the latest such day.
    func span(now: Int64) throws(TimeError) -> ClosedRange<Int64> {
        guard let month, let day, clock != nil || isAfternoon == nil else { throw TimeError(noTime: text) }
        let today = Int(now / TimeText.dayMilliseconds)
        let nextYear = 1971 + today / 365
        let years = year.map { [$0] } ?? Array((nextYear - 10...nextYear).reversed())
        let dates = years.compactMap { Self.daysSince1970(year: $0, month: month, day: day) }
        // A zone east of Greenwich may be a day ahead.
        guard let days = dates.first(where: { year != nil || $0 <= today + 1 }) else {
            throw TimeError(text, "is no date of the calendar; check the month and the day")
        }
        // 1970 began on a Thursday.
        let actual = ((days + 3) % 7 + 7) % 7
        if let weekday, weekday != actual {
            let name = Self.weekdays[actual]
            throw TimeError(
                text, "names the wrong weekday; that date is a \(name.prefix(1).uppercased())\(name.dropFirst())")
        }
        let start = Int64(days) * TimeText.dayMilliseconds - Int64(try zoneMinutes()) * 60_000
        guard let elapsed = try millisecondsOfDay() else { return start...start + TimeText.dayMilliseconds - 1 }
        return start + elapsed...start + elapsed
    }

    static func milliseconds(ofFraction digits: Substring?) -> Int64 {
        Int64((String(digits ?? "") + "000").prefix(3)) ?? 0
    }

    private func millisecondsOfDay() throws(TimeError) -> Int64? {
        guard let clock else { return nil }
        let isEndOfDay = clock == (24, 0, 0, 0)
        let isHour = isAfternoon == nil ? clock.hour < 24 || isEndOfDay : (1...12).contains(clock.hour)
        // The 60th second is a leap second.
        guard isHour, clock.minute < 60, clock.second <= 60 else {
            throw TimeError(text, "is no time of the day; check the hour, the minute and the second")
        }
        let hour = isAfternoon.map { clock.hour % 12 + ($0 ? 12 : 0) } ?? clock.hour
        return Int64(hour * 3_600 + clock.minute * 60 + clock.second) * 1_000 + clock.millisecond
    }

    /// Go prints both an offset and a name. The offset decides then.
    private func zoneMinutes() throws(TimeError) -> Int {
        if let offsetMinutes { return offsetMinutes }
        guard let name = zoneName?.uppercased() else { return 0 }
        if let minutes = ZoneAbbreviation.offsetMinutes[name] { return minutes }
        guard let places = ZoneAbbreviation.ambiguous[name] else { throw TimeError(noTime: text) }
        throw TimeError(
            text,
            "has the zone \(name), which may mean \(places.joined(separator: " or ")); write its offset, such as +01:00"
        )
    }

    // MARK: Words

    private static func words(of text: String) -> [Substring] {
        var text = text
        if let match = text.prefixMatch(of: /(\d{4})(\d\d)(\d\d)(?:t(\d\d)(\d\d)(\d\d)|$)/) {
            let clock = [match.4, match.5, match.6].compactMap(\.self).joined(separator: ":")
            text = "\(match.1)-\(match.2)-\(match.3) \(clock)\(text[match.range.upperBound...])"
        }
        // ISO 8601 joins the date and the time by a T, and the logs of web servers by a colon.
        text.replace(/(-\d\d)t(?=\d)/) { "\($0.1) " }
        text.replace(/(\/\d{4}):/) { "\($0.1) " }
        return text.split(separator: " ").map { $0.hasSuffix(",") ? $0.dropLast() : $0 }
    }

    private mutating func readDate(_ word: Substring) -> Bool {
        if let match = word.wholeMatch(of: /(\d{4})[\/.-](\d\d?)[\/.-](\d\d?)/) {
            return set(\.year, Int(match.1)) && set(\.month, Int(match.2)) && set(\.day, Int(match.3))
        }
        if let match = word.wholeMatch(of: /(\d\d?)[\/-]([a-z]{3})[\/-](\d{4})/) {
            let month = Self.index(of: match.2, in: Self.months).map { $0 + 1 }
            return set(\.day, Int(match.1)) && set(\.month, month) && set(\.year, Int(match.3))
        }
        guard word.allSatisfy(\.isNumber) else { return false }
        return word.count == 4 ? set(\.year, Int(word)) : word.count <= 2 && set(\.day, Int(word))
    }

    private mutating func readClock(_ word: Substring) -> Bool {
        guard clock == nil, let match = word.prefixMatch(of: /(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?/),
            let hour = Int(match.1), let minute = Int(match.2)
        else { return false }
        clock = (hour, minute, match.3.flatMap { Int($0) } ?? 0, Self.milliseconds(ofFraction: match.4))
        let rest = word[match.range.upperBound...]
        return rest.isEmpty || readOffset(rest) || readName(rest)
    }

    private mutating func readOffset(_ word: Substring) -> Bool {
        guard let match = word.wholeMatch(of: /(?:gmt|utc)?([+-])(\d\d?)(?::?(\d\d))?/), let hours = Int(match.2),
            hours < 24, case let minutes = match.3.flatMap({ Int($0) }) ?? 0, minutes < 60
        else { return false }
        return set(\.offsetMinutes, (match.1 == "-" ? -1 : 1) * (hours * 60 + minutes))
    }

    private mutating func readName(_ word: Substring) -> Bool {
        if word == "am" || word == "pm" { return set(\.isAfternoon, word == "pm") }
        if let index = Self.index(of: word, in: Self.months) { return set(\.month, index + 1) }
        if let index = Self.index(of: word, in: Self.weekdays) { return set(\.weekday, index) }
        return (1...5).contains(word.count) && word.allSatisfy(\.isLetter) && set(\.zoneName, String(word))
    }

    /// Fails if the value is missing, or the part was given before.
    private mutating func set<Value>(_ part: WritableKeyPath<Self, Value?>, _ value: Value?) -> Bool {
        guard self[keyPath: part] == nil, value != nil else { return false }
        self[keyPath: part] = value
        return true
    }

    private static func index(of word: Substring, in names: [Substring]) -> Int? {
        word.count < 3 ? nil : names.firstIndex { $0.hasPrefix(word) }
    }

    /// Returns nil for a date that the Gregorian calendar lacks.
    private static func daysSince1970(year: Int, month: Int, day: Int) -> Int? {
        let isLeap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
        let lengths = [31, isLeap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
        guard year > 0, (1...12).contains(month), (1...lengths[month - 1]).contains(day) else { return nil }
        let past = year - 1
        let leapDays: Int = past / 4 - past / 100 + past / 400
        let daysBefore1970 = 719_162
        return past * 365 + leapDays + lengths.prefix(month - 1).reduce(day - 1, +) - daysBefore1970
    }
}
