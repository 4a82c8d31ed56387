import Retry
import Testing

@Suite struct BackOffTests {
    @Test func pausesDoubleUpToTheLongestAndStartAgainAfterAReset() {
        var backOff = BackOff(.seconds(1) ... .seconds(5))
        let pauses = (0..<5).map { _ in backOff.next() }
        #expect(pauses == [.seconds(1), .seconds(2), .seconds(4), .seconds(5), .seconds(5)])
        backOff.reset()
        #expect(backOff.next() == .seconds(1))
    }

    @Test func everyCountGivesAPauseWithinTheLimits() {
        let wide = BackOff(first: .nanoseconds(1), longest: .seconds(Int64.max))
        #expect(wide.pause(afterDoublings: .min) == wide.first)
        #expect(wide.pause(afterDoublings: .max) == wide.longest)
        #expect(BackOff(first: .zero, longest: .seconds(1)).pause(afterDoublings: .max) == .zero)
        #expect(BackOff(first: .seconds(2), longest: .seconds(1)).pause(afterDoublings: 0) == .seconds(1))
    }
}
