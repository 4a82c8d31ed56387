import CloudModel
import Foundation
import Testing

@testable import PoolPlanning

@Suite struct PoolSimulationTests {
    @Test func noMachineIsLeakedKeptTwiceOrDeletedWithAVolume() {
        let environment = ProcessInfo.processInfo.environment
        let seeds = environment["POOL_SEEDS"].flatMap { UInt64($0) } ?? (environment["GULP_LONG"] == nil ? 200 : 10_000)
        var failures: [String] = []
        for seed in 1...max(1, seeds) where failures.count < 8 {
            if let failure = PoolRun.failure(seed: seed) { failures.append("seed \(seed) \(failure)") }
        }
        #expect(failures == [])
    }

    /// The pool grows, rolls and is removed in a cloud that lists late and ignores tokens.
    @Test func theEngineMayDieAtEveryStep() {
        func run(dyingAt step: Int?) -> PoolWorld {
            var world = PoolWorld(seed: 1, minimum: 1, maximum: 1)
            world.cloud.honoursTokens = false
            world.cloud.habits.listingDelaySeconds = 120
            world.fatalStep = step
            world.settle(milliseconds: 30_000)
            world.change { $0.template.image = "next" }
            world.settle(milliseconds: 30_000)
            world.removeEverything()
            return world
        }
        let steps = run(dyingAt: nil).steps
        #expect(steps > 20)
        for step in 1...steps { #expect(run(dyingAt: step).failure == nil, "step \(step)") }
    }

    /// docs/operate/pools.md has the figures that it prints.
    @Test func aPoolGrowsWithinTheRateLimits() {
        let count = ProcessInfo.processInfo.environment["GULP_LONG"] == nil ? 60 : 1_000
        var world = PoolWorld(seed: 1, minimum: count, maximum: count, zones: ["a", "b", "c"])
        world.cloud.habits = CloudTiming(listingDelaySeconds: 300, pollSeconds: 5, burst: 5, changesPerMinute: 120)
        var rounds = 0
        while world.store.records.machines.values.count(where: { $0.state == .ready }) < count, rounds < 2 * count {
            world.step(milliseconds: 1_000)
            rounds += 1
        }
        #expect(world.failure == nil)
        #expect(world.cloud.throttled == 0)
        #expect(world.callCounts["create"] == count)
        // The bucket allows two creations a second, and a machine boots within 40 s.
        #expect(rounds < count / 2 + 50)
        let zones = Dictionary(grouping: world.machines, by: \.zone).values.map(\.count)
        #expect(zones.count == 3 && zones.allSatisfy { abs($0 - count / 3) <= 1 })
        print(
            "\(count) machines are ready after \(rounds) s and the calls \(world.callCounts.sorted { $0.key < $1.key })"
        )
    }
}
