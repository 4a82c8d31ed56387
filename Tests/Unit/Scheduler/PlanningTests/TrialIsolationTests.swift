import LaunchModel
import Testing

@testable import Scheduler

@Suite struct TrialIsolationTests {
    private var world = TrialWorld()

    @Test mutating func aResultWarnsIfTheNodeHasLostTheWalls() throws {
        let id = world.orderDrill()
        world.run { $0.trial(id)?.runningSince != nil }
        let name = try #require(world.trial(id)?.node)
        var node = try #require(world.cluster.store.value(Keys.node(name), NodeRecord.self))
        var observation = TrialObservation()
        observation.hasLostWalls = true
        node.trials = [id.description: observation]
        world.cluster.store.put(Keys.node(name), node)
        let result = world.awaitResult(of: id)
        #expect(result?.outcome == .checked)
        #expect(result?.notes?.first?.hasSuffix("a call of the copy may have passed") == true)
    }
}
