import CloudModel
import EtcdClient
import LaunchModel
import PoolPlanning

extension CloudView {
    /// The keys of its records. They leave out the credentials.
    package static let ranges: [KeyRange] = [
        CloudKeys.clouds, CloudKeys.pools, CloudKeys.statuses, CloudKeys.machines, CloudKeys.orders,
    ].map { .prefix($0) }
}

/// A machine that a pool makes for waiting instances.
public struct PlannedMachine: Codable, Hashable, Sendable {
    public var pool: String
    public var size: String
    public var zone: String?
    /// Its name, if it is under way already.
    public var name: String?
}

/// The pools' answer to one assembly's waiting instances, for `plan` and `why`. Anybody who may see the assembly may
/// see this, so it has none of a cloud's own words, which may name the account.
struct MachineOutlook {
    /// Empty if the cloud needs a person's help first.
    private(set) var machines: [PlannedMachine] = []
    /// The pools' reasons for making no machine, or for making it late.
    private(set) var obstacles: [Cause] = []
    /// Whether all waiting instances will get a node without a person's help.
    private(set) var suffices = false

    init(_ need: MachineForecast.Need?, in cloud: CloudView) {
        guard let need else { return }
        let awaited = need.awaited.compactMap { cloud.machines[$0] }
        var reasons = need.obstacles
        // A machine that is only requested does not come while its cloud refuses.
        for pool in Set(awaited.filter { $0.state == .requested }.map(\.pool)).sorted() {
            guard let error = cloud.statuses[pool]?.problem, !reasons.contains(where: { $0.pool == pool }) else {
                continue
            }
            reasons.append(PoolReason(.cloud, pool: pool, error: error))
        }
        obstacles = reasons.map { reason in
            var shown = reason
            shown.error?.detail = ""
            return Cause.poolBlocked(instance: need.refused, name: reason.pool, detail: shown.description)
        }
        guard need.refused != nil || reasons.allSatisfy({ $0.error?.isPassing == true }) else { return }
        machines = awaited.map {
            PlannedMachine(pool: $0.pool, size: $0.template.size, zone: $0.zone, name: $0.name)
        }
        machines += need.machines.map {
            PlannedMachine(pool: $0.pool, size: cloud.pools[$0.pool]?.template.size ?? "", zone: $0.zone)
        }
        suffices = need.refused == nil && !machines.isEmpty
    }

    /// The wait for the machines; nil if none comes.
    var wait: Cause? {
        guard !machines.isEmpty else { return nil }
        return Cause.waitsForMachine(names: Set(machines.map(\.pool)).sorted(), count: machines.count)
    }

    /// Adds the machines and the obstacles to an assembly's findings. If the machines suffice, it drops the findings about a
    /// lack of nodes.
    func amend(_ findings: [Explanation.Finding]) -> [Explanation.Finding] {
        let kept = findings.filter { !suffices || $0.topic == .rollout || $0.cause?.isForLackOfNode != true }
        let waiting = wait.map { [Explanation.Finding(.waiting, $0, steps: [NextStep(.wait)])] } ?? []
        return kept + waiting + obstacles.map { Explanation.Finding(suffices ? .waiting : .notPlaced, $0) }
    }

    func amend(_ plan: inout Plan) {
        plan.machines = machines.isEmpty ? nil : machines
        plan.warnings += obstacles.map(\.fact)
        guard suffices, let wait else { return }
        for (index, step) in plan.instances.enumerated()
        where step.action == .blocked && step.cause?.isForLackOfNode == true {
            plan.instances[index].cause = wait
            plan.instances[index].reason = wait.fact
            if step.from == nil { plan.instances[index].action = .add }
        }
    }
}
