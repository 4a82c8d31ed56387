import LaunchModel
import RunModel

extension InstanceMachine {
    /// Has a run probed for as long as it is up. An adopted run keeps its health until the probes say otherwise.
    mutating func settleChecks(_ now: Now) -> [Effect] {
        if let key = checked {
            if case .up(let run, _) = state, run.key == key { return [] }
            checked = nil
            return [.endChecks(key)]
        }
        guard case .up(let run, let since) = state, let record, let component = record.assignment?.component,
            let check = component.health
        else { return [] }
        checked = run.key
        let target = ProbeTarget(check, of: component, numbers: record.ports ?? [:])
        let health = record.state == .running ? .healthy : record.unhealthy.map(Health.unhealthy) ?? .pending(nil)
        return [.check(run.key, HealthJudge(check, health, upSince: since, now.boot), target)]
    }

    mutating func healthChanged(_ key: RunKey, to health: Health, _ now: Now) {
        guard case .up(let run, _) = state, run.key == key else { return }
        switch health {
        case .healthy: record?.enter(.running, now)
        case .pending(let answer):
            record?.enter(.starting, now, reason: answer.map { "has not passed its health check yet: \($0)" })
        case .unhealthy(let answer):
            // A heal policy measures the time of the illness from `since`.
            if record?.unhealthy == nil { record?.since = now.wall }
            record?.enter(.starting, now, reason: "fails its health check: \(answer)")
            record?.unhealthy = answer
        }
    }
}
