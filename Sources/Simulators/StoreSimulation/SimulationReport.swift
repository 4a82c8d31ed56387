/// The result of a run.
public struct SimulationReport: Sendable {
    public var seed: UInt64
    /// The violation and its time; nil when the run passed.
    public var failure: String?
    /// Over everything that happened, in order.
    public var traceDigest: UInt64
    public var census: Census
    /// How much time the cluster saw, coming to rest included.
    public var virtualMicroseconds: Int64
}

/// Runs one cluster from its founding to its rest.
public func simulate(_ options: SimulationOptions) -> SimulationReport {
    let cluster = SimulatedCluster(options)
    cluster.run()
    return SimulationReport(
        seed: options.seed, failure: cluster.failure, traceDigest: cluster.trace.value, census: cluster.census,
        virtualMicroseconds: cluster.now)
}

extension FaultSchedule {
    /// Lists and describes the faults that these options cause, without running them.
    public static func planned(_ options: SimulationOptions) -> [(fault: FaultReference, description: String)] {
        let schedule = SimulatedCluster(options).schedule
        return schedule.conditions.map { (.condition($0), $0.explanation) }
            + schedule.strikes.map { strike in
                let seconds = Double(strike.time / 1_000) / 1_000
                return (.strike(strike.number), "\(strike.kind.rawValue), after \(seconds) s")
            }
    }
}
