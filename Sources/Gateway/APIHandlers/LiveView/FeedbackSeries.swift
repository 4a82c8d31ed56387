import Feedback
import LaunchModel

/// An assembly's feedback in even steps of time, for graphs.
public struct FeedbackSeries: Codable, Sendable {
    public struct Series: Codable, Sendable {
        public var component: String
        public var metric: String
        /// Pairs of a step's end, in milliseconds since 1970, and the sum over the instances. Gaps have no point.
        /// A latency is that of the slowest instance.
        public var points: [[Double]]
    }

    private struct Cell: Hashable {
        var instance: String
        var metric: String
        var step: Int64
    }

    public var from: Timestamp
    public var until: Timestamp
    public var stepMilliseconds: Int64
    public var series: [Series] = []
    /// The figures of the last five seconds, by instance and metric.
    public var latest: [String: [String: Double]] = [:]
    /// A sentence for each agent that could not be asked.
    public var gaps: [String] = []

    /// Averages each instance over the time that it was measured within a step, and adds up a component's instances.
    public init(_ frames: [Frame], until: Timestamp, spanMilliseconds: Int64, points: Int) {
        let width = max(2, (spanMilliseconds / Int64(points) + 999) / 1_000) * 1_000
        // The nodes sample at different moments, so the last step ends at least 1.5 seconds before `until`. A later step
        // would lack some nodes' samples, and its sum would be too low.
        let (start, end) = (until.milliseconds - spanMilliseconds, until.milliseconds)
        let lastStep = (end - 1_500) / width
        (from, self.until, stepMilliseconds) = (Timestamp(milliseconds: start), until, width)
        var cells: [Cell: (sum: Double, weight: Double)] = [:]
        for frame in frames.sorted(by: { $0.time < $1.time }) {
            for (instance, sample) in frame.samples {
                if frame.time >= end - 5_000 { latest[instance] = sample.metrics }
                for step in stride(
                    from: max(frame.start, start) / width, through: min(frame.time / width, lastStep), by: 1)
                {
                    let weight = Double(min(frame.time, (step + 1) * width) - max(frame.start, step * width))
                    for (metric, value) in zip(sample.names, sample.values) where weight > 0 {
                        let cell = Cell(instance: instance, metric: metric, step: step)
                        let old = cells[cell] ?? (0, 0)
                        cells[cell] = (old.sum + value * weight, old.weight + weight)
                    }
                }
            }
        }
        var sums: [String: [String: [Int64: Double]]] = [:]
        for (cell, mean) in cells {
            guard let component = InstanceID(cell.instance)?.component else { continue }
            let value = mean.sum / mean.weight
            let others: Double = sums[component]?[cell.metric]?[cell.step] ?? 0
            let isLatency = cell.metric == RouteMetric.latency.rawValue
            sums[component, default: [:]][cell.metric, default: [:]][cell.step] =
                isLatency ? max(others, value) : others + value
        }
        for (component, metrics) in sums {
            for (metric, steps) in metrics {
                let points = steps.sorted { $0.key < $1.key }.map { (step: Int64, sum: Double) -> [Double] in
                    let time: Int64 = min((step + 1) * width, end)
                    return [Double(time), sum]
                }
                series.append(Series(component: component, metric: metric, points: points))
            }
        }
        series.sort { ($0.component, $0.metric) < ($1.component, $1.metric) }
    }
}
