import Incidents
import LaunchModel

@testable import Scheduler

/// One run from a seed: planned work and faults, one after the other, under engines that lag, lose answers and die.
/// Each lasting fault must open one incident and close it, with one message for each, and nothing else may open any.
struct IncidentRun {
    private enum Scene: CaseIterable {
        case plannedWork, blip, lostNode, flappingNode, sickInstance, relapse, failedRelease
    }

    /// The part of an engine that works on incidents. Its watch of them lags on its own.
    private struct Watcher {
        var planner = IncidentPlanner(unit: IncidentRun.unit) { text, _ in text }
        var book = IncidentView()
        var cursor = 0
    }

    private static let unit: Int64 = 10_000
    private static let (admins, owner, stranger) = (
        Channel.ID("all", of: nil), Channel.ID("own", of: "default"), Channel.ID("own", of: "other")
    )

    private var cluster: SimulatedCluster
    private var dice: Dice
    private var watchers: [String: Watcher] = [:]
    private var onTheirWay: [(step: Step, at: Int64)] = []
    private var electsUntil: Int64 = 0

    /// Returns the first broken rule; nil if the run passes.
    static func failure(seed: UInt64) -> String? {
        var run = IncidentRun(cluster: SimulatedCluster(seed: seed), dice: Dice(seed: ~seed))
        run.cluster.oracle.isGentle = true
        for id in [admins, owner, stranger] {
            run.cluster.store.put(
                IncidentKeys.channel(id), Channel(.webhook, url: "", host: "", addedAt: Timestamp(milliseconds: 0)))
        }
        var web = part("web", count: 2)
        web.routes = [.init(address: "a.test")]
        run.cluster.launch("a", [part("db"), web])
        run.cluster.launch("b", [part("cache", count: run.dice.number(1...3))])
        run.settle()
        let scene = Scene.allCases[Int(seed % UInt64(Scene.allCases.count))]
        return run.play(scene).map { "\(scene): \($0)" }
    }

    private var incidents: [Incident] {
        cluster.store.keys(IncidentKeys.incidents).compactMap { cluster.store.value($0) }
    }

    private mutating func play(_ scene: Scene) -> String? {
        let index = dice.number(0...3)
        let node = cluster.agents[index].name
        let hasData = cluster.runs("a").contains { $0.node == node && $0.instance.component == "db" }
        switch scene {
        case .plannedWork: doPlannedWork(on: index)
        case .blip:
            cluster.agents[index].cut(at: cluster.now)
            pass(SimulatedNode.leaseTime + Self.unit / 3)
        case .lostNode:
            if dice.one(in: 2) {
                cluster.agents[index].die(at: cluster.now)
            } else {
                cluster.agents[index].cut(at: cluster.now)
            }
            pass(Self.unit * Int64(dice.number(5...9)))
        case .flappingNode:
            // No absence lasts as long as a fault must, and no return as long as an end.
            for _ in 0..<7 {
                cluster.agents[index].cut(at: cluster.now)
                pass(SimulatedNode.leaseTime + Self.unit * 7 / 10, elects: false)
                cluster.agents[index].comeBack()
                pass(Self.unit / 5, elects: false)
            }
        case .sickInstance, .relapse:
            for round in 0..<(scene == .relapse ? 2 : 1) {
                if round > 0 { settle() }
                for agent in cluster.agents.indices { cluster.agents[agent].machine.sick = InstanceID("b.cache.0") }
                pass(Self.unit * Int64(dice.number(4...7)))
                for agent in cluster.agents.indices { cluster.agents[agent].machine.sick = nil }
            }
        case .failedRelease:
            cluster.revise("b") { $0.components[0].command = "crash" }
            pass(5 * Self.unit)
            cluster.revise("b") { $0.components[0].arguments = ["fixed"] }
        }
        cluster.agents[index].comeBack()
        // An update may also fail by the simulation's own lags, and only a later revision ends that incident.
        for name in ["a", "b"] {
            settle(until: { _ in true })
            cluster.revise(name, .scale)
        }
        settle()
        return judge(scene, node: node, hasData: hasData)
    }

    /// Updates, scales, stops and drains, and switches the drained machine off for a long while.
    private mutating func doPlannedWork(on index: Int) {
        cluster.revise("a") { for each in 0...1 { $0.components[each].arguments = ["2"] } }
        cluster.revise("b", .scale) { $0.components[0].count = 4 }
        pass(4 * Self.unit)
        cluster.want("b", .stopped)
        cluster.drain(cluster.agents[index].name)
        pass(3 * Self.unit)
        cluster.agents[index].die(at: cluster.now)
        cluster.want("b", .running)
        pass(6 * Self.unit)
        cluster.agents[index].comeBack()
        pass(Self.unit)
        cluster.store.delete(cluster.store.keys(Keys.drains))
    }

    private func judge(_ scene: Scene, node: String, hasData: Bool) -> String? {
        let revisions = ["a", "b"].flatMap { cluster.store.keys(Keys.revisions($0)) }
        let rollbacks = revisions.count {
            cluster.store.value($0, AssemblySpecification.self)?.revision?.cause == .failure
        }
        var expected = [String](repeating: "update", count: rollbacks)
        if scene == .lostNode || scene == .flappingNode { expected.append("node") }
        if scene == .sickInstance || scene == .relapse { expected.append("runs") }
        let found = incidents.map { String($0.subject.prefix { $0 != "/" }) }
        guard found.sorted() == expected.sorted(), scene != .failedRelease || rollbacks > 0 else {
            return "the incidents are \(incidents.map(\.subject)), and not \(expected)"
        }
        if let open = incidents.first(where: \.isOpen) { return "\(open.subject) is never closed" }
        for incident in incidents {
            let once: [Delivery.Event] = scene == .relapse ? [.opened, .closed, .opened, .closed] : [.opened, .closed]
            // A flapping node may be back each time before the engine has given its instances up.
            let isOwn =
                incident.finding.kind != .nodeLost || (scene == .flappingNode ? incident.concerns("default") : hasData)
            for (id, wanted) in [(Self.admins, once), (Self.owner, isOwn ? once : []), (Self.stranger, [])] {
                let told = messages(of: id).filter { $0.incident?.id == incident.number }.map(\.event)
                if told != wanted { return "\(id) is told \(told) of \(incident.subject), and not \(wanted)" }
            }
        }
        return nil
    }

    private func messages(of id: Channel.ID) -> [Delivery] {
        let prefix = IncidentKeys.outbox(id)
        return cluster.store.history.filter { $0.key.hasPrefix(prefix) }.compactMap {
            if case .put(let json, _) = $0.change { try? Delivery(json: json) } else { nil }
        }
    }

    // MARK: Time

    /// Leaders change in the first half, so that the last one has seen the fault for long enough.
    private mutating func pass(_ milliseconds: Int64, elects: Bool = true) {
        let end = cluster.now + milliseconds
        electsUntil = elects ? cluster.now + milliseconds / 2 : 0
        while cluster.now < end { tick() }
    }

    /// Waits until the assemblies run, and then for the condition.
    private mutating func settle(until isDone: ([Incident]) -> Bool = { !$0.contains(where: \.isOpen) }) {
        pass(Self.unit)
        for _ in 0..<120 {
            let isAtRest = ["a", "b"].allSatisfy {
                cluster.state($0)?.state == .running && cluster.state($0)?.rollout == nil
            }
            if isAtRest, onTheirWay.isEmpty, isDone(incidents) { return }
            pass(Self.unit / 2, elects: false)
        }
    }

    private mutating func tick() {
        if cluster.now < electsUntil, dice.one(in: 80) { cluster.elect() }
        cluster.tick()
        let now = cluster.now
        for (step, _) in onTheirWay.filter({ $0.at <= now }) { _ = cluster.store.commit(step) }
        onTheirWay.removeAll { $0.at <= now }
        guard now.isMultiple(of: 1_000) else { return }
        for engine in cluster.engines where engine.view.isWhole { look(as: engine) }
    }

    private mutating func look(as engine: SimulatedEngine) {
        var watcher = watchers[engine.name] ?? Watcher()
        if watcher.cursor == 0 || !dice.one(in: 3) {
            for (revision, key, change) in cluster.store.history[watcher.cursor...]
            where key.hasPrefix(IncidentKeys.root) {
                guard case .put(let json, let created) = change else { continue }
                watcher.book.apply(key, json, created: created, modified: revision)
            }
            watcher.cursor = cluster.store.history.count
        }
        let time = Planner.Time(wall: Timestamp(milliseconds: cluster.now), uptime: cluster.now)
        let symptoms = Symptoms(engine.view, Surroundings(), watcher.book, at: time.wall, unit: Self.unit) { _ in nil }
        // No answer is waited for, so a step is planned again while it is on its way, and some never arrive.
        if var step = watcher.planner.plan(symptoms.all, watcher.book, at: time), !dice.one(in: 6) {
            step.compares.append(engine.leadership)
            onTheirWay.append((step, cluster.now + Int64(dice.number(0...25)) * 100))
        }
        watchers[engine.name] = watcher
    }
}
