import LaunchModel
import Testing

@testable import AgentCore

@Suite struct PrimaryWatchTests {
    /// Returns a primary's role after each probe. In both texts, `+` is yes and `-` is no.
    private func roles(after probes: String, handsOver: Bool = false) -> String {
        var check = HealthCheck(.tcp)
        check.threshold = 3
        var watch = PrimaryWatch(PrimaryRule(check), target: nil, handsOver: handsOver, isPrimary: true)
        var roles = ""
        for probe in probes {
            let before = watch.isPrimary
            let hasChanged = watch.count(hasPassed: probe == "+")
            #expect(hasChanged == (watch.isPrimary != before))
            roles += watch.isPrimary ? "+" : "-"
        }
        return roles
    }

    @Test func aPrimaryEndsAtTheThresholdAndOnePassMakesItAgain() {
        #expect(roles(after: "--+----+--") == "+++++--+++")
    }

    @Test func theThresholdHoldsWhileTheOrderToHandOverStands() {
        #expect(roles(after: "-+---", handsOver: true) == "++++-")
    }

    @Test func aClaimOutlastsTheOrderToHandOverAndOneFailedProbe() throws {
        var check = HealthCheck(.tcp)
        check.threshold = 3
        let component = PlanHarness.component {
            $0.primary = PrimaryRule(check)
            $0.readyAfterMilliseconds = 0
        }
        var assignment = Assignment(
            instance: PlanHarness.instance, launch: 3, generation: 1, run: true, component: component)
        var harness = PlanHarness()
        _ = harness.register([assignment.instance: .assigned(token: 7, assignment)])
        #expect(harness.send(.prepared(assignment.instance, ports: [:], image: nil)).starts == [PlanHarness.run(1)])
        var first = try #require(harness.started(PlanHarness.run(1)).primaryWatch)
        #expect(first.count(hasPassed: true) == true)
        #expect(first.count(hasPassed: false) == false)
        _ = harness.send(.role(PlanHarness.run(1), isPrimary: true))

        for handsOver in [true, nil] {
            assignment.handsOver = handsOver
            let effects = harness.send(.assignments([assignment.instance: .assigned(token: 7, assignment)]))
            var watch = try #require(effects.primaryWatch)
            #expect(watch.isPrimary && watch.handsOver == (handsOver == true))
            _ = watch.count(hasPassed: false)
            #expect(watch.isPrimary)
        }
    }
}

extension [Effect] {
    fileprivate var primaryWatch: PrimaryWatch? {
        compactMap { if case .watchPrimary(_, let watch) = $0 { watch } else { nil } }.last
    }
}
