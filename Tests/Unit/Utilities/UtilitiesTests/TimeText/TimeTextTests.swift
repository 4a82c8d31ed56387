import Foundation
import SeededRandom
import Testing
import TextParsing

/// 2026-11-25T13:02:03Z, a Wednesday.
private let moment: Int64 = 1_795_611_723_000
private let day: Int64 = 86_400_000
private let midnight = moment / day * day

private let printed = [
    "2026-11-25T13:02:03Z", "2026-11-25t14:02:03+01:00", "2026-11-25 13:02:03", "2026-11-25 14:02:03+01",
    "2026-11-25 18:32:03 +0530", "2026-11-25 13:02:03,000", "2026-11-25T08:02:03.000000000-0500", "20261125T130203Z",
    "2026-11-25 14:02:03 +0100 BST", "Wed 2026-11-25 13:02:03 UTC", "Wed Nov 25 14:02:03 CET 2026",
    "Wed Nov 25 01:02:03 PM UTC 2026", "Wed 25 Nov 2026 08:02:03 AM EST", "Wed Nov 25 14:02:03 2026 +0100",
    "Wed, 25 Nov 2026 13:02:03 GMT", "Wed Nov 25 2026 14:02:03 GMT+0100 (Mitteleuropäische Normalzeit)",
    "[25/Nov/2026:13:02:03 +0000]", "2026/11/25 13:02:03", "Nov 25 13:02:03", "November 25, 2026 1:02:03pm",
    "1795611723", "1795611723.000", "@1795611723", "1795611723000", "1795611723000000", "1795611723000000000",
    "1h", "60m", "0.5h30m", "1 hour ago",
]

@Test(arguments: printed) func timesAreReadAsProgramsPrintThem(_ text: String) throws {
    #expect(try TimeText.span(text, now: moment + 3_600_000) == moment...moment)
}

@Test func aDayIsTheWholeDay() throws {
    for text in ["2026-11-25", "20261125", "25 Nov 2026", "today"] {
        #expect(try TimeText.span(text, now: moment) == midnight...midnight + day - 1, "\(text)")
    }
    #expect(try TimeText.span("yesterday", now: moment) == midnight - day...midnight - 1)
    #expect(try TimeText.span("Dec 25", now: moment) == TimeText.span("2025-12-25", now: 0))
}

@Test(arguments: [
    ("2026-02-29", "no date"), ("2026-11-31T00:00:00Z", "no date"), ("2026-13-01", "no date"),
    ("2026-11-00", "no date"),
    ("2026-11-25 24:01", "no time of the day"), ("2026-11-25 13:02 PM", "no time of the day"),
    ("Thu Nov 25 13:02:03 2026", "Wednesday"), ("03/04/2026", "year first"), ("2026-11-25 13:02 IST", "Asia/Kolkata"),
    ("2026-11-25 13:02 XYZ", "is no time"), ("2026-11-25T13:02:03 01:00", "is no time"),
    ("2026-11-25 13:02 +25:00", "is no time"),
    ("13:02", "is no time"), ("15", "is no time"), ("-1s", "is no time"), ("", "is no time"),
    ("9999999999999w", "is no time"),
])
func impossibleAndAmbiguousTimesAreRefused(_ text: String, _ words: String) {
    let error = #expect(throws: TimeError.self) { try TimeText.span(text, now: moment) }
    #expect(error?.description.contains(words) == true && error?.description.contains("\"\(text)\"") == true)
}

@Test func theCalendarAgreesWithFoundation() throws {
    var random = SplitMix64(seed: 27)
    for _ in 0..<100 {
        let seconds = Int64.random(in: -2_000_000_000...9_000_000_000, using: &random)
        let text = Date(timeIntervalSince1970: Double(seconds)).formatted(.iso8601)
        #expect(try TimeText.date(text).span.lowerBound == seconds * 1_000, "\(text)")
    }
}

@Test func mutatedTimesAreReadOrRefused() {
    var random = SplitMix64(seed: 27)
    let alphabet = Array("0123456789:-+/., TZ@é".utf8)
    for text in printed {
        for _ in 0..<10 {
            var bytes = Array(text.utf8)
            bytes[.random(in: bytes.indices, using: &random)] = alphabet[.random(in: alphabet.indices, using: &random)]
            let span = try? TimeText.span(String(decoding: bytes, as: UTF8.self), now: moment)
            #expect([1, Int(day)].contains(span?.count ?? 1))
        }
    }
}
