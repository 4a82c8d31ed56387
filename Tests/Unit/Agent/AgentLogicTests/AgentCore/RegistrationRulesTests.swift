import AgentCore
import Testing

@Suite struct RegistrationRulesTests {
    @Test(arguments: [5, 10, 3_600]) func noPauseAfterALongOutageUsesUpTheLease(seconds: Int) {
        let lease = Duration.seconds(seconds)
        // An agent renews after a third of the time to live, so two thirds were left when the store stopped.
        #expect(RegistrationRules.pause(after: 1_000, isStoreAway: true, leaseTTL: lease) < lease / 3)
    }

    @Test func aStoreThatRefusesIsAskedLessAndLessOften() {
        let pauses = [1, 2, 1_000].map { RegistrationRules.pause(after: $0, isStoreAway: false, leaseTTL: .seconds(5)) }
        #expect(pauses == [.milliseconds(200), .milliseconds(400), .seconds(10)])
    }
}
