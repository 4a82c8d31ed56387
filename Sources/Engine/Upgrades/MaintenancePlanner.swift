import Foundation
import LaunchModel

/// Decides the next state of a ``RollingMaintenance``. It does no I/O. Its deadlines count within one leadership.
///
/// ```
///   prepare on one voter ──▶ gulpd on each node ──▶ the services on each node that has any
///
///   a step:  (draining) ──▶ working ──▶ settling ──▶ the next, or undo and stop
/// ```
struct MaintenancePlanner {
    struct Node {
        var system: NodeSystem?
        var isUp = true
        var isDrained = false
        /// Whether it has an instance that a drain would move, a primary that would hand over, or an instance
        /// whose component is choosing its next primary.
        var isOccupied = false
        /// The generations of the assemblies that run, and have an instance here.
        var assemblies: [String: Int] = [:]
    }

    struct Facts {
        var nodes: [String: Node] = [:]
        /// The node of the leading engine. It comes last, so that the lead changes once.
        var leader = ""
        var voters: Set<String> = []
        var missingVoters: [String] = []
        /// The generations of the assemblies that are wanted running, and do not run.
        var troubled: [String: Int] = [:]
    }

    static let drainLimit = Duration.seconds(180)
    static let workLimit = Duration.seconds(1_800)
    /// The longest wait for the store and the applications.
    static let healthLimit = Duration.seconds(600)
    /// Health must last this long, so that the engine has seen what a restart has done.
    static let calmTime = Duration.seconds(3)

    private var waiting: (id: String, orders: Int, phase: RollingMaintenance.Step.Phase?, since: Duration)?
    private var calmSince: Duration?

    mutating func next(_ rollout: RollingMaintenance, _ facts: Facts, at now: Duration) -> RollingMaintenance {
        var next = rollout
        if waiting?.id != rollout.id || waiting?.orders != rollout.orders || waiting?.phase != rollout.step?.phase
            || rollout.state != .running
        {
            waiting = (rollout.id, rollout.orders, rollout.step?.phase, now)
            calmSince = nil
        }
        let waited = now - (waiting?.since ?? now)
        switch (rollout.state, rollout.step) {
        case (.running, let step?): follow(step, of: &next, facts, waited: waited, at: now)
        case (.running, nil): begin(&next, facts, waited: waited)
        case _ where rollout.state == .done || rollout.packages == nil:
            next = Self.catchingUp(after: rollout, facts) ?? rollout
        default: break
        }
        return next
    }

    /// Returns an upgrade for nodes that were unreachable or have joined with an older build. Only a person orders a newer
    /// build.
    static func catchingUp(after rollout: RollingMaintenance, _ facts: Facts) -> RollingMaintenance? {
        guard let stated = rollout.stated else { return nil }
        var next = rollout
        (next.packages, next.reboots, next.failure, next.isCancelled) = (stated, [], nil, false)
        (next.state, next.isPrepared, next.isCatchingUp, next.mayRaiseFormats) = (.running, true, true, true)
        return choose(next, facts) == nil ? nil : next
    }

    private static func choose(_ rollout: RollingMaintenance, _ facts: Facts) -> (
        node: String, job: MaintenanceOrder.Job
    )? {
        // A worker comes first, because a failure there costs the store nothing.
        func rank(_ name: String) -> (Int, String) {
            (name == facts.leader ? 2 : facts.voters.contains(name) ? 1 : 0, name)
        }
        func first(_ isDue: (String, NodeSystem) -> Bool) -> String? {
            facts.nodes.filter { name, node in node.isUp && node.system.map { isDue(name, $0) } == true }.keys
                .min { rank($0) < rank($1) }
        }
        guard let version = rollout.packages?.version else {
            return first { name, _ in rollout.reboots.contains(name) }.map { ($0, .reboot) }
        }
        func differs(_ build: String) -> Bool {
            rollout.isCatchingUp ? build.compare(version, options: .numeric) == .orderedAscending : build != version
        }
        let agent = first { differs($1.build) }
        guard let node = agent ?? first({ $1.services.values.contains(where: differs) }) else { return nil }
        guard rollout.isPrepared else { return (first { name, _ in facts.voters.contains(name) } ?? node, .prepare) }
        return (node, agent == nil ? .services : .agent)
    }

    private func begin(_ rollout: inout RollingMaintenance, _ facts: Facts, waited: Duration) {
        rollout.missingVoters = []
        guard let (node, job) = Self.choose(rollout, facts) else {
            (rollout.state, rollout.reboots, rollout.isCancelled) = (.done, [], false)
            rollout.stated = rollout.packages ?? rollout.stated
            return
        }
        guard !rollout.isCancelled else {
            rollout.state = .cancelled
            return
        }
        guard facts.missingVoters.isEmpty else {
            rollout.missingVoters = facts.missingVoters
            guard waited >= Self.healthLimit else { return }
            return fail(&rollout, .init(.votersMissing, facts.missingVoters.joined(separator: ", ")))
        }
        let own = facts.nodes[node] ?? Node()
        let drains = job == .reboot && facts.nodes.values.count { $0.isUp && !$0.isDrained } > (own.isDrained ? 0 : 1)
        var step = RollingMaintenance.Step(
            node: node, job: job, phase: drains ? .draining : .working, awaited: own.assemblies)
        step.hasDrained = drains && !own.isDrained
        rollout.step = step
        rollout.orders += 1
    }

    private mutating func follow(
        _ step: RollingMaintenance.Step, of rollout: inout RollingMaintenance, _ facts: Facts, waited: Duration,
        at now: Duration
    ) {
        // The node was retired meanwhile, so another one must prepare.
        guard let node = facts.nodes[step.node] else {
            if step.job == .prepare { rollout.step = nil } else { finish(step, of: &rollout) }
            return
        }
        switch step.phase {
        case .draining:
            if rollout.isCancelled {
                (rollout.state, rollout.step) = (.cancelled, nil)
            } else if !node.isOccupied || waited >= Self.drainLimit {
                rollout.step?.phase = .working
            }
        case .working:
            guard let outcome = node.system?.outcome, outcome.order == rollout.order?.id, node.isUp else {
                if waited >= Self.workLimit { fail(&rollout, .init(.silent)) }
                return
            }
            if let failure = outcome.failure { return fail(&rollout, failure) }
            guard step.job != .prepare, step.job != .undo else { return finish(step, of: &rollout) }
            // An instance that found no other node starts again only without the drain.
            rollout.step?.hasDrained = false
            rollout.step?.phase = .settling
        case .settling:
            let ailing =
                step.awaited.filter { facts.troubled[$0.key] == $0.value }.keys.sorted() + facts.missingVoters
                + (node.isUp ? [] : [step.node])
            calmSince = ailing.isEmpty ? calmSince ?? now : nil
            if let calmSince, now - calmSince >= Self.calmTime { return finish(step, of: &rollout) }
            guard !ailing.isEmpty, waited >= Self.healthLimit else { return }
            let names = ailing.joined(separator: ", ")
            guard step.job != .reboot else { return fail(&rollout, .init(.unhealthy, names)) }
            rollout.failure = MaintenanceFailure(.undone, "\(names) did not run again", node: step.node)
            rollout.step = RollingMaintenance.Step(node: step.node, job: .undo, phase: .working, awaited: [:])
            rollout.orders += 1
        }
    }

    private func finish(_ step: RollingMaintenance.Step, of rollout: inout RollingMaintenance) {
        rollout.step = nil
        rollout.reboots.removeAll { $0 == step.node }
        if step.job == .prepare { rollout.isPrepared = true }
        if step.job == .undo { rollout.state = .failed }
    }

    private func fail(_ rollout: inout RollingMaintenance, _ failure: MaintenanceFailure) {
        // A worker writes its own record, and must not be able to swell this one.
        rollout.failure = MaintenanceFailure(
            failure.kind, String(failure.detail.prefix(1_000)), node: rollout.step?.node)
        (rollout.state, rollout.step, rollout.missingVoters) = (.failed, nil, [])
    }
}
