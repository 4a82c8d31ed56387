import Testing

@testable import Agent

@Suite struct RecentFailuresTests {
    @Test func aFailureCountsForItsKeyUntilThePauseIsOverOrItIsForgotten() {
        let failures = RecentFailures<String>()
        for key in ["a", "b"] { failures.record(CancellationError(), of: key) }
        failures.forget("b")
        #expect(failures.error(of: "a") != nil && failures.error(of: "b") == nil)
        #expect(failures.error(of: "a", now: .now + .seconds(901)) == nil)
    }
}
