import LaunchModel
import Testing

@testable import Engine

@Suite struct ClockTests {
    @Test func aWallClockThatWasSetIsToldFromOneThatRuns() {
        var watch = WallClockWatch()
        let seconds: [(wall: Int64, uptime: Int)] = [
            (500, 0), (501, 1), (900, 400), (9_000, 401), (9_001, 402), (903, 403),
        ]
        let answers = seconds.map {
            watch.wasSet(wall: Timestamp(milliseconds: $0.wall * 1_000), uptime: .seconds($0.uptime))
        }
        #expect(answers == [false, false, false, true, false, true])
    }
}
