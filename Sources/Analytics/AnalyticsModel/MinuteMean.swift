import Feedback
import LaunchRecords

/// The means of one instance or node within one minute of the clock.
public struct MinuteMean: Record {
    public var source: Source
    /// The measured part of the minute, in milliseconds since 1970.
    public var start: Int64
    public var end: Int64
    /// As in the last `Sample` of the minute.
    public var token: Int64
    public var startedAt: Int64
    public var metrics: [String: Double]

    public init(source: Source, start: Int64, end: Int64, token: Int64, startedAt: Int64, metrics: [String: Double]) {
        self.source = source
        self.start = start
        self.end = end
        self.token = token
        self.startedAt = startedAt
        self.metrics = metrics
    }

    /// Minutes since 1970.
    public var minute: Int64 { start / 60_000 }

    /// Returns the archived frames (`kept`), cut to the time from `since` to the agent's first frame, followed by the
    /// agent's finer frames (`own`).
    public static func join(_ kept: [Frame], since: Int64, before own: [Frame]) -> [Frame] {
        let past: [Frame] = kept.compactMap { frame in
            let (start, end) = (max(frame.start, since), min(frame.time, own.first?.start ?? .max))
            // Drop a remainder of less than 500 ms. It comes only from the difference between two readers' clocks.
            return end - start < 500 ? nil : Frame(time: end, spanMilliseconds: end - start, samples: frame.samples)
        }
        return past + own
    }

    /// Joins means to frames as an agent gives them: by node, oldest first.
    public static func frames(of means: [MinuteMean]) -> [String: [Frame]] {
        let sound = means.filter { [$0.start, $0.end, $0.startedAt].allSatisfy(Frame.soundTimes.contains) }
        return Dictionary(grouping: sound, by: \.source.node).mapValues { means in
            Dictionary(grouping: means, by: \.minute).values.map { means in
                let (start, end) = (means.map(\.start).min() ?? 0, means.map(\.end).max() ?? 0)
                var frame = Frame(time: end, spanMilliseconds: end - start, samples: [:])
                for mean in means {
                    frame.samples[mean.source.instance?.description ?? Sample.node] = Sample(
                        token: mean.token, startedAt: mean.startedAt, mean.metrics)
                }
                return frame
            }.sorted { $0.time < $1.time }
        }
    }
}

/// Sums up one node's frames to the means of minutes.
public struct MinuteSums: Sendable {
    private struct Key: Hashable {
        var minute: Int64
        var subject: String
        var token: Int64
    }

    private struct Sum {
        var start: Int64
        var end: Int64 = 0
        var startedAt: Int64 = 0
        var metrics: [String: (weighted: Double, milliseconds: Double)] = [:]

        mutating func add(_ sample: Sample, from: Int64, until: Int64) {
            (end, startedAt) = (until, sample.startedAt)
            let weight = Double(until - from)
            for (name, value) in zip(sample.names, sample.values) {
                let sum = metrics[name] ?? (0, 0)
                metrics[name] = (sum.weighted + value * weight, sum.milliseconds + weight)
            }
        }
    }

    private let node: String
    private var sums: [Key: Sum] = [:]
    /// The time up to which frames are counted. Earlier ones are repetitions.
    public private(set) var time: Int64

    public init(node: String, after time: Int64) {
        self.node = node
        self.time = time
    }

    /// The start of the minute that is not complete yet.
    public var openSince: Int64 { time - time % 60_000 }

    /// Counts a frame in each minute that it overlaps, for at most an hour.
    public mutating func add(_ frame: Frame) {
        time = max(time, frame.start, frame.time - 3_600_000)
        while time < frame.time {
            let until = min(frame.time, openSince + 60_000)
            for (subject, sample) in frame.samples {
                let key = Key(minute: time / 60_000, subject: subject, token: sample.token)
                sums[key, default: Sum(start: time)].add(sample, from: time, until: until)
            }
            time = until
        }
    }

    /// The means so far, also of the open minute. Their sources have no launch yet.
    public var means: [MinuteMean] {
        sums.compactMap { key, sum in
            let instance = InstanceID(key.subject)
            guard instance != nil || key.subject == Sample.node else { return nil }
            return MinuteMean(
                source: Source(node: node, instance: instance), start: sum.start, end: sum.end, token: key.token,
                startedAt: sum.startedAt, metrics: sum.metrics.mapValues { $0.weighted / $0.milliseconds })
        }
    }

    /// Forgets the complete minutes, once they are stored.
    public mutating func removeComplete() { sums = sums.filter { [time] in $0.key.minute >= time / 60_000 } }
}
