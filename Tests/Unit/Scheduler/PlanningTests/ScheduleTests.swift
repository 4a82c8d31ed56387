import Foundation
import LaunchModel
import Testing

@testable import Scheduler

private let seeds: UInt64 = ProcessInfo.processInfo.environment["GULP_LONG"] == "1" ? 200 : 4

extension SimulatedCluster {
    fileprivate static func running(_ components: ComponentSpecification...) -> SimulatedCluster {
        var cluster = SimulatedCluster.calm()
        cluster.launch("a", components)
        cluster.run(atMost: 10_000)
        return cluster
    }

    fileprivate mutating func pass(toSecond second: Int64) { run(atMost: second * 1_000 - now) }

    /// `MINUTE STATE` of each entry in the job's history.
    fileprivate var history: [String] {
        (state("a")?.schedules?["job"]?.runs ?? []).map { run in
            let minutes = [run.due, run.lastDue].compactMap { $0.map { "\($0.milliseconds / 60_000)" } }
            return "\(minutes.joined(separator: "-")) \(run.state.rawValue)"
        }
    }
}

@Suite struct ScheduleTests {
    @Test(arguments: 1...seeds) func eachDueTimeHasOneRunAndARestartKeepsServing(seed: UInt64) {
        #expect(ScheduledRun.failure(seed: seed) == nil)
    }

    @Test func betweenItsRunsAJobHasNoAssignmentAndNothingIsWritten() {
        var cluster = SimulatedCluster.running(scheduledJob())
        #expect(cluster.lastRequest?.state == .done && cluster.state("a")?.state == .running)
        cluster.pass(toSecond: 70)
        let revision = cluster.store.revision
        cluster.pass(toSecond: 119)
        #expect(cluster.history == ["1 succeeded"] && cluster.store.assigned.isEmpty)
        #expect(cluster.store.revision == revision)
    }

    @Test(arguments: [
        (JobSchedule.Overlap.skip, ["1 succeeded", "2 skipped", "3 running", "4 skipped"]),
        (.wait, ["1 succeeded", "2 running", "3 skipped", "4 waiting"]),
        (.replace, ["1 stopped", "2 stopped", "3 stopped", "4 running"]),
    ])
    func aLongRunMeetsTheRuleForOverlap(rule: JobSchedule.Overlap, history: [String]) {
        var cluster = SimulatedCluster.running(scheduledJob("long") { $0.overlap = rule })
        let hasOverlapped = cluster.run(atMost: rule == .wait ? 230_500 : 240_000) { $0.runs("a").count > 1 }
        #expect(!hasOverlapped)
        #expect(cluster.history == history)
    }

    @Test(arguments: [(JobSchedule.Missed.run, ["60-120 missed", "180 succeeded"]), (.skip, ["60-180 missed"])])
    func afterAnOutageAtMostTheLatestDueTimeRuns(rule: JobSchedule.Missed, history: [String]) {
        var cluster = SimulatedCluster.running(
            scheduledJob {
                $0.cron = "@hourly"
                $0.missed = rule
            })
        cluster.engines[0].clockOffset = 190 * 60_000
        cluster.pass(toSecond: 80)
        #expect(cluster.history == history)
    }

    @Test func aFailureOrATimeoutEndsTheRunAndLeavesTheAssemblyRunning() {
        var cluster = SimulatedCluster.running(scheduledJob("crash") { $0.timeoutMilliseconds = 5_000 })
        cluster.pass(toSecond: 130)
        cluster.revise("a") { $0.components[0].command = "long" }
        cluster.pass(toSecond: 190)
        #expect(cluster.history == ["1 failed", "2 failed", "3 timed-out"] && cluster.runs("a").isEmpty)
        #expect(cluster.state("a")?.state == .running && cluster.oracle.events.count { $0.contains("has failed") } == 1)
    }

    @Test func aRunOnALostNodeDoesNotStartAgain() {
        var cluster = SimulatedCluster.running(scheduledJob("long"))
        cluster.pass(toSecond: 62)
        cluster.agents[0].die(at: cluster.now)
        cluster.pass(toSecond: 125)
        #expect(cluster.history == ["1 lost", "2 running"] && cluster.agents.flatMap(\.machine.dueTimes).count == 2)
    }

    @Test(arguments: [true, false]) func aPauseEndsTheRunAndMissesNothing(byStop: Bool) {
        var cluster = SimulatedCluster.running(scheduledJob("long"))
        cluster.pass(toSecond: 62)
        if byStop { cluster.want("a", .stopped) } else { cluster.revise("a", .scale) { $0.components[0].count = 0 } }
        cluster.pass(toSecond: 190)
        #expect(cluster.lastRequest?.state == .done && cluster.runs("a").isEmpty)
        if byStop { cluster.want("a", .running) } else { cluster.revise("a", .scale) { $0.components[0].count = 1 } }
        cluster.pass(toSecond: 245)
        #expect(cluster.history == ["1 stopped", "4 running"])
    }

    @Test func anUpdateLeavesARunAloneAndRemovingTheScheduleEndsIt() {
        var cluster = SimulatedCluster.running(scheduledJob("long"))
        cluster.pass(toSecond: 62)
        cluster.revise("a") { $0.components[0].command = "run" }
        cluster.pass(toSecond: 70)
        #expect(cluster.lastRequest?.state == .done && cluster.starts == ["a.job.0 long"])
        cluster.revise("a") { $0.components[0].schedule = nil }
        cluster.pass(toSecond: 130)
        #expect(cluster.starts == ["a.job.0 long", "a.job.0 run"] && cluster.state("a")?.schedules == nil)
    }

    @Test func aRunWithoutANodeOrAZoneHasAReason() {
        var job = scheduledJob()
        job.requirements.zone = "far"
        var cluster = SimulatedCluster.running(job)
        cluster.pass(toSecond: 130)
        #expect(cluster.history == ["1 missed", "2 waiting"])
        #expect(cluster.state("a")?.blockers?["a.job.0"]?.kind == .noNodeFits)
        cluster = .running(scheduledJob { $0.timeZone = "Europe/Berlin" })
        #expect(cluster.state("a")?.blockers?["a.job.0"]?.kind == .unknownTimeZone)
    }

    @Test func theHistoryIsBounded() {
        var cluster = SimulatedCluster.running(scheduledJob { $0.cron = "@yearly" })
        for generation in 2...24 {
            cluster.store.put(Keys.wanted("a"), Wanted(.running, generation: generation, again: ["job": generation]))
            cluster.run(atMost: 4_000)
        }
        #expect(cluster.starts.count == 23 && cluster.history.count == ScheduleRecord.runsKept)
    }

    @Test func aWishForARunCountsBeforeAnEngineHasSeenTheLaunch() {
        var cluster = SimulatedCluster.calm()
        cluster.launch("a", [scheduledJob { $0.cron = "@yearly" }])
        cluster.store.put(Keys.wanted("a"), Wanted(.running, generation: 2, again: ["job": 2]))
        cluster.run(atMost: 10_000)
        #expect(cluster.history == ["0 succeeded"])
        #expect(cluster.oracle.events.contains { $0.contains("launched: 0 instances") })
    }

    @Test func aRunByHandDoesNotWaitForAComponentThatRuns() {
        var job = scheduledJob { $0.cron = "@yearly" }
        job.dependsOn = ["db"]
        var cluster = SimulatedCluster.running(part("db"), job)
        cluster.store.put(Keys.wanted("a"), Wanted(.running, generation: 2, again: ["job": 2]))
        cluster.run(atMost: 5_000)
        #expect(cluster.history == ["0 succeeded"] && !cluster.oracle.events.contains { $0.contains("waits for") })
    }

    @Test func aPlanNamesTheScheduleAndEnds() throws {
        var cluster = SimulatedCluster.running(scheduledJob("long"))
        cluster.pass(toSecond: 62)
        let dryRun = DryRun(cluster.store.readAll(), at: Timestamp(milliseconds: cluster.now))
        let forecast = dryRun.forecast(AssemblySpecification(name: "a", components: [scheduledJob()]))
        #expect(forecast.fates.map(\.cause?.kind) == [.runsOnSchedule] && !forecast.isApproximate)
        #expect(dryRun.forecast(drainOf: "n1").map(\.cause?.kind) == [.runStays])
    }

    @Test func aComponentAtZeroKeepsItsVolumeAndItsDependantsRunOn() {
        var cluster = SimulatedCluster.running(part("db"), part("web", binds: ["db"]))
        let home = cluster.runs("a").first?.node
        cluster.revise("a", .scale) { $0.components[0].count = 0 }
        cluster.pass(toSecond: 25)
        #expect(cluster.lastRequest?.state == .done && cluster.state("a")?.state == .running)
        #expect(cluster.starts.count == 2 && cluster.runs("a").map(\.instance.component) == ["web"])
        #expect(cluster.store.value(Keys.binding("a", "db"), Endpoints.self)?.instances == [])
        cluster.revise("a", .scale) { $0.components[0].count = 1 }
        cluster.pass(toSecond: 40)
        #expect(cluster.runs("a").map(\.instance.component) == ["db", "web"] && cluster.runs("a").first?.node == home)
        cluster.revise("a", .scale) { for index in 0...1 { $0.components[index].count = 0 } }
        cluster.run { $0.runs("a").count < 2 }
        #expect(cluster.runs("a").map(\.instance.component) == ["db"], "a dependant ends first")
        cluster.pass(toSecond: 60)
        #expect(cluster.runs("a").isEmpty && cluster.state("a")?.state == .running && cluster.oracle.complaints == [])
    }
}
