@testable import StoreSimulation

/// The instances of ``Application/db`` choose their primary among themselves, as PostgreSQL's do under Patroni.
final class ReplicatedDatabase {
    /// A primary that reaches no voter steps down after this long.
    private static let isolationLimit = Microseconds.seconds(5)

    private unowned let world: World
    private(set) var primary: ScriptedRun?
    /// Each primary so far, oldest first.
    private(set) var primaries: [ScriptedRun] = []
    /// The run that has handed over, while it has no successor.
    private(set) var handingOver: ScriptedRun?
    private var electionAt: Microseconds = 0
    private var lastConnected: Microseconds = 0
    /// After a change of the primary, all instances keep changing their outputs until then.
    private var replaysUntil: Microseconds = 0

    private var runs: [ScriptedRun] { world.liveRuns.filter { $0.application == .db } }

    init(in world: World) { self.world = world }

    /// Returns false if no other instance can take over.
    func handOver(from run: ScriptedRun) -> Bool {
        guard primary === run else { return true }
        guard runs.contains(where: { $0 !== run && isEligible($0) }) else { return false }
        world.timeline.count(.handOvers)
        handingOver = run
        // Most hand-overs are quick. A successor that must replay its log first takes longer.
        let isSlow = world.scheduler.random.chance(perMille: 300)
        demote(electingAfter: world.scheduler.random.below(.seconds(isSlow ? 20 : 2)))
        return true
    }

    func tick() {
        if let primary {
            if isConnected(primary) { lastConnected = world.now }
            if !primary.isHealthy || world.now - lastConnected > Self.isolationLimit {
                world.timeline.count(.failovers)
                demote(electingAfter: world.scheduler.random.between(.seconds(1), .seconds(8)))
            }
        } else if world.now >= electionAt {
            elect()
        }
        guard world.now < replaysUntil else { return }
        for run in runs where run.isHealthy { run.writeOutputs("POSITION=\(world.now / .seconds(1))\n") }
    }

    private func isConnected(_ run: ScriptedRun) -> Bool {
        Machine.voters.count { world.network.joins(run.machine, world.machine($0)) } > Machine.voters.count / 2
    }

    private func isEligible(_ run: ScriptedRun) -> Bool { run.isHealthy && !run.isStopping && isConnected(run) }

    private func demote(electingAfter delay: Microseconds) {
        if let former = primary.take() { world.timeline.note("db", "\(former.name) is no longer the primary") }
        electionAt = world.now + delay
    }

    private func elect() {
        let candidates = runs.filter(isEligible)
        let others = candidates.filter { $0 !== handingOver }
        guard !candidates.isEmpty else { return }
        let chosen = world.scheduler.random.pick(others.isEmpty ? candidates : others)
        primary = chosen
        primaries.append(chosen)
        handingOver = nil
        lastConnected = world.now
        replaysUntil = world.now + .seconds(4)
        world.timeline.note("db", "\(chosen.name) is the primary")
    }
}
