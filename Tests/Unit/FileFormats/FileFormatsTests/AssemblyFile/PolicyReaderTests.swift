import AssemblyFile
import LaunchModel
import SeededRandom
import Testing

private func read(policies: String) throws(AssemblyFileError) -> AssemblySpecification {
    let text = """
        name: shop
        components:
          a: {command: x, count: 2, requirements: {cores: 0.5, zone: west}}
          b: {command: x, ports: {http: 80}}
          c: {command: x, ports: {http: 80}, requirements: {zone: east}}
          d: {command: x}
        policies: {\(policies)}
        """
    return try AssemblyFile.read(Array(text.utf8), file: "f")
}

private func scale(_ fields: String) -> String { "p: {components: a, scale: {maximum: 4, \(fields)}}" }
private func schedule(_ fields: String) -> String { scale("schedules: [{minimum: 2, \(fields)}]") }

@Suite struct PolicyReaderTests {
    @Test func aMistakeIsNamedWithItsLineAndField() {
        let tie = "t: {components: [a, b], together: node}"
        let cases: [(String, String)] = [
            ("p: {heal: {}, spread: node}", "p: needs exactly one"), ("p q: {heal: {}}", "name has up to"),
            ("p: {components: e, heal: {}}", "no component \"e\""), ("p: {components: [a, a], heal: {}}", "twice"),
            ("p: {heal: {}}, q: {components: b, heal: {}}", "heal policy p already"),
            ("p: {heal: {brake: 1}}", "no percentage"), ("p: {heal: {restarts: -1}}", "heal.restarts"),
            ("p: {scale: {maximum: 2}}", "the one component"), ("p: {components: a, scale: {}}", "maximum: is missing"),
            ("p: {components: a, scale: {maximum: 998}}", "grow to 1001"),
            (scale("") + ", q: {components: a, scale: {maximum: 1}}", "scale policy p already"),
            (scale("minimum: 0, metric: x, target: 1"), "no metric arrives"),
            (scale("schedules: [{from: '8:00', until: '9:00', minimum: 0}]"), "write `maximum: 0`"),
            (scale("minimum: -1"), "scale.minimum"), (scale("minimum: 5"), "scale.maximum"),
            (scale("target: 1"), "metric: is missing"), (scale("metric: cpu"), "target: is missing"),
            (scale("metric: x, target: nan"), "no target"), (scale("metric: x, target: 0"), "above 0"),
            (scale("metric: x, target: 5%"), "only cpu and memory"), (scale("window: 0"), "scale.window"),
            (scale("metric: memory, target: 5%"), "requirements.memory"),
            (schedule("from: 8am, until: '9:00'"), "[0].from"), (schedule("from: '9:00', until: '24:01'"), "[0].until"),
            (schedule("from: '2030-02-31T00:00:00Z', until: '2031-01-01T00:00:00Z'"), "[0].from"),
            (schedule("from: '2030-01-01T00:30:00Z', until: '2030-01-01T01:00:00+01:00'"), "must be a later"),
            (schedule("from: '8:00', until: '9:00', days: montag"), "[0].days"),
            (schedule("from: '8:00', until: '9:00', time-zone: Europe/Bonn"), "no zone"),
            ("p: {spread: rack}", "label:NAME"), ("p: {components: [a, c], together: zone}", "zone west and east"),
            ("p: {components: [b, c], together: node}", "same fixed port"),
            (tie + ", p: {components: a, apart: node}", "fewer places"),
            (tie + ", u: {components: [b, d], together: zone}, p: {components: [a, d], apart: zone}", "contradicts u"),
        ]
        for (policies, words) in cases {
            let error = #expect(throws: AssemblyFileError.self, "\(policies)") { try read(policies: policies) }
            #expect(error?.line == 7 && error?.description.contains(words) == true, "\(policies): \(error as Any)")
        }
    }

    @Test func policiesAreSetByName() throws {
        var shop = try read(policies: scale("") + ", t: {components: [a, b], together: zone}")
        let file = "policies: {u: {apart: node}, \(scale("metric: memory, target: 1KiB"))}"
        try AssemblyFile.readPolicies(Array(file.utf8), file: "f", into: &shop)
        #expect(shop.policies?.map(\.name) == ["p", "t", "u"] && shop.policies?[0].scale?.target == 1_024)
    }

    @Test func aDailySpanFollowsItsZonesClocksPastMidnight() throws {
        let shop = try read(policies: schedule("from: '22:00', until: '6:00', days: sat, time-zone: Europe/Berlin"))
        let span = try TimeSpan(#require(shop.policies?[0].scale?.schedules?[0]))
        // Summer time begins in this night.
        let times = ["30T20:59", "30T21:00", "31T03:59", "31T04:00", "31T21:00"]
        let held = times.compactMap { Timestamp(rfc3339: "2030-03-\($0):00Z") }.map(span.contains)
        #expect(held == [false, true, true, false, false])
    }

    @Test func alteredPoliciesAreRefusedOrCanBeStored() {
        var random = SplitMix64(seed: 1)
        let spans =
            "{minimum: 2, from: '8:00', until: '9:00'}, {minimum: 2, from: '2030-01-01T00:00:00.5+01:00', until: '2031-01-01T00:00:00Z'}"
        let words = ["", "-", "9", "e999", ":", "٣", "99999999999999999", "%", "."]
        var accepted = 0
        for _ in 0..<400 {
            var text = scale("metric: cpu, target: 60%, schedules: [\(spans)]").map(String.init)
            text[random.next(below: text.count)] = words[random.next(below: words.count)]
            if let shop = try? read(policies: text.joined()), !shop.json.isEmpty { accepted += 1 }
        }
        #expect(1..<200 ~= accepted)
    }
}
