import Feedback
import LaunchModel

/// Feedback of the past, from the agents or from a file.
public struct Recording: Sendable {
    /// One frame as `megam top -o json` prints it, on a line of its own.
    public struct Line: Record {
        /// The figures of one instance.
        public struct Run: Record {
            public var token: Int64
            public var startedAt: Timestamp
            public var metrics: [String: Double]
        }
        public var node: String
        public var time: Timestamp
        public var spanMilliseconds: Int64
        /// The node's own figures.
        public var metrics: [String: Double]?
        public var instances: [String: Run]
    }

    /// Older figures do not count as the present ones.
    public static let freshMilliseconds: Int64 = 5_000

    /// By node, oldest first.
    public var frames: [String: [Frame]] = [:]
    /// A sentence for each agent that could not be asked.
    public var gaps: [String] = []

    public init() {}

    /// Takes lines from outside, and throws if a time is out of range.
    public init(lines: [Line], gaps: [String] = []) throws(RecordError) {
        self.gaps = gaps
        for line in lines { try append(line) }
    }

    /// All frames, by time.
    public var lines: [Line] {
        frames.flatMap { node, frames in frames.map { Line($0, of: node) } }
            .sorted { ($0.time, $0.node) < ($1.time, $1.node) }
    }

    /// The last frame of each node, by node.
    public var newest: [Line] {
        frames.compactMap { node, frames in frames.last.map { Line($0, of: node) } }.sorted { $0.node < $1.node }
    }

    /// Adds a line from outside, and throws if a time is out of range.
    public mutating func append(_ line: Line) throws(RecordError) {
        let times =
            [line.time.milliseconds, line.spanMilliseconds] + line.instances.values.map(\.startedAt.milliseconds)
        guard times.allSatisfy(Frame.soundTimes.contains) else { throw RecordError("a time or span is out of range") }
        var samples = line.instances.mapValues {
            Sample(token: $0.token, startedAt: $0.startedAt.milliseconds, $0.metrics)
        }
        samples[Sample.node] = line.metrics.map { Sample($0) }
        frames[line.node, default: []].append(
            Frame(time: line.time.milliseconds, spanMilliseconds: line.spanMilliseconds, samples: samples))
    }

    /// Returns the recording with only some samples.
    public func keeping(_ isKept: (_ instance: String, Sample) -> Bool) -> Recording {
        var kept = self
        kept.frames = frames.mapValues { frames in
            frames.map {
                Frame(time: $0.time, spanMilliseconds: $0.spanMilliseconds, samples: $0.samples.filter(isKept))
            }
        }
        return kept
    }

    /// Throws if an agent could not be asked.
    public static func requireWhole(gaps: [String]) throws {
        if !gaps.isEmpty { throw OperationError(.refused, "this is incomplete: \(gaps.joined(separator: "; "))") }
    }
}

extension Recording.Line {
    public init(_ frame: Frame, of node: String) {
        self.init(
            node: node, time: Timestamp(milliseconds: frame.time), spanMilliseconds: frame.spanMilliseconds,
            metrics: frame.samples[Sample.node]?.metrics,
            instances: frame.samples.filter { $0.key != Sample.node }.mapValues {
                Run(token: $0.token, startedAt: Timestamp(milliseconds: $0.startedAt), metrics: $0.metrics)
            })
    }
}
