import EtcdClient
import LaunchModel
import Logging
import Scheduler
import Voters

/// Gathers the facts for the ``MaintenancePlanner``, and writes its record together with the orders that follow from it.
struct MaintenanceController {
    private let leading: Leading
    private let engine: String
    private let logger: Logger
    private let start = ContinuousClock.now
    private var planner = MaintenancePlanner()

    init(leading: Leading, engine: String, logger: Logger) {
        self.leading = leading
        self.engine = engine
        self.logger = logger
    }

    /// Returns whether an upgrade or a round of reboots is under way.
    mutating func work(on view: ClusterView) async throws -> Bool {
        guard let stored = view.rollout else { return false }
        guard let rollout = stored.value else { throw RecordError("the record \(Keys.rollout) cannot be read") }
        var facts = MaintenancePlanner.Facts(leader: engine)
        for (name, record) in view.nodes where view.admissions.admits(name) {
            facts.nodes[name] = .init(
                system: record.value?.system, isUp: view.alive[name] != nil, isDrained: view.drains.contains(name))
        }
        if rollout.state == .running {
            Self.addAssemblies(of: view, to: &facts)
            try await addVoters(to: &facts)
        }
        let next = planner.next(rollout, facts, at: start.duration(to: .now))
        if next != rollout { try await replace(rollout, by: next, at: stored.modRevision) }
        return next.state == .running
    }

    private static func addAssemblies(of view: ClusterView, to facts: inout MaintenancePlanner.Facts) {
        for (name, assembly) in view.assemblies where assembly.wanted?.value?.state == .running {
            let runs = assembly.currentRecord?.state == .running
            let generation = assembly.wanted?.value?.generation ?? 0
            if !runs { facts.troubled[name] = generation }
            let assignedInstances = assembly.assignments.keys.flatMap(assembly.assignedInstances).filter {
                !$0.hasEnded
            }
            for assigned in assignedInstances
            where !assigned.component.hasVolumes || assigned.canHandOver(among: assignedInstances)
                || assigned.awaitsPrimary(among: assignedInstances)
            {
                facts.nodes[assigned.node]?.isOccupied = true
            }
            for node in Set(assignedInstances.map(\.node)) where runs {
                facts.nodes[node]?.assemblies[name] = generation
            }
        }
    }

    private func addVoters(to facts: inout MaintenancePlanner.Facts) async throws {
        for member in try await leading.client.members() where !member.isLearner {
            facts.voters.insert(member.name)
            if await leading.client.status(of: member)?.isSick ?? true { facts.missingVoters.append(member.name) }
        }
        facts.missingVoters.sort()
    }

    private func replace(_ old: RollingMaintenance, by new: RollingMaintenance, at revision: Int64) async throws {
        var writes: [Transaction.Operation] = [.put(Keys.rollout, new.json)]
        if let step = new.step, let order = new.order {
            if order != old.order { writes.append(.put(Keys.maintenance(step.node), order.json)) }
        } else if let step = old.step {
            writes.append(.delete(.key(Keys.maintenance(step.node))))
        }
        if let step = new.step, step.hasDrained {
            if old.step?.hasDrained != true {
                writes.append(.put(Keys.drain(step.node), Drain(since: .now, by: "the round of reboots").json))
            }
        } else if let step = old.step, step.hasDrained {
            writes.append(.delete(.key(Keys.drain(step.node))))
        }
        let change = Transaction.if(leading.condition, .modRevision(.key(Keys.rollout), .equal, revision)).then(writes)
        guard try await leading.client.commit(change, timeout: .seconds(5), mayRepeat: true).succeeded else { return }
        logger.log(level: new.state == .failed ? .warning : .info, "\(new.sentence)")
    }
}
