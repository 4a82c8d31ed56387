import LaunchModel
import Testing

@testable import Deployments

@Suite struct SlowStartTests {
    private var web = ComponentSpecification(name: "web", command: "run", readyAfterMilliseconds: 300_000)

    private func isGivenUp(after milliseconds: Int64) -> Bool {
        let start = Timestamp(milliseconds: 1_000_000)
        let report = Report(
            token: 1, generation: 1, state: .starting, since: start, pid: 7, startedAt: start, reason: "is not ready")
        let instance = InstanceID(assembly: "shop", component: "web", index: 0)
        let now = Timestamp(milliseconds: start.milliseconds + milliseconds)
        return SlowStart(instance, of: web, report: report, now: now)?.failure != nil
    }

    @Test func theDeadlineCountsFromALongerReadyAfter() {
        #expect(!isGivenUp(after: 420_000))
        #expect(isGivenUp(after: 420_001))
    }

    @Test mutating func aWrittenDeadlineForACheckIsNotAddedToReadyAfter() {
        web.update = UpdateRule()
        web.health = HealthCheck(.tcp)
        let verdicts: [Bool] = [isGivenUp(after: 300_000), isGivenUp(after: 300_001)]
        #expect(verdicts == [false, true])
    }
}
