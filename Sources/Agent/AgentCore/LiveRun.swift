import LaunchModel

/// A run that is up, as observers of the node see it.
package struct LiveRun: Hashable, Sendable {
    package var key: RunKey
    package var kind: ComponentSpecification.Kind
    /// The main process, as the runtime has named it.
    package var pid: Int32
    package var startedAt: Timestamp
    package var restarts: Int
    /// Whether it is reported as running.
    package var isReady: Bool
    /// Whether its health check fails beyond its threshold and grace.
    package var isUnhealthy: Bool
}

extension InstanceMachine {
    var liveRun: LiveRun? {
        guard state.upSince != nil, let key = state.run?.key, let report, let pid = report.pid,
            let startedAt = report.startedAt
        else { return nil }
        return LiveRun(
            key: key, kind: record?.assignment?.component.kind ?? .process, pid: pid, startedAt: startedAt,
            restarts: report.restarts, isReady: report.state == .running, isUnhealthy: report.unhealthy != nil)
    }
}
