import Foundation

/// The times at which a schedule holds.
public enum TimeSpan: Sendable {
    case once(Range<Timestamp>)
    /// Minutes since midnight on the zone's clocks, and the days of the beginning, with 0 for Monday.
    case daily(from: Int, until: Int, days: Set<Int>, zone: TimeZone)

    private static let dayNames = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]
    private static let minutesOfDay = 1_440

    /// Parses a schedule's times. A complaint names the field within the schedule.
    public init(_ schedule: ScaleRule.Schedule) throws(SpecificationComplaint) {
        if let from = Timestamp(rfc3339: schedule.from) {
            guard let until = Timestamp(rfc3339: schedule.until), from < until else {
                throw SpecificationComplaint(field: "until", "must be a later date and time, in the form of `from`")
            }
            guard schedule.days == nil, schedule.timeZone == nil else {
                throw SpecificationComplaint(
                    field: schedule.days == nil ? "time-zone" : "days", "belongs to a daily span; remove it")
            }
            self = .once(from..<until)
            return
        }
        guard let from = Self.minute(schedule.from), from < Self.minutesOfDay else {
            throw SpecificationComplaint(
                field: "from", "\"\(schedule.from)\" is no time such as 08:00 or 2030-11-29T08:00:00+01:00")
        }
        guard let until = Self.minute(schedule.until), until != from else {
            throw SpecificationComplaint(field: "until", "must be another time of day than `from`, from 00:00 to 24:00")
        }
        let names = schedule.days ?? Self.dayNames
        let days = names.compactMap(Self.dayNames.firstIndex)
        guard !days.isEmpty, days.count == names.count else {
            throw SpecificationComplaint(field: "days", "must list some of \(Self.dayNames.joined(separator: ", "))")
        }
        guard let zone = schedule.timeZone.map(TimeZone.init(identifier:)) ?? .gmt else {
            throw SpecificationComplaint(
                field: "time-zone", "\"\(schedule.timeZone ?? "")\" is no zone such as Europe/Berlin or UTC")
        }
        self = .daily(from: from, until: until, days: Set(days), zone: zone)
    }

    /// Whether the schedule holds at a time after 1970. A daily span that ends before it begins passes midnight.
    public func contains(_ time: Timestamp) -> Bool {
        switch self {
        case .once(let range): return range.contains(time)
        case .daily(let from, let until, let days, let zone):
            let seconds = Int(time.milliseconds / 1_000)
            let local = seconds + zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double(seconds)))
            let (day, elapsed) = (local / 60 - from).quotientAndRemainder(dividingBy: Self.minutesOfDay)
            // 1970 began on a Thursday.
            return days.contains((day + 3) % 7) && elapsed < until - from + (until < from ? Self.minutesOfDay : 0)
        }
    }

    private static func minute(_ text: String) -> Int? {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, parts[1].count == 2, parts.joined().allSatisfy(\.isNumber), let hours = UInt8(parts[0]),
            let minutes = UInt8(parts[1]), minutes < 60, (hours, minutes) <= (24, 0)
        else { return nil }
        return Int(hours) * 60 + Int(minutes)
    }
}
