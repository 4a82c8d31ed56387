import Foundation
import LaunchModel
import SeededRandom
import Testing

@testable import Timetable

private func time(_ text: String) throws -> Timestamp { try #require(Timestamp(rfc3339: text)) }

private func timetable(_ cron: String, _ zone: String) throws -> Timetable {
    Timetable(try CronExpression(cron), in: try #require(ZoneRules.installed(zone), "install tzdata"))
}

/// Their past rules are the same in every release of tzdata since 2023.
private let zones = [
    "UTC", "Europe/Berlin", "Europe/Dublin", "America/New_York", "America/Santiago", "America/Havana",
    "Australia/Lord_Howe", "Pacific/Chatham", "Asia/Kolkata", "Africa/Casablanca",
]

@Suite struct TimetableTests {
    /// An expression, a zone, a start, and the due times that follow it.
    @Test(arguments: [
        "30 2 * * *|Europe/Berlin|2021-03-27T12:00:00Z|2021-03-28T03:00:00+02:00 2021-03-29T02:30:00+02:00",
        "0,30 2,3 * * *|Europe/Berlin|2021-03-27T12:00:00Z|2021-03-28T03:00:00+02:00 2021-03-28T03:30:00+02:00",
        "30 2 * * *|Europe/Berlin|2021-10-30T12:00:00Z|2021-10-31T02:30:00+02:00 2021-11-01T02:30:00+01:00",
        "30 * * * *|Europe/Berlin|2021-10-31T00:00:00Z|2021-10-31T02:30:00+02:00 2021-10-31T02:30:00+01:00",
        "30 * * * *|Europe/Berlin|2021-03-28T00:00:00Z|2021-03-28T01:30:00+01:00 2021-03-28T03:30:00+02:00",
        "@daily|America/Santiago|2021-09-04T12:00:00Z|2021-09-05T01:00:00-03:00 2021-09-06T00:00:00-03:00",
        "0 12 * * *|Pacific/Apia|2011-12-29T23:00:00Z|2011-12-31T00:00:00+14:00 2011-12-31T12:00:00+14:00",
        "0 0 29 FEB *|UTC|2096-03-01T00:00:00Z|2104-02-29T00:00:00Z 2108-02-29T00:00:00Z",
        "0 0 13 * fri|UTC|2021-09-09T00:00:00Z|2021-09-10T00:00:00Z 2021-09-13T00:00:00Z 2021-09-17T00:00:00Z",
        "0 0 */10 * mon|UTC|2021-01-01T00:00:00Z|2021-01-11T00:00:00Z 2021-02-01T00:00:00Z",
        "5/25 9 * * sat-sun|UTC|2021-01-03T09:10:00Z|2021-01-03T09:30:00Z 2021-01-03T09:55:00Z 2021-01-09T09:05:00Z",
    ])
    func dueTimesAreThoseOfTheCalendar(row: String) throws {
        let parts = row.split(separator: "|").map(String.init)
        let table = try timetable(parts[0], parts[1])
        var moment = try time(parts[2])
        for text in parts[3].split(separator: " ") {
            moment = try #require(table.next(after: moment))
            #expect(try moment == time(String(text)))
            #expect(table.latest(upTo: moment) == moment)
        }
    }

    /// Walks through real time by minutes with Foundation's zone and calendar, as a cron daemon does.
    private func walk(_ cron: CronExpression, _ zone: TimeZone, from start: Int, minutes: Int) -> [Int] {
        var calendar = Calendar(identifier: .gregorian)
        calendar.timeZone = .gmt
        func matches(_ local: Int) -> Bool {
            guard cron.minutes.contains(local / 60 % 60), cron.hours.contains(local / 3_600 % 24) else { return false }
            let date = calendar.dateComponents(
                [.month, .day, .weekday], from: Date(timeIntervalSince1970: Double(local)))
            return cron.includes(month: date.month ?? 0, day: date.day ?? 0, weekday: (date.weekday ?? 0) - 1)
        }
        func local(_ second: Int) -> Int {
            second + zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double(second)))
        }
        var reached = local(start)
        return (1...minutes).map { start + 60 * $0 }.filter { second in
            let shown = local(second)
            defer { reached = max(reached, shown) }
            if cron.hours.count == 24 { return matches(shown) }
            return stride(from: reached + 60, through: shown, by: 60).contains(where: matches)
        }
    }

    @Test(arguments: zones) func aWalkThroughEachChangeOfTheClocksFindsTheSameTimes(name: String) throws {
        var random = SplitMix64(seed: UInt64(name.utf8.count))
        let zone = try #require(TimeZone(identifier: name))
        var date = Date(timeIntervalSince1970: 1_577_836_800)
        for round in 0..<4 {
            date = zone.nextDaylightSavingTimeTransition(after: date) ?? date.addingTimeInterval(5_097_600)
            let start = Int(date.timeIntervalSince1970) - 90_000
            let minute = Int.random(in: 0..<60, using: &random)
            for text in [
                "\(minute) 0-3,23 * * *", "\(minute % 15)/15 * * * *", "0,\(minute) */2 \(round + 1)-28 * sun",
            ] {
                let table = try timetable(text, name)
                var found: [Int] = []
                var moment = Timestamp(milliseconds: Int64(start) * 1_000)
                while let next = table.next(after: moment), next.milliseconds <= Int64(start + 180_000) * 1_000 {
                    let before = table.latest(upTo: Timestamp(milliseconds: next.milliseconds - 1))
                    #expect(found.isEmpty || before == moment)
                    found.append(Int(next.milliseconds / 1_000))
                    moment = next
                }
                #expect(
                    try found == walk(CronExpression(text), zone, from: start, minutes: 3_000), "\(text) at \(date)")
            }
        }
    }

    @Test(arguments: [
        ("Europe/Berlin", "CET-1CEST,M3.5.0,M10.5.0/3"), ("Europe/Dublin", "IST-1GMT0,M10.5.0,M3.5.0/1"),
        ("Australia/Lord_Howe", "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0"), ("Asia/Kolkata", "IST-5:30"),
        ("America/Nuuk", "<-03>3<-02>,M3.5.0/-2,M10.5.0/-1"), ("Asia/Tehran", "<+0330>-3:30<+0430>,J79/24,J263/24"),
    ])
    func aYearlyRuleGivesTheListedChangesOf2020(name: String, text: String) throws {
        let (zone, rule) = (try #require(ZoneRules.installed(name)), try #require(YearlyRule(text)))
        let halfHours = stride(from: 1_577_836_800, to: 1_609_459_200, by: 1_800)
        #expect(halfHours.first { zone.offset(at: $0) != rule.offset(at: $0) } == nil)
    }

    @Test func theRuleOfTheFileHoldsAfterItsLastListedChange() throws {
        let due = try timetable("0 12 1 jul *", "Europe/Berlin").next(after: time("2100-01-01T00:00:00Z"))
        #expect(try due == time("2100-07-01T10:00:00Z"))
    }

    @Test(arguments: ["../../etc/passwd", "/etc/localtime", "Europe", "EST", "right/UTC", "Europe/Nowhere", ""])
    func onlyAZoneIsRead(name: String) { #expect(ZoneRules.installed(name) == nil) }

    @Test(arguments: [
        ("* * * *", "five fields"), ("@reboot", "five fields"), ("60 * * * *", "no minute"), ("* 24 * * *", "no hour"),
        ("* * 0 * *", "no day of the month"), ("* * * foo *", "such as jan"), ("* * * * 8", "no day of the week"),
        ("*/0 * * * *", "step"), ("5-1 * * * *", "backwards"), ("1,,2 * * * *", "no minute"),
        ("0 0 30 2 *", "never due"), ("+5 * * * *", "no minute"), ("0 0 L * *", "no day of the month"),
    ])
    func aWrongExpressionIsRefusedWithItsField(text: String, words: String) {
        #expect(#expect(throws: SpecificationComplaint.self) { try CronExpression(text) }?.text.contains(words) == true)
    }

    @Test func anyTextIsRefusedOrHasADueTime() {
        var random = SplitMix64(seed: 1)
        let sound = ["*", "*", "*/7", "1", "2", "5", "1-5", "2/3", "1,4"]
        let odd = "* / - , 0 7 12 29 31 60 99999999999999999999 feb SUN @ ٣ é \t".split(separator: " ").map(String.init)
        var accepted = 0
        for _ in 0..<3_000 {
            let words = (0..<5).map { _ in
                let count = Int.random(in: -12...4, using: &random)
                let pieces = (0..<max(1, count)).map { _ in (count < 1 ? sound : odd).randomElement(using: &random) }
                return pieces.compactMap(\.self).joined()
            }
            guard let cron = try? CronExpression(words.joined(separator: " ")) else { continue }
            accepted += 1
            let start = Timestamp(milliseconds: .random(in: 0..<4_000_000_000_000, using: &random))
            #expect(Timetable(cron, in: .utc).next(after: start) ?? start > start, "\(words)")
        }
        #expect(300...2_700 ~= accepted)
    }

    @Test func aDamagedZoneFileIsRefusedOrUsable() throws {
        var random = SplitMix64(seed: 2)
        let whole = Array(try Data(contentsOf: URL(fileURLWithPath: "\(ZoneRules.folder)/Europe/Berlin")))
        let cron = try CronExpression("30 2 * * *")
        for round in 0..<2_000 {
            var bytes = round % 4 == 0 ? Array(whole.prefix(.random(in: 50...whole.count, using: &random))) : whole
            let places = [0..<44, 0..<bytes.count, bytes.count - 28..<bytes.count][round % 3]
            bytes[.random(in: places, using: &random)] = .random(in: 0...(round % 2 == 0 ? 255 : 90), using: &random)
            guard let zone = ZoneRules(tzif: bytes) else { continue }
            #expect(Timetable(cron, in: zone).next(after: Timestamp(milliseconds: 4_000_000_000_000)) != nil)
        }
    }
}
