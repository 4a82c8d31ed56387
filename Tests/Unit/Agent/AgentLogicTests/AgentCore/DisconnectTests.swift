import Glibc
import LaunchModel
import RunModel
import Testing

@testable import AgentCore

private typealias H = PlanHarness

/// Checks the agent while the store is unreachable, and when it is back.
@Suite struct DisconnectTests {
    let web = PlanHarness.instance
    private static func stopping(_ component: inout ComponentSpecification) { component.onDisconnect = .stop }

    @Test func aRunThatMayNotOutliveTheLeaseBeginsOnlyUnderACertainOne() {
        var harness = H()
        let wish = H.wish(Self.stopping)
        #expect(harness.send(.registered, .assignments([web: wish])).starts.isEmpty)
        #expect(harness.send(.leaseCertain(until: harness.now.boot + .milliseconds(900))).starts.isEmpty)
        let until = harness.now.boot + .seconds(8)
        // Nor before whoever takes its assignment away can see that it was taken up.
        #expect(harness.send(.leaseCertain(until: until)).starts.isEmpty)
        #expect(harness.report?.state == .starting)
        #expect(harness.plan.awaitedTokens == [web: 7])
        let effects = harness.send(.reported([web: 7]))
        #expect(harness.plan.awaitedTokens.isEmpty)
        #expect(effects.starts == [H.run(1)])
        #expect(effects.deadlines == [until])
    }

    @Test func itsDeadlineIsMovedOnOnlyForAnAssignmentSeenUnderThePresentRegistration() {
        var harness = H()
        _ = harness.register([web: H.wish(Self.stopping)])
        _ = harness.started(H.run(1))
        let later = harness.now.boot + .seconds(10)
        #expect(harness.send(.leaseCertain(until: later)).deeds == [.renew(H.run(1), until: later)])
        #expect(harness.send(.leaseCertain(until: later)).deeds.isEmpty)
        _ = harness.send(.unregistered)
        #expect(harness.send(.leaseCertain(until: later + .seconds(1))).isEmpty)
        _ = harness.send(.registered)
        #expect(harness.send(.leaseCertain(until: later + .seconds(2))).isEmpty)
        // Given to another node meanwhile: it is not moved on, and ends.
        let effects = harness.send(.assignments([:]), .leaseCertain(until: later + .seconds(3)))
        #expect(effects.deeds == [.requestStop(H.run(1))])
    }

    @Test func oneStoppedAtItsDeadlineIsStartedAgainWhenTheNodeIsBackAndDoesNotCount() {
        var harness = H()
        let wish = H.wish { component in
            Self.stopping(&component)
            component.restart.attempts = 0
        }
        _ = harness.register([web: wish])
        _ = harness.started(H.run(1))
        _ = harness.send(.unregistered)
        _ = harness.pass(.seconds(8))
        _ = harness.send(.ended(H.run(1), harness.end(.signalled(SIGKILL), .deadlinePassed)))
        #expect(harness.report?.state == .waiting)
        #expect(harness.pass(.seconds(3_600)).starts.isEmpty)
        #expect(harness.plan.nextWake(after: harness.now.boot) == nil)
        #expect(harness.register([web: wish]).starts == [H.run(2)])
        #expect(harness.report?.lastEnd?.text.contains("deadline") ?? false)
    }

    @Test func oneWithoutADeadlineIsRestartedAndReportedAfterTheOutage() {
        var harness = H()
        _ = harness.register([web: H.wish()])
        _ = harness.started(H.run(1))
        _ = harness.send(.unregistered)
        #expect(harness.pass(.seconds(100_000)).deeds.isEmpty)
        _ = harness.send(.ended(H.run(1), harness.end(.signalled(SIGKILL))))
        #expect(harness.pass(.seconds(1)).starts == [H.run(2)])
        _ = harness.started(H.run(2))
        _ = harness.register([web: H.wish()])
        #expect(harness.report?.restarts == 1)
        #expect(harness.report?.lastEnd?.signal == SIGKILL)
    }

    @Test func anAgentThatIsStartedWithoutAStoreLeavesRunsAloneAndGivesTheStoreAChanceBeforeItStartsAny() {
        var harness = adoptThirdAttempt(.running, mayLive: true)
        #expect(harness.adopted == [.watch(H.run(3))])
        _ = harness.started(H.run(3))
        #expect(harness.report?.state == .running)
        _ = harness.send(.ended(H.run(3), harness.end(.exited(code: 1))))
        #expect(harness.pass(.seconds(5)).starts.isEmpty)
        #expect(harness.pass(NodePlan.patience).starts == [H.run(4)])
    }

    @Test func anEndThatWasDealtWithIsNotCountedAgain() {
        var harness = adoptThirdAttempt(.failed, mayLive: false)
        #expect(harness.adopted.isEmpty)
        #expect(harness.register([web: H.wish()]).isEmpty)
        #expect(harness.report?.state == .failed)
    }

    @Test func aNewStartThatCouldNotBeginYetIsNotTakenForTheOldEnd() throws {
        var harness = H()
        let change: (inout ComponentSpecification) -> Void = { component in
            Self.stopping(&component)
            component.restart.when = .never
        }
        _ = harness.register([web: H.wish(change)])
        _ = harness.started(H.run(1))
        _ = harness.send(.ended(H.run(1), harness.end(.exited(code: 1))))
        #expect(harness.report?.state == .failed)
        // Wanted again, by an agent that may not begin it now, and that is killed then.
        _ = harness.pass(.seconds(100))
        _ = harness.send(.reported([web: 7]))
        let effects = harness.send(.changed([web: H.wish(generation: 2, change)]))
        #expect(effects.starts.isEmpty)
        let record = try #require(effects.saved)
        let run = FoundInstance.Run(key: H.run(1), deadline: nil, stopGrace: .seconds(10), mayLive: false)
        var next = H(secondsUp: 2_000, adopting: [FoundInstance(instance: web, record: record, runs: [run])])
        #expect(next.adopted.isEmpty)
        #expect(next.register([web: H.wish(generation: 2, change)]).starts == [H.run(2)])
    }

    @Test func aRunWhoseFileIsLostRunsOnAndIsKnownAgainWhenTheStoreIsRead() {
        let run = FoundInstance.Run(key: H.run(3), deadline: nil, stopGrace: .seconds(10), mayLive: true)
        var harness = H(adopting: [FoundInstance(instance: web, record: nil, runs: [run])])
        _ = harness.started(H.run(3))
        #expect(harness.pass(.seconds(1_000)).deeds.isEmpty)
        #expect(harness.register([web: H.wish()]).deeds.isEmpty)
        #expect(harness.report?.state == .running)
        _ = harness.send(.ended(H.run(3), harness.end(.exited(code: 1))))
        #expect(harness.pass(.seconds(1)).starts == [H.run(4)])
    }

    @Test func aPauseGoesOnAfterARestartOfTheAgentAndIsNeverLongerThanThePolicysLongest() {
        var record = InstanceRecord(token: 7, assignment: nil, since: Timestamp(milliseconds: 0))
        if case .assigned(_, let assignment) = H.wish() { record.assignment = assignment }
        record.attempt = 1
        record.generation = 1
        record.state = .waiting
        record.retryAt = Timestamp(milliseconds: .max / 2)
        record.assignment?.component.restart.when = .onFailure
        var harness = H(adopting: [FoundInstance(instance: web, record: record, runs: [])])
        #expect(harness.register([web: H.wish()]).starts.isEmpty)
        #expect(harness.pass(.seconds(299)).starts.isEmpty)
        #expect(harness.pass(.seconds(1)).starts == [H.run(2)])
    }

}

/// Starts a plan that finds an instance's third attempt on disk.
private func adoptThirdAttempt(_ state: Report.State, mayLive: Bool) -> PlanHarness {
    var record = InstanceRecord(token: 7, assignment: nil, since: Timestamp(milliseconds: 0))
    if case .assigned(_, let assignment) = H.wish() { record.assignment = assignment }
    record.attempt = 3
    record.generation = 1
    record.state = state
    let run = FoundInstance.Run(key: H.run(3), deadline: nil, stopGrace: .seconds(10), mayLive: mayLive)
    return H(adopting: [FoundInstance(instance: H.instance, record: record, runs: [run])])
}
