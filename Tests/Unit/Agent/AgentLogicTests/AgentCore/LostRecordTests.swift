import LaunchModel
import Testing

@testable import AgentCore

/// The agent finds a working directory, but can read neither the instance's record nor its runs.
@Suite struct LostRecordTests {
    let web = PlanHarness.instance
    let found = FoundInstance(instance: PlanHarness.instance, record: nil, runs: [], mayHaveData: true)

    @Test func theDirectoryIsKeptUntilAPersonDeletesIt() {
        var harness = PlanHarness(adopting: [found])
        #expect(harness.register([:]).deeds == [.measure(web)])
        #expect(harness.send(.measured(web, 4_096)).deeds.isEmpty)
        #expect(harness.send(.changedDeletions([.assembly("hello"): 8])).deeds == [.clear(web)])
    }

    @Test func theDirectoryIsMovedAwayForAnAssignment() {
        var harness = PlanHarness(adopting: [found])
        let deeds = harness.register([web: PlanHarness.wish()]).deeds
        #expect(deeds.contains { if case .moveAway(web, _) = $0 { true } else { false } }, "\(deeds)")
    }

    @Test func aDirectoryWithoutDataIsDeleted() {
        var harness = PlanHarness(adopting: [FoundInstance(instance: web, record: nil, runs: [], mayHaveData: false)])
        #expect(harness.register([:]).deeds.contains(.clear(web)))
    }
}
