import LaunchRecords

/// Asks for kept samples. A scope that names a node and no instances means the node's own figures.
public struct SampleQuery: Record {
    public var scope = Scope()
    /// Empty for all.
    public var metrics: [String] = []
    /// About how many points a graph has.
    public var points = 300

    public init() {}
}

/// Samples over time, ready to draw.
public struct Graphs: Record {
    /// One metric of a component, an instance or a node.
    public struct Curve: Record {
        public var subject: String
        public var metric: String
        /// Pairs of a step's start in milliseconds since 1970, and the sum over the instances. Steps without samples
        /// are left out.
        public var points: [[Double]]
    }

    public var analytics: AnalyticsState
    public var stepMilliseconds: Int64 = 60_000
    public var series: [Curve] = []

    public init(_ analytics: AnalyticsState = .ok) { self.analytics = analytics }
}

/// Sums up means to ``Graphs``.
public struct GraphSums {
    private struct Key: Hashable {
        var subject: String
        var metric: String
    }

    private static let mostPoints = 200_000
    private let stepMinutes: Int64
    private let isOfInstance: Bool
    private var sums: [Key: [Int64: Double]] = [:]
    private var points = 0
    /// The part of each minute in which any instance of a subject was measured.
    private var measured: [String: [Int64: (start: Int64, end: Int64)]] = [:]

    public init(_ query: SampleQuery, now: Timestamp = .now) throws(QueryError) {
        let time = try query.scope.milliseconds()
        let minutes = (min(time.upperBound, now.milliseconds) - time.lowerBound) / 60_000
        stepMinutes = max(0, minutes - 1) / Int64(max(1, query.points)) + 1
        isOfInstance = query.scope.instance != nil
    }

    /// Throws if the graphs get too large.
    public mutating func add(_ mean: MinuteMean) throws(QueryError) {
        let source = mean.source
        let subject = source.instance.map { isOfInstance ? "\($0)" : "\($0.assembly).\($0.component)" } ?? source.node
        let span = measured[subject]?[mean.minute] ?? (mean.start, mean.end)
        measured[subject, default: [:]][mean.minute] = (min(span.start, mean.start), max(span.end, mean.end))
        for (metric, value) in mean.metrics {
            let (key, step) = (Key(subject: subject, metric: metric), mean.minute / stepMinutes)
            if sums[key]?[step] == nil { points += 1 }
            sums[key, default: [:]][step, default: 0] += value * Double(mean.end - mean.start)
        }
        guard points <= Self.mostPoints else {
            throw QueryError(
                "points", "the graphs are too large; name an assembly or a metric, or ask for fewer points")
        }
    }

    /// The graphs of the means so far.
    public var graphs: Graphs {
        let lengths = measured.mapValues { spans in
            Dictionary(spans.map { ($0 / stepMinutes, $1.end - $1.start) }, uniquingKeysWith: +)
        }
        var graphs = Graphs()
        graphs.stepMilliseconds = stepMinutes * 60_000
        for (key, steps) in sums {
            let points = steps.sorted { $0.key < $1.key }.map { step, sum in
                let length: Int64 = max(1, lengths[key.subject]?[step] ?? 1)
                return [Double(step * graphs.stepMilliseconds), sum / Double(length)]
            }
            graphs.series.append(Graphs.Curve(subject: key.subject, metric: key.metric, points: points))
        }
        graphs.series.sort { ($0.subject, $0.metric) < ($1.subject, $1.metric) }
        return graphs
    }
}
