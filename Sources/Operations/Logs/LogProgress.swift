import AgentAPI
import Foundation
import LaunchModel

/// How far a reader has come. With it another reader goes on, also in another process.
public struct LogProgress: Codable, Sendable {
    /// The launch that is read; nil before the first update.
    public private(set) var launch: Int64?
    private(set) var isCaughtUp = false
    /// By `INSTANCE@NODE`.
    private var positions: [String: LogPosition] = [:]

    /// The progress of a reader that has not begun.
    public init() {}

    /// Moves past this update.
    public mutating func add(_ news: LogUpdate) {
        switch news {
        case .sources(let sources): launch = sources.launch
        case .lines(let batch): positions["\(batch.instance)@\(batch.node)"] = batch.position
        case .caughtUp: isCaughtUp = true
        case .notice: break
        }
    }

    subscript(slot: Slot) -> LogPosition? { positions["\(slot.instance)@\(slot.node)"] }
}

/// A point in the log of one instance on one node.
///
/// An agent gives a cursor only for the end of a response, but the merge by time stops inside responses too.
public struct LogPosition: Codable, Sendable {
    /// The last line that was told after the cursor, as its time and its number among the lines of that time.
    private struct Mark: Codable {
        var nanoseconds: Int64
        var number: Int
    }

    /// Empty at the beginning.
    private(set) var cursor = Data()
    private var mark: Mark?

    init(cursor: Data = Data()) { self.cursor = cursor }

    /// Returns the lines of the response after the cursor that were not told yet. If there are none, it moves past it.
    mutating func newLines(in response: Megam_LogsResponse) -> [LogLine] {
        var lines = response.lines[...]
        if let told = mark {
            lines = lines.drop { $0.timeUnixNano < told.nanoseconds }
            let equals = lines.prefix(max(0, told.number)).prefix { $0.timeUnixNano == told.nanoseconds }.count
            lines = lines.dropFirst(equals)
            if lines.isEmpty { mark?.number -= equals }
        }
        if lines.isEmpty { cursor = response.cursor }
        return lines.map(LogLine.init)
    }

    /// Moves past a line that is not the last of its response.
    mutating func advance(over line: LogLine) {
        let earlier = mark?.nanoseconds == line.nanoseconds ? mark?.number ?? 0 : 0
        mark = Mark(nanoseconds: line.nanoseconds, number: earlier &+ 1)
    }
}
