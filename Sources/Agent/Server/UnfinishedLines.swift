import AgentAPI
import Foundation
import Guard

/// Decides which unfinished lines one call for a log gets, so that a progress bar does not flood a follower.
struct UnfinishedLines {
    /// The least time between two states of one line.
    private static let pause: Duration = .seconds(10)

    private var sent: [LogLine.Stream: (bytes: [UInt8], at: ContinuousClock.Instant)] = [:]

    /// Returns the lines to send, as remarks of the agent.
    mutating func news(among lines: [LogLine], now: ContinuousClock.Instant = .now) -> [Megam_LogLine] {
        sent = sent.filter { stream, _ in lines.contains { $0.stream == stream } }
        return lines.compactMap { line in
            if let last = sent[line.stream], last.bytes == line.bytes || now < last.at + Self.pause { return nil }
            sent[line.stream] = (line.bytes, now)
            var remark = Megam_LogLine.said("unfinished line: ", line.nanoseconds)
            remark.text += line.bytes
            remark.unfinished = true
            return remark
        }
    }
}
