import AgentAPI
import Foundation
import Testing

@testable import Agent
@testable import Guard

@Suite struct LogRemarkTests {
    @Test func aLossIsKnownByItsFieldOrByTheReleasedSentence() throws {
        var reworded = Megam_LogLine.said("some lines are gone", 0)
        #expect(!reworded.reportsLoss)
        reworded.lostBytes = 7
        #expect(try Megam_LogLine(serializedBytes: try reworded.serializedBytes() as [UInt8]).reportsLoss)

        var released = Megam_LogLine.said("4096 bytes of older lines are kept no more", 0)
        #expect(released.reportsLoss)
        released.stream = .stdout
        #expect(!released.reportsLoss)
    }

    @Test func aFollowerGetsAnUnfinishedLineOnceAndItsChangesSeldom() {
        var unfinished = UnfinishedLines()
        let start = ContinuousClock.now
        func sends(_ text: String?, after seconds: Int) -> Bool {
            let lines = text.map { [LogLine(time: "", stream: .stdout, bytes: Array($0.utf8), endsLine: false)] }
            return unfinished.news(among: lines ?? [], now: start + .seconds(seconds)).contains(where: \.unfinished)
        }
        let steps: [(String?, Int)] = [("1%", 0), ("2%", 1), ("9%", 10), ("9%", 30), (nil, 31), ("9%", 32)]
        #expect(steps.map { sends($0, after: $1) } == [true, false, true, false, false, true])
    }
}
