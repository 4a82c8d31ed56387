import Testing

@testable import Agent

@Suite struct FileTimesTests {
    @Test func onlyAChangeMakesAFileNewerEvenWithinOneSecond() {
        let times = FileTimes()
        let steps: [(content: UInt8, now: Int)] = [(1, 100), (1, 200), (2, 200), (1, 200), (1, 300)]
        #expect(
            steps.map { times.time(of: [7], in: "shop", digest: [$0.content], now: $0.now) } == [
                100, 100, 200, 201, 201,
            ])
        #expect(times.time(of: [7], in: "blog", digest: [1], now: 300) == 300)
    }

    @Test func aForgottenFileGetsNoTimeThatItHadWithAnotherContent() {
        let times = FileTimes(mostFiles: 2)
        let first = times.time(of: [7], in: "shop", digest: [1], now: 100)
        for path: UInt8 in [8, 9] { _ = times.time(of: [path], in: "shop", digest: [1], now: 100) }
        #expect(times.time(of: [7], in: "shop", digest: [2], now: 100) > first)
    }
}
