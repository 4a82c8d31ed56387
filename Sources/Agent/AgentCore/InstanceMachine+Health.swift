import LaunchModel
import RunModel

extension InstanceMachine {
    /// Its component's check, or else its image's.
    private var ownCheck: HealthCheck? { record?.assignment?.component.health ?? record?.image?.check }

    /// The next port with a route that must accept one connection. A run with a health check of its own needs that only
    /// during probation.
    private var duePort: String? {
        guard let record, let assignment = record.assignment, record.state != .running,
            ownCheck == nil || (assignment.provesRoutes == true && record.unhealthy == nil)
        else { return nil }
        let component = assignment.component
        let routed = Set((component.routes ?? []).compactMap { component.port(of: $0)?.name }).sorted()
        return routed.dropFirst(notes.openRoutePorts).first
    }

    /// The check that the present run must pass now.
    var dueCheck: HealthCheck? {
        guard let port = duePort else { return ownCheck }
        // A check names an exposed port by its number.
        var check = HealthCheck(.tcp, port: NetworkPort(port).map { "\($0.number)" } ?? port)
        // The run never counts as unhealthy for this check, so no policy restarts it.
        check.graceMilliseconds = Int64(Int32.max) * 1_000
        return check
    }

    /// Whether to ignore failures of the image's `HEALTHCHECK`, so that `ready-after` decides when the run is ready. They
    /// are ignored if the check may be meant for another component of the same image, and this run has never passed it.
    var doubtsCheck: Bool {
        guard let record, let assignment = record.assignment, let image = record.image else { return false }
        return assignment.doubtsImageCheck == true && assignment.component.health == nil && image.check != nil
            && image.hasPassed != true && duePort == nil
    }

    /// Starts and ends the health probes, which go on while the run is up. An adopted run keeps its health until the probes
    /// say otherwise.
    mutating func settleChecks(_ now: Now) -> [Effect] {
        if let (key, port) = checked {
            guard case .up(let run, _) = state, run.key == key else {
                checked = nil
                return [.endChecks(key)]
            }
            if port == duePort { return [] }
            checked = nil
            return [.endChecks(key)] + settleChecks(now)
        }
        guard case .up(let run, let since) = state, let record, let component = record.assignment?.component,
            let check = dueCheck
        else { return [] }
        checked = (run.key, duePort)
        let target = ProbeTarget(check, of: component, numbers: record.ports ?? [:])
        let known = record.state == .running ? .healthy : record.unhealthy.map(Health.unhealthy) ?? .pending(nil)
        let health = doubtsCheck ? .pending(nil) : known
        return [.check(run.key, HealthJudge(check, health, upSince: since, now.boot), target)]
    }

    /// Confirms to the engine that the run is still healthy at the end of its probation.
    mutating func confirmProbation(_ now: Now) {
        let due = notes.confirmAt.take() ?? now.boot + Self.confirmationDelay
        guard state.upSince != nil, notes.endDueAt == nil, let record, record.state == .running,
            record.assignment?.notes?.stableSince == record.since, record.stableSince != record.since
        else { return }
        if due <= now.boot { self.record?.stableSince = record.since } else { notes.confirmAt = due }
    }

    mutating func healthChanged(_ key: RunKey, to health: Health, _ now: Now) {
        guard case .up(let run, _) = state, run.key == key, notes.endDueAt == nil else { return }
        let isImplied = ownCheck == nil || checked?.port != nil
        switch health {
        case .healthy where isImplied:
            notes.openRoutePorts += 1
            // A port with a route has accepted a connection. Once all such ports have, the run's own health check decides
            // when it is ready, or `ready-after` if it has none.
            if record?.state != .running { record?.enter(.starting, now) }
        case .healthy:
            record?.image?.hasPassed = true
            record?.enter(.running, now)
        case .pending where doubtsCheck: return
        case .unhealthy(let answer) where doubtsCheck:
            guard record?.state == .running else { return }
            record?.enter(
                .running, now, reason: "has never passed its image's HEALTHCHECK, so that does not count: \(answer)")
        case .pending(let answer) where isImplied:
            guard record?.state != .running else { return }
            record?.enter(.starting, now, reason: answer.map { "does not listen at the port of its route: \($0)" })
        case .pending(let answer):
            record?.enter(.starting, now, reason: answer.map { "has not passed its health check yet: \($0)" })
        case .unhealthy(let answer):
            // Set `since` when the run turns unhealthy, because a heal policy measures from there how long it has been
            // unhealthy.
            if record?.unhealthy == nil { record?.since = now.wall }
            record?.enter(.starting, now, reason: "fails its health check: \(answer)")
            record?.unhealthy = answer
        }
    }
}
