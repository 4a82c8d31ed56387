import LaunchModel
import Testing

@testable import AgentCore

@Suite struct PrimaryWatchTests {
    /// Returns a primary's role after each probe. In both texts, `+` is yes and `-` is no.
    private func roles(after probes: String, handsOver: Bool = false, followsHandOver: Bool = false) -> String {
        var check = HealthCheck(.tcp)
        check.threshold = 3
        var watch = PrimaryWatch(
            PrimaryRule(check), target: nil, handsOver: handsOver, followsHandOver: followsHandOver, isPrimary: true)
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

    @Test func aPrimaryThatHandsOverEndsAtItsFirstFailure() {
        #expect(roles(after: "++--", handsOver: true) == "++--")
        #expect(roles(after: "-+-", handsOver: true) == "-+-")
    }

    @Test func theThresholdHoldsAgainOnlyWhenAProbeHasPassedAfterTheOrder() {
        #expect(roles(after: "-", followsHandOver: true) == "-")
        #expect(roles(after: "+---", followsHandOver: true) == "+++-")
    }
}
