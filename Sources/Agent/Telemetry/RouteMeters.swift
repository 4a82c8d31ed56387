import LaunchModel

/// Makes the samples of the traffic that this ingress node passes to runs, wherever those are.
struct RouteMeters {
    private var sampled: [InstanceID: (series: Series, traffic: RouteTraffic)] = [:]

    /// Adds the samples that have changed.
    mutating func addSamples(of present: [InstanceID: RouteTraffic], to change: inout Change) {
        for (instance, last) in sampled where present[instance]?.token != last.traffic.token {
            change.ended.append(last.series.instance)
            sampled[instance] = nil
        }
        for (instance, traffic) in present where sampled[instance]?.traffic != traffic {
            let known = sampled[instance]?.series
            let series =
                known
                ?? Series(
                    instance: "\(instance)\(RouteTraffic.subjectSuffix)", token: traffic.token,
                    startedAt: Timestamp.now.milliseconds, names: RouteMetric.allCases.map(\.rawValue))
            change.add(series, traffic.values, isNew: known == nil)
            sampled[instance] = (series, traffic)
        }
    }
}
