import LaunchModel
import Testing

@testable import AgentCore

@Suite struct ContainerReadinessTests {
    private let run = PlanHarness.run(1)

    /// Returns a plan whose container has just started.
    private func started(hasImageCheck: Bool = false, isDoubted: Bool = false) -> PlanHarness {
        let component = PlanHarness.component {
            $0.kind = .container
            $0.container = ContainerSpecification(image: "app")
        }
        var assignment = Assignment(
            instance: PlanHarness.instance, launch: 3, generation: 1, run: true, component: component)
        assignment.doubtsImageCheck = isDoubted ? true : nil
        var image = ImageTraits()
        image.check = hasImageCheck ? HealthCheck(.command, command: ["probe"]) : nil
        var harness = PlanHarness()
        _ = harness.register([PlanHarness.instance: .assigned(token: 7, assignment)])
        #expect(harness.send(.prepared(PlanHarness.instance, ports: [:], image: image)).starts == [run])
        _ = harness.started(run)
        return harness
    }

    @Test func aRunWhoseProcessIsDeadNeverBecomesReady() {
        var harness = started()
        _ = harness.send(.dying(run))
        _ = harness.pass(.seconds(5))
        #expect(harness.report?.state == .starting)
    }

    @Test func aReadyRunStopsCountingWhenItsEndIsLate() {
        var harness = started()
        _ = harness.pass(.seconds(1))
        _ = harness.send(.dying(run))
        #expect(harness.report?.state == .running)
        _ = harness.pass(InstanceMachine.endPatience)
        #expect(harness.report?.state == .starting)
    }

    @Test func aDoubtedCheckCountsOnlyOnceItHasPassed() {
        var harness = started(hasImageCheck: true, isDoubted: true)
        _ = harness.pass(.seconds(1))
        _ = harness.send(.health(run, .pending("no")), .health(run, .unhealthy("no")))
        #expect(harness.report?.state == .running && harness.report?.unhealthy == nil)
        #expect(harness.report?.reason != nil)
        _ = harness.send(.health(run, .healthy), .health(run, .unhealthy("no")))
        _ = harness.pass(.seconds(1))
        #expect(harness.report?.state == .starting && harness.report?.unhealthy == "no")
    }

    @Test func anyOtherCheckOfAnImageMustPassFirst() {
        var harness = started(hasImageCheck: true)
        _ = harness.pass(.seconds(5))
        #expect(harness.report?.state == .starting)
    }
}
