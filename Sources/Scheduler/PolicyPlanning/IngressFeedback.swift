import Feedback
import LaunchModel

/// Joins the figures of the ingress nodes to those of the instances, for readers of recorded feedback.
package enum IngressFeedback {
    /// Returns the frames with each ``RouteMetric`` in its instance's sample, and without the ingress nodes' own samples.
    ///
    /// - Parameters:
    ///   - frames: by node, oldest first.
    ///   - doors: the nodes whose figures of routes count.
    package static func joined(_ frames: [String: [Frame]], doors: Set<String>) -> [String: [Frame]] {
        let ofIngress = doors.sorted().compactMap { frames[$0] }
        return frames.mapValues { own in
            var rests = ofIngress.map { $0[...] }
            return own.map { frame in
                let middle = frame.time - frame.spanMilliseconds / 2
                for index in rests.indices {
                    while rests[index].count > 1, rests[index].first?.time ?? 0 < middle { rests[index].removeFirst() }
                }
                // The nodes sample at different moments.
                let present = rests.compactMap(\.first).filter {
                    $0.start - 2_000 <= middle && middle <= $0.time + 2_000
                }
                var frame = frame
                for (subject, sample) in frame.samples {
                    let key = subject + RouteTraffic.subjectSuffix
                    let figures = present.compactMap { $0.samples[key] }.filter { $0.token == sample.token }
                    if subject.hasSuffix(RouteTraffic.subjectSuffix) {
                        frame.samples[subject] = nil
                    } else if !figures.isEmpty {
                        frame.samples[subject] = adding(figures, to: sample)
                    }
                }
                return frame
            }
        }
    }

    private static func adding(_ figures: [Sample], to sample: Sample) -> Sample {
        var metrics = sample.metrics
        for metric in RouteMetric.allCases {
            let values = figures.compactMap { $0[metric.rawValue] }
            if !values.isEmpty { metrics[metric.rawValue] = metric.combine(values) }
        }
        return Sample(token: sample.token, startedAt: sample.startedAt, metrics)
    }
}
