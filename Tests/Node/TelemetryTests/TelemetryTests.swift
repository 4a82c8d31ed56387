import AgentAPI
import Feedback
import LaunchModel
import SeededRandom
import Testing

@testable import Telemetry

@Suite struct TelemetryTests {
    /// `a.busy.0` has the second as its value, `ab.idle.0` never changes, and `a.gone.0` ends in the second minute.
    private func change(_ second: Int64) -> Change {
        var change = Change(start: second * 1_000, end: second * 1_000 + 1_000, ended: second == 70 ? ["a.gone.0"] : [])
        let names = second == 0 ? ["a.busy.0", "ab.idle.0", "a.gone.0"] : ["a.busy.0"]
        change.samples = names.map { ($0, Sample(["x": Double(second), "y": 1])) }
        return change
    }

    @Test func aSubscriberThatFallsBehindGoesOnWithMinutesAndMissesNoEnd() {
        var history = History(seconds: Ring(mostChanges: 900, mostBytes: 90 * change(1).bytes))
        var (cursor, state) = (History.Cursor(after: 0), [String: Sample]())
        history.append(change(0))
        history.next(&cursor)?.apply(to: &state)
        for second: Int64 in 1..<200 { history.append(change(second)) }
        var (values, end): ([Double?], Int64) = ([], 1_000)
        while let change = history.next(&cursor), change.start == end {
            change.apply(to: &state)
            values.append(state["a.busy.0"]?["x"])
            end = change.end
        }
        let expected: [Double] = [29.5, 89.5] + stride(from: 120.0, to: 200, by: 1)
        #expect(values == expected)
        #expect(state.keys.sorted() == ["a.busy.0", "ab.idle.0"])
        #expect(history.seconds.changes.count == 90 && history.minutes.changes.last?.samples.count == 1)
    }

    @Test func aSubscriptionFiltersByWholeNamesAndTakesAnyTime() {
        var history = History()
        history.append(change(0))
        for since in [Int64.min, 1, .max] {
            var subscription = Subscription(.with { ($0.subjects, $0.metrics, $0.since) = (["a"], ["y"], since) })
            let found = subscription.next(from: history)?.frames[0].samples.map {
                "\($0.instance) \($0.metrics.keys.joined())"
            }
            #expect(found?.sorted() == (since == .max ? nil : ["a.busy.0 y", "a.gone.0 y"]))
        }
    }

    @Test func subscribersAreLimitedAndGiveTheirPlaceBack() {
        let feed = Feed()
        let streams = (0..<Feed.mostSubscribers + 2).map { _ in AsyncStream.makeStream(of: Void.self) }
        #expect(streams.dropFirst().count { feed.subscribe($0.continuation) } == Feed.mostSubscribers)
        streams[1].continuation.finish()
        #expect(feed.subscribe(streams[0].continuation))
    }

    @Test func reportedNumbersAreReadExactly() {
        var random = SplitMix64(seed: 2)
        let letters = Array("0000123456789123456789..-e")
        for _ in 0..<5_000 {
            let word = String((0...random.next(below: 20)).map { _ in letters[random.next(below: letters.count)] })
            var gauges = Gauges()
            _ = gauges.read(ArraySlice("x \(word)".utf8), at: 0)
            #expect(gauges.entries.first?.value == Double(word).flatMap { Sample.soundValues ~= $0 ? $0 : nil })
        }
    }

    @Test func reportedLinesAreCheckedLimitedAndForgotten() {
        var gauges = Gauges()
        let text = Array("jobs 1\r\n\ncpu 9\nx nan\nx 1e19\n9x 1\nx 1 2\n jobs\t-2.5\nlast 3".utf8)
        _ = gauges.read(text[...], at: 0)
        #expect(gauges.entries.map { "\($0.name) \($0.value)" } == ["jobs -2.5", "last 3.0"])
        var random = SplitMix64(seed: 1)
        for _ in 0..<2_000 {
            var altered = text
            altered[random.next(below: text.count)] = UInt8(random.next(below: 256))
            _ = gauges.read(altered[...], at: 0)
        }
        #expect(gauges.entries.count { Metric.isName($0.name.utf8) && $0.value.isFinite } == Gauges.mostNames)
        _ = gauges.read(text[...], at: 1)
        gauges.expire(at: Gauges.lifeMilliseconds + 1)
        #expect(gauges.entries.count == 2)
    }
}
