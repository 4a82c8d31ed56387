import LaunchModel
import PolicyPlanning
import Testing

private func expect(_ told: [String], _ wanted: String..., at location: SourceLocation = #_sourceLocation) {
    #expect(told == wanted, sourceLocation: location)
}

private func scaling(_ more: String = "", count: Int = 1) throws -> Bench {
    try Bench(
        "scale: {metric: cpu, target: 50%, maximum: 6, window: 5s, grace: 2s, up-cooldown: 20s, down-cooldown: 1m, \(more)}",
        web: "count: \(count), requirements: {cores: 2}")
}

@Suite struct ScalingTests {
    @Test func itGoesUpAtOnceAndDownInStepsAndTellsEachHindranceOnce() throws {
        var bench = try scaling()
        expect(bench.run(7, load: 3), "7 scales web from 1 to 3")
        #expect(
            bench.lastText.hasSuffix(
                "cpu averaged 3 cores over 5s on 1 instance, so the target of 1 cores (50% of the 2 cores required) needs 3"
            ))
        expect(bench.run(40, load: 9), "7 keeps web at 3", "20 scales web from 3 to 6")
        #expect(bench.lastText.hasSuffix("needs 9, but the maximum is 6"))
        expect(
            bench.run(200, load: 4), "4 keeps web at 6", "40 scales web from 6 to 5", "41 keeps web at 5",
            "100 scales web from 5 to 4")
        let writes = bench.writes
        expect(bench.run(100, load: 4.3) + bench.run(100, load: 3.1))
        #expect(bench.writes == writes && bench.situation.steering.hindrances.isEmpty)
    }

    @Test func aStepThatWasTakenWhileTheClockWasAheadDoesNotHoldThePolicy() throws {
        var (ahead, corrected) = (try scaling(), try scaling())
        ahead.now += 365 * 86_400_000
        expect(ahead.run(7, load: 3), "7 scales web from 1 to 3")
        corrected.situation = ahead.situation
        #expect(corrected.run(10, load: 5).contains { $0.hasSuffix("scales web from 3 to 5") })
    }

    @Test func aCompletedInstanceNeitherHoldsAScaleDownNorTakesLoad() throws {
        var bench = try scaling(count: 4)
        bench.silent = [0]
        bench.sick = [0]
        bench.sicken = { $0.state = .completed }
        _ = bench.run(400, load: 0)
        #expect(bench.situation.steering.counts["web"] == 2 && bench.situation.steering.hindrances.isEmpty)
    }

    @Test(arguments: [true, false]) func aSilentOrSickInstanceAllowsOnlyScalingUp(isSilent: Bool) throws {
        var bench = try scaling(count: 3)
        if isSilent { bench.silent = [1] } else { bench.sick = [1] }
        expect(bench.run(100, load: 0), "23 keeps web at 3")
        bench.pilot = PolicyController(bench.pilot.specification)
        expect(bench.run(100, load: 0))
        expect(bench.run(1, load: 90), "1 scales web from 3 to 6")
    }

    @Test func staleFeedbackDoesNotScaleDown() throws {
        var bench = try scaling(count: 3)
        expect(bench.run(10, load: 0), "7 scales web from 3 to 2", "8 keeps web at 2")
        expect(bench.run(200), "28 keeps web at 2")
        expect(bench.run(9, load: 0), "5 scales web from 2 to 1")
    }

    @Test func instancesWithoutRoomNeitherRaiseNorHoldTheCount() throws {
        var bench = try scaling()
        bench.room = 1
        expect(bench.run(100, load: 2), "7 scales web from 1 to 2")
        expect(bench.run(9, load: 0), "3 scales web from 2 to 1")
    }

    @Test func itWaitsWhileTheAssemblyIsStoppedOrUpdated() throws {
        var bench = try scaling()
        bench.situation.isRunning = false
        expect(bench.run(30, load: 2))
        (bench.situation.isRunning, bench.situation.isUpdating) = (true, true)
        expect(bench.run(30, load: 2), "1 keeps web at 1")
        bench.situation.isUpdating = false
        expect(bench.run(30, load: 2), "1 scales web from 1 to 2")
        bench.pilot = try scaling("minimum: 4").pilot
        expect(bench.run(1), "1 scales web from 2 to 4")
    }

    @Test func aScheduleEndsWhereItBeganUnlessTheMetricNeedsMoreOrIsMissing() throws {
        let schedules = "schedules: [{from: '0:01', until: '0:02', minimum: 8}]"
        let ends: [(load: Double?, count: Int)] = [(0, 2), (4, 4), (nil, 6)]
        for end in ends {
            var bench = try scaling(schedules, count: 2)
            expect(bench.run(110, load: 2), "60 scales web from 2 to 8")
            expect(bench.run(10, load: end.load), "10 scales web from 8 to \(end.count)")
        }
        var bench = try Bench("scale: {maximum: 3, \(schedules)}", web: "count: 2")
        expect(bench.run(200), "60 scales web from 2 to 8", "120 scales web from 8 to 2")
    }

    @Test func aScheduleScalesToZeroAndBackWithOrWithoutAMetric() throws {
        let schedules = "schedules: [{from: '0:01', until: '0:02', maximum: 0}]"
        var measured = try scaling(schedules, count: 2)
        expect(measured.run(200, load: 2), "60 scales web from 2 to 0", "120 scales web from 0 to 2")
        var plain = try Bench("scale: {maximum: 3, \(schedules)}", web: "count: 2")
        expect(plain.run(200), "60 scales web from 2 to 0", "120 scales web from 0 to 2")
    }

    @Test(arguments: [true, false]) func aReplayDecidesAsTheManagerDid(scales: Bool) throws {
        var bench = try scales ? scaling() : Bench("heal: {}")
        bench.sick = scales ? [] : [0]
        _ = bench.run(20, load: 1) + bench.run(40, load: 20) + bench.run(80, load: 1)
        let specification = bench.pilot.specification
        let replayed = try Replay.decisions(
            of: #require(specification.policies?[0]), in: specification, recording: ["n1": bench.frames])
        #expect(replayed.count > 3 && replayed.map(\.time) == bench.situation.steering.decisions.map(\.time))
    }
}

@Suite struct HealingTests {
    @Test(arguments: [Report.State.starting, .waiting, .failed]) func itRestartsReplacesGivesUpAndForgets(
        state: Report.State
    ) throws {
        var bench = try Bench("heal: {restarts: 1}")
        if state != .starting { bench.sicken = { ($0.state, $0.failures) = (state, 3) } }
        for node in ["n1", "n2"] {
            bench.sick = [0]
            expect(
                bench.run(99), "11 restarts web.0 on \(node) (1 of 1)", "22 replaces web.0 on \(node) (1 of 1)",
                "33 gives up on web.0 on n2")
            bench.sick = []
            expect(bench.run(99), "61 counts web.0 as healed")
            #expect(bench.situation.steering.hindrances.isEmpty)
        }
    }

    @Test func theShortRunsOfACrashLoopAreNoRecovery() throws {
        var bench = try Bench("heal: {}")
        bench.sick = [0]
        let told = [Report.State.waiting, .running, .waiting].flatMap { state in
            bench.sicken = { ($0.state, $0.failures) = (state, 3) }
            return bench.run(6)
        }
        expect(told, "1 restarts web.0 on n1 (1 of 2)")
    }

    @Test func aRestartMustHaveHappenedBeforeTheNextStep() throws {
        var bench = try Bench("heal: {}")
        (bench.sick, bench.sicken) = ([0], { ($0.state, $0.restart) = (.failed, nil) })
        expect(bench.run(99), "11 restarts web.0 on n1 (1 of 2)")
    }

    @Test func itSaysWhyItCannotReplace() throws {
        for (web, words) in [
            ("volumes: [data]", "with a volume"), ("restart: never", "second run"), ("", "no other node took"),
        ] {
            var bench = try Bench("heal: {restarts: 0}", web: web)
            (bench.sick, bench.canMove) = ([0], false)
            let told = bench.run(99)
            #expect(
                told.count == (web.isEmpty ? 2 : 1) && bench.lastText.contains(words)
                    && bench.situation.steering.remedies.isEmpty)
        }
    }

    @Test func theBrakeAndAnUpdateHoldItBack() throws {
        var bench = try Bench("heal: {}", web: "count: 3")
        bench.sick = [0, 1]
        expect(bench.run(99), "11 does not heal web.0, web.1 after 10s")
        (bench.sick, bench.situation.isUpdating) = ([0], true)
        expect(bench.run(99), "1 does not heal web.0 after 10s")
        bench.situation.isUpdating = false
        expect(bench.run(5), "1 restarts web.0 on n1 (1 of 2)")
    }
}
