import Foundation
import LaunchModel
import TextParsing

/// Turns a schedule as a person wrote it into the one that is stored.
///
/// This happens when a file is read, not in the validation, so that stored schedules keep their meaning and older engines
/// can read the new ones.
extension ScaleRule.Schedule {
    /// Foundation takes these for the first city of each list, but they are in use for the second too.
    private static let misleadingZones = [
        "ACT": ["Australia/Darwin", "America/Rio_Branco"], "ART": ["Africa/Cairo", "America/Argentina/Buenos_Aires"],
        "ECT": ["Europe/Paris", "America/Guayaquil"], "NST": ["Pacific/Auckland", "America/St_Johns"],
    ]
    private static let dayNames = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"]

    /// Refuses an ambiguous zone, shortens the names of days, and writes dates as RFC 3339.
    public func normalised() throws(SpecificationComplaint) -> Self {
        // PST only gets a warning. Nearly everybody means Los Angeles by it, and so does Foundation.
        if let zone = timeZone?.uppercased(), zone != "PST",
            let cities = ZoneAbbreviation.ambiguous[zone] ?? Self.misleadingZones[zone]
        {
            throw SpecificationComplaint(
                field: "time-zone", "\"\(timeZone ?? zone)\" is ambiguous; write \(cities.joined(separator: " or "))")
        }
        var schedule = self
        schedule.days = days?.map { day in
            let word = day.lowercased()
            return word.count >= 3 && Self.dayNames.contains { $0.hasPrefix(word) } ? String(word.prefix(3)) : day
        }
        guard from.utf8.count > "00:00:00".utf8.count else { return schedule }
        let start = try stored(from, field: "from")
        let end = try stored(until, field: "until")
        schedule.from = start.text
        schedule.until = end.text
        if start.usesZone || end.usesZone { schedule.timeZone = nil }
        return schedule
    }

    /// A date without an offset is in the schedule's zone. A day in `until` ends at the next midnight.
    private func stored(_ text: String, field: String) throws(SpecificationComplaint) -> (text: String, usesZone: Bool)
    {
        if Timestamp(rfc3339: text) != nil { return (text, false) }
        let date: (span: ClosedRange<Int64>, hasZone: Bool)
        do { date = try TimeText.date(text) } catch { throw SpecificationComplaint(field: field, error.description) }
        var time = field == "until" && date.span.count > 1 ? date.span.upperBound + 1 : date.span.lowerBound
        guard !date.hasZone, let name = timeZone else { return (Timestamp(milliseconds: time).description, false) }
        guard let zone = TimeZone(identifier: name) else {
            throw SpecificationComplaint(field: "time-zone", "\"\(name)\" is no zone such as Europe/Berlin or UTC")
        }
        func offset(at time: Int64) -> Int64 {
            Int64(zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double(time / 1_000)))) * 1_000
        }
        // The first guess may lie on the other side of a change to summer time.
        time -= offset(at: time - offset(at: time))
        return (Timestamp(milliseconds: time).description, true)
    }
}
