/// The five fields of a crontab line: minute, hour, day of the month, month and day of the week.
public struct CronExpression: Hashable, Sendable {
    private struct Field {
        let title: String
        let range: ClosedRange<Int>
        /// The names of the values, from the lowest on.
        var names: [Substring] = []
    }

    private static let fields = [
        Field(title: "minute", range: 0...59), Field(title: "hour", range: 0...23),
        Field(title: "day of the month", range: 1...31),
        Field(
            title: "month", range: 1...12,
            names: "jan feb mar apr may jun jul aug sep oct nov dec".split(separator: " ")),
        Field(title: "day of the week", range: 0...7, names: "sun mon tue wed thu fri sat".split(separator: " ")),
    ]
    private static let nicknames: [Substring: String] = [
        "@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
        "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
    ]
    private static let longestMonths = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]

    /// The minutes and the hours are in ascending order.
    public let minutes: [Int]
    public let hours: [Int]
    private let days: Set<Int>
    private let months: Set<Int>
    private let weekdays: Set<Int>
    /// As in cron, either field of days is enough unless one of them begins with `*`.
    private let needsBothDays: Bool

    /// Parses an expression such as `30 2 * * mon-fri` or `@daily`.
    public init(_ text: String) throws(SpecificationComplaint) {
        guard text.utf8.count <= 512 else { throw Self.complaint("must have at most 512 characters") }
        var words = text.lowercased().split(whereSeparator: \.isWhitespace)
        if words.count == 1, let long = Self.nicknames[words[0]] { words = long.split(separator: " ") }
        guard words.count == Self.fields.count else {
            throw Self.complaint(
                "\"\(text)\" must have five fields (minute, hour, day of the month, month, day of the week), as in "
                    + "\"30 2 * * mon-fri\", or be @hourly, @daily, @weekly, @monthly or @yearly")
        }
        var sets: [Set<Int>] = []
        for (word, field) in zip(words, Self.fields) { sets.append(try Self.values(of: word, in: field)) }
        minutes = sets[0].sorted()
        hours = sets[1].sorted()
        days = sets[2]
        months = sets[3]
        weekdays = Set(sets[4].map { $0 % 7 })
        needsBothDays = words[2].hasPrefix("*") || words[4].hasPrefix("*")
        let firstDay = sets[2].min() ?? 1
        guard !needsBothDays || sets[3].contains(where: { firstDay <= Self.longestMonths[$0 - 1] }) else {
            throw Self.complaint("\"\(text)\" is never due, because none of its months has the day \(firstDay)")
        }
    }

    /// Whether the expression names a date. `weekday` is 0 for Sunday.
    public func includes(month: Int, day: Int, weekday: Int) -> Bool {
        guard months.contains(month) else { return false }
        if needsBothDays { return days.contains(day) && weekdays.contains(weekday) }
        return days.contains(day) || weekdays.contains(weekday)
    }

    private static func values(of word: Substring, in field: Field) throws(SpecificationComplaint) -> Set<Int> {
        var values: Set<Int> = []
        for item in word.split(separator: ",", omittingEmptySubsequences: false) {
            let parts = item.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            guard let step = parts.count == 1 ? 1 : number(parts[1]), 1...field.range.count ~= step else {
                throw complaint("the step of the \(field.title) \"\(item)\" must be from 1 to \(field.range.count)")
            }
            var (first, last) = (field.range.lowerBound, field.range.upperBound)
            if parts[0] != "*" {
                let ends = parts[0].split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
                first = try value(ends[0], in: field)
                if ends.count == 2 { last = try value(ends[1], in: field) } else if parts.count == 1 { last = first }
                // Sunday is both 0 and 7, so `fri-sun` is a range.
                if field.range == 0...7, last == 0, first > 0 { last = 7 }
            }
            guard first <= last else {
                throw complaint("the \(field.title) \"\(item)\" goes backwards; write two ranges with a comma between")
            }
            values.formUnion(stride(from: first, through: last, by: step))
        }
        return values
    }

    private static func value(_ word: Substring, in field: Field) throws(SpecificationComplaint) -> Int {
        if let index = field.names.firstIndex(of: word) { return field.range.lowerBound + index }
        if let number = number(word), field.range ~= number { return number }
        let names = field.names.first.map { ", or a name such as \($0)" } ?? ""
        throw complaint(
            "\"\(word)\" is no \(field.title); write \(field.range.lowerBound) to \(field.range.upperBound)\(names)")
    }

    private static func number(_ word: Substring) -> Int? { word.first?.isNumber == true ? Int(word) : nil }

    private static func complaint(_ text: String) -> SpecificationComplaint {
        SpecificationComplaint(field: "schedule.cron", text)
    }
}
