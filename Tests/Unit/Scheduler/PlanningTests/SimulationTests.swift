import Foundation
import LaunchModel
import Testing

@testable import Scheduler

private let isLong = ProcessInfo.processInfo.environment["GULP_LONG"] == "1"
private let seeds = ProcessInfo.processInfo.environment["GULP_ENGINE_SEEDS"].flatMap(UInt64.init) ?? (isLong ? 80 : 3)

@Suite(.serialized) struct SimulationTests {
    @Test(arguments: 1...seeds)
    func whateverHappensTheRulesHoldAndEverythingEndsWhereItShould(seed: UInt64) {
        #expect(SeededRun.failure(seed: seed) == nil)
    }

    @Test(arguments: 1...(seeds + 1) / 2)
    func quotasAndPermissionsHoldAndForgedRecordsChangeNothing(seed: UInt64) {
        #expect(SeededRun.failure(seed: seed, hasRules: true) == nil)
    }

    @Test(arguments: 1...2 * seeds)
    func eachLastingFaultOpensOneIncidentAndClosesIt(seed: UInt64) {
        #expect(IncidentRun.failure(seed: seed) == nil)
    }

    @Test(arguments: 1...seeds)
    func everyTrialCopyIsRemovedInTheEndAndNothingElseEverIs(seed: UInt64) {
        #expect(TrialRun.failure(seed: seed) == nil)
    }

    @Test func aMistakeInTheRemovalOfCopiesIsCaught() {
        #expect(TrialRun.failure(planting: nil) == nil)
        #expect(TrialRun.failure(planting: .destroysOriginal)?.contains("touches /megam/assemblies/") == true)
        #expect(TrialRun.failure(planting: .skipsSweep)?.contains("is left") == true)
    }

    @Test(arguments: 1...2 * seeds)
    func theForecastOfALossComesTrue(seed: UInt64) {
        #expect(LossRun.failure(seed: seed) == nil)
    }

    /// Launches, updates, rolls back, and lets an update fail. The engine is killed twice at the chosen steps: with the
    /// step in flight, and again once its successor has committed the step.
    ///
    /// - Returns: all that users and components can tell afterwards, and the number of steps.
    private func story(killingAt isChosen: (Int) -> Bool) -> (trace: [String], steps: Int) {
        var cluster = SimulatedCluster.calm()
        var (steps, killedBefore) = (0, -1)
        let acts: [(inout SimulatedCluster) -> Void] = [
            {
                $0.launch(
                    "a", [part("db"), part("job", binds: ["db"]), part("web", count: 2), part("front", binds: ["web"])])
            },
            { $0.revise("a") { for index in 0...2 { $0.components[index].arguments = ["2"] } } },
            { $0.revise("a", .rollback, restoring: 1) },
            { $0.revise("a") { $0.components[2].command = "sick" } },
        ]
        var trace: [String] = []
        for act in acts {
            act(&cluster)
            for _ in 0..<2_000 where cluster.lastRequest?.state.isFinal != true {
                // A new engine's claim of the request is no step of the work, or the killing would never end.
                let isWork =
                    cluster.engines.last?.stepsInFlight.contains { step in
                        step.subject != .status
                            && (!step.deletes.isEmpty
                                || step.puts.contains { $0.key != Keys.state("a") && !$0.key.hasPrefix(Keys.requests) })
                    } == true
                if isWork, isChosen(steps), killedBefore != steps {
                    killedBefore = steps
                    cluster.elect()
                    continue
                }
                cluster.tick()
                if isWork, isChosen(steps) { cluster.elect() }
                if isWork { steps += 1 }
            }
            trace.append(cluster.lastRequest?.state.rawValue ?? "")
        }
        let told = cluster.oracle.events.filter { $0.hasPrefix("revision") }.map { String($0.prefix(22)) }
        return (trace + cluster.starts + told + cluster.store.keys(Keys.volumes) + cluster.oracle.complaints, steps)
    }

    @Test func anEngineKilledAtEveryStepRepeatsNothingAndDeletesNothing() {
        let (trace, steps) = story { _ in false }
        #expect(trace.prefix(4) == ["done", "done", "done", "failed"] && steps > 20)
        #expect(trace.filter { $0.hasPrefix("a.job") } == ["a.job.0 run", "a.job.0 run 2"])
        #expect(trace.last == "/megam/volumes/n1/a.db.0:data")
        #expect(story { _ in true }.trace == trace)
        for step in 0..<steps where isLong { #expect(story { $0 == step }.trace == trace, "killed at step \(step)") }
    }

    @Test func theWorkForALaunchDoesNotGrowWithTheAssembliesAtRest() {
        var world = World(nodes: (1...(isLong ? 100 : 5)).map { "n\($0)" }, millicores: 100_000)
        let count = isLong ? 1_000 : 40
        for index in 0..<count { world.submit("a\(index)", [component(count: 3)]) }
        world.pass(milliseconds: 1_000)
        #expect(world.store.assigned.count == 3 * count && world.engine.rounds <= 3 * count)
        let rounds = world.engine.rounds
        world.launch("one-more", component())
        #expect(world.engine.rounds - rounds <= 3)
    }
}
