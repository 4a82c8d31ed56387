import AssemblyFile
import Feedback
import Foundation
import LaunchModel
import PolicyPlanning
import Scheduler
import SeededRandom
import Testing

@testable import Engine

/// The real manager and planner on a store in memory. The engine dies at any moment, and its writes are lost, repeated
/// or late. No leadership fences them here, so the steps' own conditions must.
private struct Simulation {
    enum Mistake: CaseIterable { case writesUnconditionally, forgetsItsSteps }

    private static let file = """
        name: a
        components: {web: {command: x}, sick: {command: x}}
        policies:
          s: {components: web, scale: {metric: jobs, target: 1, maximum: 9, window: 1s, grace: 0, up-cooldown: 0, down-cooldown: 20s}}
          h: {components: sick, heal: {after: 1s}}
        """

    var random: SplitMix64
    var mistake: Mistake?
    var keys: [String: (value: [UInt8], created: Int64, modified: Int64)] = [:]
    var view = ClusterView()
    var late: [Step] = []
    var now = Timestamp(milliseconds: 1_000_000)
    /// Each run that an agent was told to start, and each count that was stored.
    var runs: [String] = []
    var counts = [1]
    var decisions: [AssemblyEvent] = []
    var shrunkAt: [Int64] = []

    /// Returns whether each decision was made, told and carried out exactly once.
    mutating func run() throws -> Bool {
        for name in ["n1", "n2"] {
            var node = NodeRecord(name: name, address: name, agentAddress: name, capacity: Resources(), version: "1")
            node.features = [Feature.revisions.rawValue]
            put(Keys.node(name), node)
            put(Keys.alive(name), NodePresence(since: now, pid: 1))
        }
        put(Keys.specification("a"), try AssemblyFile.read(Array(Self.file.utf8), file: "f"))
        put(Keys.wanted("a"), Wanted(.running))
        var second = 0
        while second < 130 {
            var (pilots, windows) = (PolicyControllers(), Windows())
            var planner = Planner(leader: "e", since: now, claim: "e")
            view = ClusterView(revision: view.revision)
            for (key, entry) in keys {
                view.apply(key, .put(entry.value, createRevision: entry.created), at: entry.modified)
            }
            var lagging = view
            for _ in 0...random.next(below: 16) {
                second += 1
                now.milliseconds += 1_000
                for step in planner.plan(&view, at: .init(wall: now, uptime: now.milliseconds)).steps { commit(step) }
                report()
                // After a lost answer the view lacks the manager's own write.
                if random.next(below: 3) > 0 { lagging = view }
                let round = pilots.decide(lagging, feedback: windows, now: now)
                for step in round.steps { try send(step) }
                if !late.isEmpty, random.next(below: 6) == 0 { commit(late.remove(at: random.next(below: late.count))) }
                for (node, need) in round.needs {
                    windows.add(frame(of: node, isBusy: second < 35), from: node, interests: need.interests)
                }
            }
        }
        let verbs = Dictionary(grouping: decisions) { $0.text.split(separator: " ")[2] }.mapValues(\.count)
        let cooldowns = verbs["keeps"] ?? 0
        return counts == [1, 3, 2, 1] && shrunkAt[1] - shrunkAt[0] >= 20_000 && runs.count == 3 + 4 && cooldowns <= 2
            && verbs.filter { $0.key != "keeps" } == ["scales": 3, "restarts": 2, "replaces": 1, "gives": 1]
    }

    private mutating func send(_ step: Step) throws {
        var step = step
        if mistake == .writesUnconditionally { step.compares = [] }
        if mistake == .forgetsItsSteps {
            var steering = try Steering(json: step.puts[0].value)
            steering.healings = nil
            step.puts[0].value = steering.json
        }
        if random.next(below: 4) > 0 { commit(step) }
        if random.next(below: 2) == 0 { late.append(step) }
    }

    private func frame(of node: String, isBusy: Bool) -> Frame {
        let webs = view.assemblies["a"]?.assignments.filter { $0.key.component == "web" } ?? [:]
        var frame = Frame(time: now.milliseconds, spanMilliseconds: 1_000, samples: [:])
        for (instance, places) in webs {
            let metrics = ["jobs": isBusy ? 3 / Double(webs.count) : 0, "healthy": 1]
            frame.samples["\(instance)"] = places[node].map { Sample(token: $0.createRevision, metrics) }
        }
        return frame
    }

    private mutating func report() {
        guard let assembly = view.assemblies["a"] else { return }
        for (instance, places) in assembly.assignments.sorted(by: { $0.key < $1.key }) {
            for (node, stored) in places where stored.value?.run == true {
                let run = "\(instance) \(stored.createRevision) \(stored.value?.restart ?? 0)"
                guard !runs.contains(run) else { continue }
                runs.append(run)
                var report = Report(token: stored.createRevision, generation: 1, state: .running, since: now)
                (report.restart, report.revision) = (stored.value?.restart, stored.value?.revision)
                if instance.component == "sick" { (report.state, report.unhealthy) = (.starting, "status 500") }
                put(Keys.report(node, instance), report)
            }
        }
        for key in keys.keys.sorted() {
            guard case .preflight = StoreKey(key), var order = try? Preflight(json: keys[key]?.value ?? []),
                order.result == nil
            else { continue }
            order.result = Preflight.Result()
            order.result?.hasPassed = true
            put(key, order)
        }
        var cleaning = Step(.status)
        cleaning.deletes = assembly.reports.flatMap { instance, places in
            places.keys.filter { assembly.assignments[instance]?[$0] == nil }.map { .key(Keys.report($0, instance)) }
        }
        commit(cleaning)
    }

    private mutating func put(_ key: String, _ record: some Record) {
        var step = Step(.status)
        step.puts = [.init(key: key, value: record.json)]
        commit(step)
    }

    private mutating func commit(_ step: Step) {
        guard step.compares.allSatisfy({ keys[$0.key]?.modified ?? 0 == $0.modRevision }) else { return }
        let revision = view.revision + 1
        for put in step.puts {
            keys[put.key] = (put.value, keys[put.key]?.created ?? revision, revision)
            guard put.key.hasPrefix(Keys.events("a")), let event = try? AssemblyEvent(json: put.value) else { continue }
            if event.text.hasPrefix("policy ") { decisions.append(event) }
        }
        for case .key(let key) in step.deletes { keys[key] = nil }
        view.apply(step, at: revision)
        view.advance(to: revision)
        guard let steering = view.assemblies["a"]?.currentSteering, let count = steering.counts["web"],
            count != counts.last
        else { return }
        if count < 3 { shrunkAt.append(steering.decisions.last?.time.milliseconds ?? 0) }
        counts.append(count)
    }
}

@Suite struct KilledManagerTests {
    @Test func eachDecisionIsMadeToldAndCarriedOutOnce() throws {
        for seed: UInt64 in 1...(ProcessInfo.processInfo.environment["GULP_LONG"] == "1" ? 500 : 20) {
            var simulation = Simulation(random: SplitMix64(seed: seed))
            let isRight = try simulation.run()
            try #require(
                isRight, "seed \(seed): \(simulation.counts) \(simulation.runs) \(simulation.decisions.map(\.text))")
        }
    }

    @Test func plantedMistakesAreCaught() throws {
        for mistake in Simulation.Mistake.allCases {
            let isCaught = try (1...20 as ClosedRange<UInt64>).contains { seed in
                var simulation = Simulation(random: SplitMix64(seed: seed), mistake: mistake)
                return try !simulation.run()
            }
            #expect(isCaught, "\(mistake)")
        }
    }
}
