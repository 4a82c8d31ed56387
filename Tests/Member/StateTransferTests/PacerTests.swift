import Testing

@testable import StateTransfer

@Suite struct PacerTests {
    let start = Instant.now

    @Test func bookingsQueueBehindEachOther() {
        var pacer = Pacer(bytesPerSecond: 1000)
        let ends = [500, 2000, 1].map { pacer.book($0, now: start) - start }
        #expect(ends == [.milliseconds(500), .milliseconds(2500), .milliseconds(2501)])
    }

    @Test func aPauseEarnsNoBurst() {
        var pacer = Pacer(bytesPerSecond: 1000)
        _ = pacer.book(1, now: start)
        #expect(pacer.book(1000, now: start + .seconds(60)) == start + .seconds(61) - Pacer.slack)
    }

    @Test func withoutALimitNothingWaits() {
        var pacer = Pacer(bytesPerSecond: nil)
        #expect(pacer.book(1 << 40, now: start) == start)
    }
}
