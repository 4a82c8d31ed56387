import Foundation
import LaunchModel
import Testing

@testable import Scheduler

private let isLong = ProcessInfo.processInfo.environment["GULP_LONG"] == "1"
private let seeds: UInt64 = isLong ? 200 : 6

/// `megam plan` and the engine get the same store, and must come to the same end.
@Suite struct ForecastTests {
    private typealias Fate = DryRun.Fate

    @Test(arguments: 1...seeds) func thePlanEqualsTheOutcome(seed: UInt64) throws {
        var dice = Dice(seed: seed)
        var cluster = SimulatedCluster(seed: seed, nodes: dice.number(1...4))
        cluster.isCalm = true
        cluster.tick()
        cluster.launch("other", [part("cache", count: dice.number(1...3), millicores: 200)])
        settle(&cluster)

        var file = Self.assembly(&dice)
        var fates = forecast(file, cluster)
        cluster.launch("a", file.components, policies: file.policies)
        guard try compare(fates, &cluster) else { return }
        if dice.one(in: 2) {
            let node = "n\(dice.number(1...cluster.agents.count))"
            fates = dryRun(cluster).forecast(drainOf: node)
            cluster.drain(node)
            settle(&cluster)
            let staying = cluster.store.assigned.values.filter { $0.node == node }.map(\.instance)
            for fate in fates { #expect(staying.contains(fate.instance) == (fate.action == .blocked), "\(fate)") }
        }
        for _ in 1...3 {
            let index = dice.number(0...file.components.count - 1)
            file.components[index].arguments = ["\(dice.next())"]
            if dice.one(in: 2) { file.components[index].count = dice.number(1...3) }
            if dice.one(in: 2) {
                file.components[index].requirements.resources.millicores = 100 * Int64(dice.number(0...6))
            }
            fates = forecast(file, cluster)
            cluster.revise("a") { $0.components = file.components }
            guard try compare(fates, &cluster) else { return }
        }
    }

    @Test func aCompletedJobLeavesItsDrainedNode() {
        var cluster = SimulatedCluster.calm()
        var file = AssemblySpecification(name: "a", components: [part("job")])
        cluster.launch("a", file.components)
        settle(&cluster)
        cluster.drain("n1")
        settle(&cluster)
        file.components[0].arguments = ["2"]
        #expect(forecast(file, cluster).map { "\($0.action) \($0.from ?? "") \($0.to ?? "")" } == ["move n1 n2"])
    }

    @Test func aFurtherInstanceOfACompletedJobGivesItsRoomBack() {
        var cluster = SimulatedCluster.calm(nodes: 1, [part("job", millicores: 600)])
        settle(&cluster)
        let file = AssemblySpecification(name: "a", components: [part("job", count: 2, millicores: 700)])
        #expect(forecast(file, cluster).map(\.action) == [.replaceInPlace, .add])
        cluster.revise("a") { $0.components = file.components }
        cluster.expect(.done)
    }

    @Test(.enabled(if: isLong, "make test-long runs it")) func aLargeUpdateIsPlayedInBatchesAndSaysSo() {
        var cluster = SimulatedCluster(seed: 1, nodes: 2)
        cluster.isCalm = true
        cluster.tick()
        var file = AssemblySpecification(name: "a", components: [part("alone", count: 150, millicores: 0)])
        cluster.launch("a", file.components)
        settle(&cluster)
        file.components[0].arguments = ["2"]
        let forecast = dryRun(cluster).forecast(file)
        #expect(forecast.isApproximate && forecast.fates.map(\.action) == Array(repeating: .replaceInPlace, count: 150))
    }

    private static func assembly(_ dice: inout Dice) -> AssemblySpecification {
        var components: [ComponentSpecification] = []
        for kind in ["db", "job", "web", "alone", "front"] where kind == "web" || dice.one(in: 2) {
            var component = part(kind, count: dice.number(1...2), millicores: 100 * Int64(dice.number(0...3)))
            component.dependsOn = components.map(\.name).filter { _ in dice.one(in: 2) }
            if kind == "web" { component.update?.maxUnavailable = dice.number(0...1) }
            components.append(component)
        }
        var file = AssemblySpecification(name: "a", components: components)
        if dice.one(in: 3) { file.policies = [Policy(name: "p", components: ["web"], place: .init(.spread))] }
        return file
    }

    private func dryRun(_ cluster: SimulatedCluster) -> DryRun {
        DryRun(cluster.store.readAll(), at: Timestamp(milliseconds: cluster.now))
    }

    private func forecast(_ file: AssemblySpecification, _ cluster: SimulatedCluster) -> [Fate] {
        dryRun(cluster).forecast(file).fates
    }

    private func settle(_ cluster: inout SimulatedCluster) {
        let hasEnded = cluster.run { $0.lastRequest?.state.isFinal == true }
        #expect(hasEnded)
        // The jobs complete after the request has ended.
        cluster.run(atMost: 1_500)
    }

    /// Lets the engine do the change that was just asked for, and returns whether it has succeeded.
    private func compare(_ fates: [Fate], _ cluster: inout SimulatedCluster) throws -> Bool {
        let before = dryRun(cluster)
        settle(&cluster)
        let after = dryRun(cluster)
        let isBlocked = fates.contains { $0.action == .blocked }
        try #require(cluster.lastRequest?.state == (isBlocked ? .failed : .done), "\(fates)")
        guard !isBlocked else { return false }
        for fate in fates {
            let (old, new) = (before.assignedInstances(of: fate.instance), after.assignedInstances(of: fate.instance))
            #expect(old.map(\.node) == [fate.from].compactMap(\.self), "\(fate)")
            #expect(new.map(\.node) == [fate.to].compactMap(\.self), "\(fate)")
            let isSameRun =
                old.map(\.token) == new.map(\.token) && old.first?.assignment.revision == new.first?.assignment.revision
            #expect(isSameRun == (fate.action == .keep), "\(fate)")
        }
        let unforeseen = (after.view.assemblies["a"]?.assignments ?? [:]).keys.filter { instance in
            !fates.contains { $0.instance == instance }
        }
        #expect(unforeseen.isEmpty)
        return true
    }
}
