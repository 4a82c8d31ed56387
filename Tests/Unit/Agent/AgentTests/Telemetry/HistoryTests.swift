import AgentAPI
import Feedback
import SeededRandom
import Testing

@testable import Agent

extension Change {
    /// Does to a subscriber's samples what feedback.proto says.
    func apply(to state: inout [String: Sample]) {
        if isWhole { state = [:] }
        for instance in ended { state[instance] = nil }
        forEachSample { series, values in state[series.instance] = Sample(names: series.names, values: Array(values)) }
    }
}

@Suite struct HistoryTests {
    private let series = ["a.busy.0", "ab.idle.0", "a.gone.0"].map { Series(instance: $0, names: ["x", "y"]) }

    private func empty(_ second: Int64) -> Change { Change(start: second * 1_000, end: second * 1_000 + 1_000) }

    /// `a.busy.0` has the second as its value, `ab.idle.0` never changes, and `a.gone.0` ends in the second minute.
    private func change(_ second: Int64) -> Change {
        var change = empty(second)
        if second == 70 { change.ended = ["a.gone.0"] }
        for one in series.prefix(second == 0 ? 3 : 1) { change.add(one, [Double(second), 1]) }
        return change
    }

    private func frames(of history: History, _ fill: (inout Megam_FeedbackRequest) -> Void) throws
        -> [Megam_FeedbackFrame]?
    {
        var subscription = Subscription(.with(fill))
        return try subscription.next(from: history).map { try Megam_FeedbackResponse(serializedBytes: $0).frames }
    }

    @Test func aSubscriberThatFallsBehindGoesOnWithMinutesAndMissesNoEnd() {
        var history = History(seconds: Ring(mostChanges: 90, mostBytes: .max))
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
        #expect(history.seconds.changes.count == 90 && history.minutes.changes.last?.series.count == 1)
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>) func aWholeChangeHasAllThatTheDroppedOnesLeft(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var ring = Ring(mostChanges: 5, mostBytes: .max)
        var expected: [String: Sample] = [:]
        for second: Int64 in 0..<100 {
            var change = empty(second)
            change.ended = series.map(\.instance).filter { _ in random.next(below: 30) == 0 }
            for one in series where random.next(below: 20) == 0 { change.add(one, [Double(second), 1]) }
            ring.append(change)
            change.apply(to: &expected)
            var found = ["stale": Sample([:])]
            ring.change(after: change.start, whole: true)?.apply(to: &found)
            #expect(found == expected)
        }
    }

    @Test func aMinuteAveragesEachMetricOverTheTimeInWhichItWasKnown() {
        var history = History()
        let wider = Series(instance: "a.busy.0", names: ["late", "x"])
        for second: Int64 in 0..<60 {
            var change = empty(second)
            if second == 0 { change.add(series[0], [10, 1]) }
            if second == 40 { change.add(wider, [2, 40]) }
            if second == 50 { change.add(wider, [4, 40]) }
            history.append(change)
        }
        var state: [String: Sample] = [:]
        history.minutes.changes.last?.apply(to: &state)
        #expect(state["a.busy.0"]?.metrics == ["late": 3, "x": 20])
    }

    @Test func aDayOf250BusyRunsFits() {
        let runs = (0..<250).map { Series(instance: "a.b.\($0)", names: (0..<7).map(String.init)) }
        var history = History()
        for minute: Int64 in 0..<3 {
            var change = Change(start: minute * 60_000, end: minute * 60_000 + 60_000)
            for run in runs { change.add(run, repeatElement(Double(minute), count: 7)) }
            history.append(change)
        }
        #expect(history.minutes.changes[2].series.count == 250 && history.minutes.changes[2].bytes * 1_440 < 32 << 20)
    }

    @Test func namesThatKeepChangingCountTowardsTheLimit() {
        var history = History(seconds: Ring(mostChanges: 900, mostBytes: 100_000))
        let names = (0..<32).map { "\($0)" + String(repeating: "x", count: 60) }
        for second: Int64 in 0..<100 {
            var change = empty(second)
            change.add(Series(instance: "a.b.0", names: names), names.map { _ in 1 }, isNew: true)
            history.append(change)
        }
        #expect(history.seconds.changes.count * names.joined().utf8.count <= 100_000)
        #expect(history.minutes.bytes > names.joined().utf8.count)
    }

    @Test func aSubscriptionFiltersByWholeNamesAndTakesAnyTime() throws {
        var history = History()
        history.append(change(0))
        for since in [Int64.min, 1, .max] {
            let found = try frames(of: history) { ($0.subjects, $0.metrics, $0.since) = (["a"], ["y"], since) }?[0]
                .samples.map { "\($0.instance) \($0.metrics)" }
            #expect(found?.sorted() == (since == .max ? nil : [#"a.busy.0 ["y": 1.0]"#, #"a.gone.0 ["y": 1.0]"#]))
        }
    }

    @Test func aComponentGetsNothingOfAFormerLaunch() throws {
        var (history, first) = (History(), empty(0))
        first.add(Series(instance: "a.former.0", token: 5, names: ["x"]), [1])
        first.add(Series(instance: "a.own.0", token: 11, names: ["x"]), [1])
        history.append(first)
        history.append(Change(start: 1_000, end: 2_000, ended: ["a.former.0", "a.own.0"]))
        var subscription = Subscription(.with { $0.since = 1 }, launch: 10)
        let bytes = try #require(try subscription.next(from: history))
        let found = try Megam_FeedbackResponse(serializedBytes: bytes).frames
        #expect(found.flatMap(\.samples).map(\.instance) == ["a.own.0"] && found.flatMap(\.ended) == ["a.own.0"])
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>) func protobufReadsTheSamplesThatWereRecorded(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var (history, change, expected) = (History(), empty(0), [Megam_FeedbackSample]())
        for index in 0..<20 {
            let names = (0..<random.next(below: 41)).map {
                "\($0)" + String(repeating: "n", count: random.next(below: 62))
            }
            let values = names.map { _ in [0, -1e18, Double(random.next(below: 9_999)) / 7][random.next(below: 3)] }
            let sample = Megam_FeedbackSample.with {
                $0.instance = String(repeating: "i", count: 7 * index)
                ($0.token, $0.startedAt) = (Int64(index) << 40, Int64(random.next(below: 2)) << 41)
                $0.metrics = Dictionary(uniqueKeysWithValues: zip(names, values))
            }
            change.add(
                Series(instance: sample.instance, token: sample.token, startedAt: sample.startedAt, names: names),
                values)
            expected.append(sample)
        }
        history.append(change)
        history.append(Change(start: 1_000, end: 3_000, ended: ["iiiiiii"]))
        let found = try #require(try frames(of: history) { $0.since = 1 })
        #expect(found.map(\.samples) == [expected, []] && found.map(\.ended) == [[], ["iiiiiii"]])
        #expect(found.map(\.whole) == [true, false] && found.map(\.spanMilliseconds) == [1_000, 2_000])
    }
}
