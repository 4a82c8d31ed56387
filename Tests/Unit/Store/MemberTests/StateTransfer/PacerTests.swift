import Testing

@testable import MemberRuntime

@Suite struct PacerTests {
    let start = Instant.now

    @Test func bookingsQueueBehindEachOther() {
        var pacer = Pacer(.fixed(bytesPerSecond: 1000))
        let ends = [500, 2000, 1].map { pacer.book($0, now: start) - start }
        #expect(ends == [.milliseconds(500), .milliseconds(2500), .milliseconds(2501)])
    }

    @Test func aPauseEarnsNoBurst() {
        var pacer = Pacer(.fixed(bytesPerSecond: 1000))
        _ = pacer.book(1, now: start)
        #expect(pacer.book(1000, now: start + .seconds(60)) == start + .seconds(61) - Pacer.slack)
    }

    @Test func withoutALimitNothingWaits() {
        var pacer = Pacer(.unlimited)
        #expect(pacer.book(1 << 40, now: start) == start)
    }

    // MARK: Beside clients

    private static let yielding = TransferRate.yielding(leastBytesPerSecond: 32 << 20)

    /// Sends chunks over a link of 1,000 MiB a second for three seconds, and samples the clients every 20 ms.
    /// - Returns: the mebibytes sent in each second.
    private func transfer(_ rate: TransferRate, clients: (_ milliseconds: UInt64) -> ClientLoad.Sample) -> [Int] {
        var pacer = Pacer(rate)
        var sent = [0, 0, 0]
        var nextChunk = start
        for time in UInt64(0)..<3000 {
            let now = start + .milliseconds(time)
            if time.isMultiple(of: 20) { pacer.clients.observe(clients(time), now: now) }
            guard now >= nextChunk else { continue }
            nextChunk = pacer.book(1 << 20, now: now)
            sent[Int(time / 1000)] += 1
        }
        return sent
    }

    @Test(arguments: [(0, 1000), (10, 1000), (100, 320), (500, 64), (1000, 32), (100_000, 32)] as [(UInt64, Int)])
    func theRateFallsAsClientsGetBusy(callsPerSecond: UInt64, mebibytes: Int) {
        let sent = transfer(Self.yielding) { .init(calls: $0 * callsPerSecond / 1000, hasUncommittedWrites: false) }
        #expect(abs(sent[2] - mebibytes) <= 1 + mebibytes / 50)
    }

    @Test func writesThatWaitSlowTheTransferHoweverFewTheyAre() {
        let sent = transfer(Self.yielding) { _ in .init(calls: 1, hasUncommittedWrites: true) }
        #expect((31...33).contains(sent[2]))
    }

    @Test func theTransferYieldsAtOnceAndRecoversWhenClientsAreGone() {
        let sent = transfer(Self.yielding) {
            .init(calls: 10 * min(max($0, 980), 2000), hasUncommittedWrites: false)
        }
        #expect(sent[0] > 950)
        #expect(sent[1] <= 35)
        #expect(sent[2] > 600)
    }

    @Test(arguments: [0, 100] as [UInt64]) func aGivenLimitIgnoresTheClients(callsPerMillisecond: UInt64) {
        let sent = transfer(.fixed(bytesPerSecond: 50 << 20)) {
            .init(calls: $0 * callsPerMillisecond, hasUncommittedWrites: false)
        }
        #expect(sent[2] == 50)
    }

    @Test func anOlderSampleOfAnotherTransferCountsNoCallTwice() {
        var load = ClientLoad()
        for (step, calls) in [100, 90, 100].enumerated() {
            load.observe(.init(calls: UInt64(calls), hasUncommittedWrites: false), now: start + .milliseconds(step))
        }
        #expect(load.share == 0)
    }
}
