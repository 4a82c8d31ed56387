import Feedback
import LaunchModel

/// The feedback that a scaling rule needs of each instance.
public struct Interest: Hashable, Sendable {
    public var metric: String
    public var windowMilliseconds: Int64
    var graceMilliseconds: Int64
}

/// The recent values of the metrics that policies go by.
public struct Windows: Sendable {
    /// By node and instance.
    private var series: [String: [String: Series]] = [:]

    /// The nodes that measure each ``RouteMetric``. Without any, such a metric is read from an instance's own samples.
    package var doors: Set<String> = []

    public init() {}

    /// Adds a node's next frame. A frame of an earlier time starts the node's windows again from there.
    ///
    /// - Parameter interests: by `ASSEMBLY.COMPONENT`.
    public mutating func add(_ frame: Frame, from node: String, interests: [String: Interest]) {
        var earlier = series.removeValue(forKey: node) ?? [:]
        var next = [String: Series](minimumCapacity: frame.samples.count)
        for (instance, sample) in frame.samples {
            let isOfIngress = instance.hasSuffix(RouteTraffic.subjectSuffix)
            let name = instance.dropLast(isOfIngress ? RouteTraffic.subjectSuffix.count : 0)
            guard let dot = name.utf8.lastIndex(of: UInt8(ascii: ".")), let interest = interests[String(name[..<dot])],
                frame.spanMilliseconds > 0, isOfIngress || frame.start >= sample.startedAt + interest.graceMilliseconds,
                // The instance's own series then only says since when it is healthy.
                let value = sample[interest.metric] ?? (isOfIngress || routeMetric(of: interest) == nil ? nil : 0)
            else { continue }
            var one = earlier.removeValue(forKey: instance) ?? Series(interest: interest, token: sample.token)
            if one.interest != interest || one.token != sample.token || one.parts.last?.end != frame.start {
                one = Series(interest: interest, token: sample.token)
            }
            one.append(Series.Part(start: frame.start, end: frame.time, mean: value))
            if sample[Metric.healthy.rawValue] != 1 { one.unwellUntil = frame.time }
            next[instance] = one
        }
        series[node] = next
    }

    public mutating func forget(node: String) { series[node] = nil }

    /// Returns the mean over a whole window that reaches to the present, and whether the instance was healthy throughout.
    func mean(of instance: InstanceID, _ placed: Situation.Placed, _ interest: Interest, now: Timestamp)
        -> (value: Double, wasHealthy: Bool)?
    {
        let own = mean(of: instance.description, on: placed.node, token: placed.token, interest, now: now)
        guard let own, let metric = routeMetric(of: interest) else { return own }
        let subject = "\(instance)\(RouteTraffic.subjectSuffix)"
        let values = doors.sorted().compactMap {
            mean(of: subject, on: $0, token: placed.token, interest, now: now)?.value
        }
        // Some ingress nodes can prove that the load is high, but only all of them that it is low.
        return values.isEmpty ? nil : (metric.combine(values), own.wasHealthy && values.count == doors.count)
    }

    private func routeMetric(of interest: Interest) -> RouteMetric? {
        doors.isEmpty ? nil : RouteMetric(rawValue: interest.metric)
    }

    private func mean(of subject: String, on node: String, token: Int64, _ interest: Interest, now: Timestamp)
        -> (value: Double, wasHealthy: Bool)?
    {
        guard let series = series[node]?[subject], series.token == token,
            series.interest == interest, let first = series.parts.first, let last = series.parts.last,
            abs(now.milliseconds - last.end) <= Series.freshMilliseconds
        else { return nil }
        let start = last.end - interest.windowMilliseconds
        guard first.start <= start else { return nil }
        let sum = series.parts.reduce(0) { $0 + $1.mean * Double($1.end - max($1.start, start)) }
        return (sum / Double(interest.windowMilliseconds), series.unwellUntil <= start)
    }
}

/// One instance's values without a gap, in at most about thirty parts however long the window is.
private struct Series {
    struct Part {
        var start: Int64
        var end: Int64
        var mean: Double
    }

    static let freshMilliseconds: Int64 = 5_000

    let interest: Interest
    let token: Int64
    var parts: [Part] = []
    var unwellUntil = Int64.min

    mutating func append(_ part: Part) {
        if let last = parts.last, last.end - last.start < interest.windowMilliseconds / 32 {
            let share = Double(part.end - part.start) / Double(part.end - last.start)
            parts[parts.count - 1] = Part(
                start: last.start, end: part.end, mean: last.mean + (part.mean - last.mean) * share)
        } else {
            parts.append(part)
        }
        let start = part.end - interest.windowMilliseconds
        parts.removeAll { $0.end <= start }
    }
}
