import LaunchRecords

/// # Timetable: the due times of a scheduled job
///
/// A timetable joins a cron expression with the rules of a time zone. When the zone's clocks change:
///
/// - A job that is due in every hour follows real time. It runs in both copies of a repeated hour.
/// - Any other job runs once. A time that the clocks skip is due at the change, and a repeated time is due first.
///
/// Only ``ZoneRules/installed(_:)`` does I/O.
public struct Timetable: Sendable {
    /// The 29th of February needs up to 40 years to fall on the same day of the week again.
    private static let longestWaitDays = 41 * 366

    private let expression: CronExpression
    private let zone: ZoneRules

    public init(_ expression: CronExpression, in zone: ZoneRules) {
        self.expression = expression
        self.zone = zone
    }

    /// Returns the first due time after a time.
    public func next(after time: Timestamp) -> Timestamp? {
        let today = localDay(of: time)
        for day in today - 1...today + Self.longestWaitDays {
            if let due = dueTimes(on: day).filter({ $0 > time }).min() { return due }
        }
        return nil
    }

    /// Returns the last due time at or before a time.
    public func latest(upTo time: Timestamp) -> Timestamp? {
        let today = localDay(of: time)
        for day in (today - Self.longestWaitDays...today + 1).reversed() {
            if let due = dueTimes(on: day).filter({ $0 <= time }).max() { return due }
        }
        return nil
    }

    private func localDay(of time: Timestamp) -> Int {
        let seconds = Int(time.milliseconds / 1_000)
        return CivilDate.day(ofSecond: seconds + zone.offset(at: seconds))
    }

    private func dueTimes(on day: Int) -> [Timestamp] {
        let date = CivilDate(day: day)
        guard expression.includes(month: date.month, day: date.dayOfMonth, weekday: CivilDate.weekday(of: day))
        else { return [] }
        let midnight = day * CivilDate.secondsOfDay
        // No zone changes its clocks twice within these three days.
        let around = midnight - CivilDate.secondsOfDay...midnight + 2 * CivilDate.secondsOfDay
        let before = zone.offset(at: around.lowerBound)
        let after = zone.offset(at: around.upperBound)
        let change = before == after ? Int.max : zone.change(within: around)
        var seconds: [Int] = []
        for hour in expression.hours {
            for minute in expression.minutes {
                let local = midnight + hour * 3_600 + minute * 60
                let isBefore = local - before < change
                let isAfter = local - after >= change
                let followsRealTime = expression.hours.count == 24
                if isBefore { seconds.append(local - before) }
                if isAfter, !isBefore || followsRealTime { seconds.append(local - after) }
                if !isBefore, !isAfter, !followsRealTime { seconds.append(change) }
            }
        }
        return seconds.map { Timestamp(milliseconds: Int64($0) * 1_000) }
    }
}
