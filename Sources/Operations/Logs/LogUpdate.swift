import AgentAPI
import Foundation
import LaunchModel

/// One step of a ``LogReader``.
public enum LogUpdate: Sendable {
    /// The instances that are read. This is always the first update.
    case sources(LogSources)
    case lines(LogBatch)
    /// A sentence for the person, such as that an agent is unreachable.
    case notice(String)
    /// All earlier lines have been delivered. `isWhole` is false if an agent could not be asked.
    case caughtUp(isWhole: Bool)
}

extension LogUpdate: Codable {
    /// The JSON form of an update, in which one field is set.
    public struct Document: Codable {
        var sources: LogSources?
        var batch: LogBatch?
        var notice: String?
        var isWhole: Bool?
    }

    public init(from decoder: any Swift.Decoder) throws {
        let read = try Document(from: decoder)
        let cases: [LogUpdate?] = [
            read.sources.map(Self.sources), read.batch.map(Self.lines), read.isWhole.map(Self.caughtUp),
        ]
        self =
            cases.compactMap(\.self).first
            ?? .notice(read.notice ?? "the gateway has sent news that this megam does not know")
    }

    public func encode(to encoder: any Encoder) throws {
        switch self {
        case .sources(let sources): try Document(sources: sources).encode(to: encoder)
        case .lines(let batch): try Document(batch: batch).encode(to: encoder)
        case .notice(let text): try Document(notice: text).encode(to: encoder)
        case .caughtUp(let isWhole): try Document(isWhole: isWhole).encode(to: encoder)
        }
    }
}

/// The instances that a reader begins with.
public struct LogSources: Codable, Sendable {
    /// The store's revision that created the specification.
    public var launch: Int64
    /// The instances that are wanted now.
    public var instances: [InstanceID]
    /// The places that have lines.
    public var slots: [Slot]
}

/// A line as its component wrote it.
public struct LogLine: Codable, Sendable {
    public enum Stream: String, Codable, CaseIterable, Sendable {
        case stdout, stderr
        /// The agent's words about the component.
        case agent
    }

    /// Since 1970.
    public var nanoseconds: Int64
    public var stream: Stream
    /// Without the line feed; not always UTF-8.
    public var text: Data
    /// Set if the agent quotes a line that is not ended yet. It may stop in the middle of a secret.
    public var unfinished: Bool?
}

extension LogLine {
    public init(_ line: Megam_LogLine) {
        self.init(
            nanoseconds: line.timeUnixNano,
            stream: line.stream == .stdout ? .stdout : line.stream == .stderr ? .stderr : .agent, text: line.text,
            unfinished: line.unfinished ? true : nil)
    }
}

/// Consecutive lines of one instance on one node. Without lines it only tells a position.
public struct LogBatch: Codable, Sendable {
    public var instance: InstanceID
    public var node: String
    public var lines: [LogLine]
    /// The end of these lines.
    public var position: LogPosition

    init(_ slot: Slot, _ lines: [LogLine], _ position: LogPosition) {
        instance = slot.instance
        node = slot.node
        self.lines = lines
        self.position = position
    }

    /// The lines, each with its source.
    public var entries: [LogEntry] {
        lines.map {
            LogEntry(
                instance: instance, node: node, time: Timestamp(milliseconds: $0.nanoseconds / 1_000_000),
                stream: $0.stream.rawValue, text: String(decoding: $0.text, as: UTF8.self), unfinished: $0.unfinished)
        }
    }
}

/// A line as `megam logs -o json` prints it.
public struct LogEntry: Codable, Sendable {
    public var instance: InstanceID
    public var node: String
    public var time: Timestamp
    /// `stdout`, `stderr` or `agent`.
    public var stream: String
    /// The line, with invalid UTF-8 replaced.
    public var text: String
    /// Set if the agent quotes a line that is not ended yet. The whole line follows when it ends.
    public var unfinished: Bool?
}
