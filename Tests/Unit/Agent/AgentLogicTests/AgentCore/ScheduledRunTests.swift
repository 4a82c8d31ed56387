import Glibc
import LaunchModel
import RunModel
import Testing

@testable import AgentCore

/// Checks that an agent starts one run for a due time.
@Suite struct ScheduledRunTests {
    private let first = PlanHarness.run(1)

    private func wishes(isFromSnapshot: Bool? = nil) -> [InstanceID: DesiredInstance] {
        let job = PlanHarness.component { $0.restart.when = .never }
        var assignment = Assignment(instance: PlanHarness.instance, launch: 3, generation: 1, run: true, component: job)
        assignment.scheduled = ScheduledStart(due: Timestamp(milliseconds: 0), store: "1")
        assignment.scheduled?.isFromSnapshot = isFromSnapshot
        return [PlanHarness.instance: .assigned(token: 7, assignment)]
    }

    @Test func theAssignmentOfASnapshotStartsNothing() {
        var harness = PlanHarness()
        #expect(harness.register(wishes(isFromSnapshot: true)).starts.isEmpty)
        #expect(harness.report?.state == .failed && harness.report?.lastEnd == nil)
    }

    @Test func aLiveRunOutlastsARestore() {
        var harness = PlanHarness()
        #expect(harness.register(wishes()).starts == [first])
        _ = harness.started(first)
        _ = harness.send(.unregistered)
        #expect(!harness.register(wishes(isFromSnapshot: true)).contains(.requestStop(first)))
        _ = harness.send(.ended(first, harness.end(.exited(code: 0))))
        #expect(harness.report?.state == .completed)
    }

    @Test func aRunThatWasKilledAtItsDeadlineDoesNotStartAgain() {
        var harness = PlanHarness()
        _ = harness.register(wishes())
        _ = harness.started(first)
        let effects = harness.send(.ended(first, harness.end(.signalled(SIGKILL), .deadlinePassed)))
        #expect((effects + harness.pass(.seconds(60))).starts.isEmpty && harness.report?.isFinal == true)
    }
}
