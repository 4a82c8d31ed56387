import Testing

@testable import StoreSimulation

@Suite struct ClockTests {
    @Test func aClockLeapsStopsAndNeverRunsBackwards() {
        var clock = SimulatedClock(drift: 100)
        #expect(clock.read(at: 1_000) == 1_100_000)
        clock.leap(by: 50)
        #expect(clock.read(at: 1_000) == 1_150_000)
        clock.stop(at: 2_000, until: 3_000)
        let stopped = clock.read(at: 2_000)
        #expect(clock.read(at: 2_500) == stopped && clock.read(at: 3_000) == stopped)
        #expect(clock.read(at: 3_001) == stopped + 1_100)
        clock.stop(at: 4_000, until: 4_500)
        #expect(clock.read(at: 4_600) == stopped + 1_100 * 1_100)
    }
}
