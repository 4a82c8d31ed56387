import Testing

@testable import MemberRuntime

/// When an event loop may wait for the disk.
@Suite struct CalmTests {
    private final class Connection {}
    private let one = Connection()
    private let other = Connection()

    /// Whether it is calm at the last of these calls. They come a millisecond apart; nil stands for several at once.
    private func isCalm(after calls: [Connection?]) -> Bool {
        let calm = LowLoadDetector()
        var now: Int64 = 0
        for call in calls {
            calm.recordSync(nanoseconds: 200_000, now: now)
            now += 1_000_000
            calm.recordCalls(from: call.map { ObjectIdentifier($0) }, now: now)
        }
        return calm.prevails(now: now)
    }

    @Test func oneThatCallsAgainAndAgainIsAloneAfterAWhile() {
        #expect(!isCalm(after: [one]))
        #expect(!isCalm(after: Array(repeating: one, count: 10)))
        #expect(isCalm(after: Array(repeating: one, count: 11)))
    }

    @Test func anotherCallerOrSeveralCallsBeginTheWhileAnew() {
        let long = [Connection?](repeating: one, count: 30)
        #expect(!isCalm(after: long + [other]))
        #expect(!isCalm(after: long + [other, one]))
        #expect(!isCalm(after: long + [nil] + long.prefix(10)))
        #expect(isCalm(after: long + [nil] + long.prefix(11)))
        #expect(!isCalm(after: Array(repeating: nil, count: 30)))
    }

    @Test func twoThatTakeTurnsAreNeverAlone() {
        #expect(!isCalm(after: (0..<100).map { $0.isMultiple(of: 2) ? one : other }))
    }

    @Test func aWriteAfterAPauseLeavesTheLoopFree() {
        let calm = LowLoadDetector()
        calm.recordSync(nanoseconds: 200_000, now: 0)
        #expect(calm.prevails(now: 2_000_000) && !calm.prevails(now: 3_000_000))
    }

    @Test func aDiskThatIsSlowOnAverageEndsIt() {
        let calm = LowLoadDetector()
        for _ in 0..<100 { calm.recordSync(nanoseconds: 200_000, now: 0) }
        #expect(calm.prevails(now: 0))
        calm.recordSync(nanoseconds: 10_000_000, now: 0)
        #expect(!calm.prevails(now: 0))
        for _ in 0..<5 { calm.recordSync(nanoseconds: 200_000, now: 0) }
        #expect(calm.prevails(now: 0))
        for number in 0..<100 { calm.recordSync(nanoseconds: number.isMultiple(of: 2) ? 20_000_000 : 200_000, now: 0) }
        #expect(!calm.prevails(now: 0))
    }
}
