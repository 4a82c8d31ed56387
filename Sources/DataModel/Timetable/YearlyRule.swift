/// A zone's rule in the form of POSIX's variable TZ, such as `CET-1CEST,M3.5.0,M10.5.0/3`. All times are seconds.
struct YearlyRule: Sendable {
    /// A day of each year with a time on the clocks that hold before it.
    private struct Change: Sendable {
        enum Day {
            /// The week 5 is the month's last.
            case weekday(Int, week: Int, month: Int)
            /// Counts from 1, and never counts the 29th of February.
            case julian(Int)
            /// Counts from 0.
            case ordinal(Int)
        }

        let day: Day
        let time: Int

        init?(_ text: Substring) {
            let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            guard let time = parts.count == 2 ? YearlyRule.seconds(parts[1]) : 7_200 else { return nil }
            self.time = time
            let numbers = parts[0].drop(while: \.isLetter).split(separator: ".").map { Int($0) ?? -1 }
            switch (parts[0].first, numbers.count) {
            case ("M", 3) where 1...12 ~= numbers[0] && 1...5 ~= numbers[1] && 0...6 ~= numbers[2]:
                day = .weekday(numbers[2], week: numbers[1], month: numbers[0])
            case ("J", 1) where 1...365 ~= numbers[0]: day = .julian(numbers[0])
            case (_, 1) where 0...365 ~= numbers[0]: day = .ordinal(numbers[0])
            default: return nil
            }
        }

        func localTime(in year: Int) -> Int {
            var number: Int
            switch day {
            case .weekday(let weekday, let week, let month):
                let first = CivilDate.day(year: year, month: month)
                number = first + (weekday + 7 - CivilDate.weekday(of: first)) % 7 + 7 * (week - 1)
                if number >= CivilDate.day(year: year, month: month + 1) { number -= 7 }
            case .julian(let count) where count < 60: number = CivilDate.day(year: year, month: 1) + count - 1
            case .julian(let count): number = CivilDate.day(year: year, month: 3) + count - 60
            case .ordinal(let count): number = CivilDate.day(year: year, month: 1) + count
            }
            return number * CivilDate.secondsOfDay + time
        }
    }

    private let standard: Int
    private var summer: (offset: Int, start: Change, end: Change)?

    init?(_ text: String) {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        var rest = parts[0]
        func offsetAfterName() -> Substring {
            rest = rest.hasPrefix("<") ? rest.drop { $0 != ">" }.dropFirst() : rest.drop(while: \.isLetter)
            let offset = rest.prefix { $0 != "<" && !$0.isLetter }
            rest = rest.dropFirst(offset.count)
            return offset
        }
        // POSIX counts offsets towards the west.
        guard let west = Self.seconds(offsetAfterName()), abs(west) < CivilDate.secondsOfDay else { return nil }
        standard = -west
        if rest.isEmpty { return }
        let written = offsetAfterName()
        guard parts.count == 3, let summerWest = written.isEmpty ? west - 3_600 : Self.seconds(written),
            abs(summerWest) < CivilDate.secondsOfDay, let start = Change(parts[1]), let end = Change(parts[2])
        else { return nil }
        summer = (-summerWest, start, end)
    }

    func offset(at time: Int) -> Int {
        guard let summer else { return standard }
        let thisYear = CivilDate(day: CivilDate.day(ofSecond: time)).year
        var latest = (time: Int.min, offset: standard)
        for year in thisYear - 1...thisYear + 1 {
            let start = (time: summer.start.localTime(in: year) - standard, offset: summer.offset)
            let end = (time: summer.end.localTime(in: year) - summer.offset, offset: standard)
            for change in [start, end] where change.time <= time && change.time >= latest.time { latest = change }
        }
        return latest.offset
    }

    /// Parses `[+-]H[:M[:S]]`.
    private static func seconds(_ text: Substring) -> Int? {
        let parts = text.drop { $0 == "-" || $0 == "+" }.split(separator: ":").map { UInt8($0) }
        guard 1...3 ~= parts.count, !parts.contains(nil) else { return nil }
        let total = zip(parts, [3_600, 60, 1]).reduce(0) { $0 + Int($1.0 ?? 0) * $1.1 }
        return text.hasPrefix("-") ? -total : total
    }
}
