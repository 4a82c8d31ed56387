import CloudModel
import LaunchModel

@testable import Scheduler

/// A seeded run of drills and rehearsals under engines that lag, lose answers and are deposed.
/// In the end nothing of a copy may be left, and production must have all that it had.
struct TrialRun {
    private enum Scene: CaseIterable {
        case destroyedByHand, keptFailure, cancellations, lostNode, deafLeader, namesake, productionGrows, weekly
    }

    private static let hour: Int64 = 3_600_000

    private var world: TrialWorld
    /// An assembly that has the name of a copy, and no mark.
    private var namesake: String?

    private init(_ world: TrialWorld) { self.world = world }

    /// Returns the first broken rule; nil if the run passes.
    static func failure(seed: UInt64) -> String? {
        var run = TrialRun(TrialWorld(seed: seed))
        run.world.cluster.isCalm = false
        run.world.electsLeaders = true
        let scene = Scene.allCases[Int(seed % UInt64(Scene.allCases.count))]
        return run.judge(scene).map { "\(scene): \($0)" }
    }

    /// The same for a calm run with a mistake in its steps.
    static func failure(planting mistake: TrialWorld.Mistake?) -> String? {
        var run = TrialRun(TrialWorld())
        run.world.mistake = mistake
        return run.judge(.destroyedByHand)
    }

    private mutating func judge(_ scene: Scene) -> String? {
        let kept = keptKeys
        if let failure = play(scene) { return failure }
        settle()
        if let complaint = world.complaints.first ?? world.cluster.oracle.complaints.first { return complaint }
        if let left = leftovers.first { return "\(left) is left" }
        let present = keptKeys
        for (key, created) in kept.inOrder where present[key] != created { return "\(key) of production is gone" }
        guard let namesake else { return nil }
        let wanted = world.cluster.store.value(Keys.wanted(namesake), Wanted.self)
        return wanted?.state == .running ? nil : "\(namesake) is destroyed without the mark"
    }

    /// Production's specifications, secrets and volumes, with the revisions that created them.
    private var keptKeys: [String: Int64] {
        let store = world.cluster.store
        var keys: [String] = [Keys.specification("shop"), Keys.specification("pg"), TrialWorld.tokenKey]
        keys += store.keys(Keys.secretRecords("shop"))
        keys += store.keys(Keys.volumes).filter { !$0.contains("--trial-") }
        var created: [String: Int64] = [:]
        for key in keys { created[key] = store.entries[key]?.createRevision }
        return created
    }

    private var leftovers: [String] {
        let store = world.cluster.store
        let records: [String] = store.keys(Keys.trials) + store.keys(Keys.trialRevisions)
        return Self.keysOfCopies(in: world, but: namesake) + records
    }

    private static func keysOfCopies(in world: TrialWorld, but namesake: String?) -> [String] {
        guard let namesake else { return world.keysOfCopies }
        return world.keysOfCopies.filter { !$0.contains(namesake) }
    }

    private mutating func play(_ scene: Scene) -> String? {
        switch scene {
        case .destroyedByHand: destroyByHand()
        case .keptFailure:
            let first = world.rehearse(migration: "crash", keeps: true)
            _ = world.awaitResult(of: first)
            pass(seconds: 5...15)
            let migration = world.dice.one(in: 2) ? "crash" : "run"
            world.rehearse(migration: migration, keeps: true)
        case .cancellations:
            for round in 0..<4 {
                let id = round % 2 == 0 ? world.orderDrill() : world.rehearse()
                world.orderDrill(command: DrillCommand(component: "web", words: ["true"]))
                pass(seconds: 0...20)
                world.cancel(id)
            }
        case .lostNode:
            let id = world.rehearse()
            world.run { $0.trial(id)?.node != nil || $0.trial(id)?.result != nil }
            pass(seconds: 0...30)
            let node = world.trial(id)?.node
            let time = world.cluster.now
            if let index = world.cluster.agents.firstIndex(where: { $0.name == node }) {
                world.cluster.agents[index].die(at: time)
            }
            pass(seconds: 20...80)
        case .deafLeader:
            world.rehearse()
            for _ in 0..<3 {
                pass(seconds: 2...15)
                let last = world.cluster.engines.count - 1
                world.cluster.engines[last].isDeaf = true
                pass(seconds: 2...8)
                world.cluster.elect()
            }
        case .namesake:
            let name = world.orderDrill().name(ofCopyOf: "shop")
            namesake = name
            world.cluster.launch(name, [part("db")])
            world.orderDrill()
        case .productionGrows: return growProduction()
        case .weekly:
            var offsite = OffsiteStatus(to: "s3:https://s3.test/bucket", everySeconds: 3_600)
            offsite.drillSeconds = TrialLimits.drillSeconds
            world.cluster.store.put(OffsiteStatus.key, offsite)
            world.skippedMilliseconds += 48 * Self.hour
            pass(seconds: 20...90)
            world.cluster.store.delete([OffsiteStatus.key])
        }
        return nil
    }

    /// A person destroys a copy without its volumes, and that is over before the driver looks again.
    private mutating func destroyByHand() {
        let id = world.orderDrill()
        let name = id.name(ofCopyOf: "shop")
        world.run { !$0.cluster.runs(name).isEmpty || $0.trial(id)?.result != nil }
        world.isPaused = true
        world.cluster.want(name, .destroyed)
        world.run { $0.specification(name) == nil }
        world.isPaused = false
    }

    /// Production takes so much of each node that no copy fits beside it.
    private mutating func growProduction() -> String? {
        let id = world.orderDrill()
        world.run { $0.trial(id)?.copies.last?.isLaunched == true || $0.trial(id)?.result != nil }
        world.cluster.launch("big", [part("cache", count: 3, millicores: 700)])
        // The driver gives nothing back meanwhile, so production must not depend on that.
        world.isPaused = true
        world.run(atMost: 60_000) { $0.cluster.runs("big").count == 3 || $0.cluster.state("big")?.state == .preerror }
        world.isPaused = false
        let placed = world.cluster.store.assigned.values.filter { $0.instance.assembly == "big" }
        return placed.count == 3 ? nil : "production waits: \(world.cluster.state("big")?.reason ?? "")"
    }

    private mutating func pass(seconds: ClosedRange<Int>) {
        let milliseconds = Int64(world.dice.number(seconds)) * 1_000
        world.run(atMost: milliseconds)
    }

    /// Lets the trials end under faults, and then lets all waits pass in a calm cluster.
    private mutating func settle() {
        for index in world.cluster.agents.indices { world.cluster.agents[index].comeBack() }
        world.run(atMost: 90_000) { $0.trials.allSatisfy { $0.result != nil } }
        world.electsLeaders = false
        world.cluster.isCalm = true
        world.cluster.elect()
        let spared = namesake
        // These end the queue, the work, the keeping and the records, in this order.
        for _ in 0..<4 {
            world.skippedMilliseconds += 5 * Self.hour
            world.run(atMost: 4_000)
            world.run(atMost: 30_000) { Self.keysOfCopies(in: $0, but: spared).isEmpty }
            world.run(atMost: 3_000)
        }
    }
}
