/// A date of the Gregorian calendar. A plain "day" is a number of days since 1970.
struct CivilDate {
    static let secondsOfDay = 86_400

    let year: Int
    let month: Int
    let dayOfMonth: Int

    init(day: Int) {
        // 400 years have 146,097 days, so the estimate is off by a year at most.
        var year = 1971 + Self.floor(day * 400, by: 146_097)
        while Self.day(year: year, month: 1) > day { year -= 1 }
        var month = min(12, (day - Self.day(year: year, month: 1)) / 28 + 1)
        while Self.day(year: year, month: month) > day { month -= 1 }
        self.year = year
        self.month = month
        dayOfMonth = day - Self.day(year: year, month: month) + 1
    }

    /// Returns the first day of a month. The month 13 is the next year's January.
    static func day(year: Int, month: Int) -> Int {
        // In years that begin in March, the leap day comes last, and five months have 153 days.
        let years = month < 3 ? year - 1 : year
        let months = month < 3 ? month + 9 : month - 3
        let leapDays = floor(years, by: 4) - floor(years, by: 100) + floor(years, by: 400)
        return years * 365 + leapDays + (153 * months + 2) / 5 - 719_468
    }

    static func day(ofSecond second: Int) -> Int { floor(second, by: secondsOfDay) }

    /// Returns 0 for a Sunday. 1970 began on a Thursday.
    static func weekday(of day: Int) -> Int { day + 4 - 7 * floor(day + 4, by: 7) }

    private static func floor(_ number: Int, by divisor: Int) -> Int {
        number / divisor - (number % divisor < 0 ? 1 : 0)
    }
}
