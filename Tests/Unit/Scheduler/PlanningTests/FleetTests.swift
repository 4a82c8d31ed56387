import LaunchModel
import Testing

@testable import Scheduler

/// The work for a change of one node does not grow with the cluster.
@Suite struct FleetTests {
    /// Twelve running assemblies, each alone on a node.
    private var world = World(nodes: (10..<22).map { "n\($0)" })

    init() {
        for number in 10..<22 { world.launch("a\(number)", component()) }
        world.report(.running)
    }

    private mutating func rounds(of change: (inout World) -> Void) -> Int {
        let before = world.engine.rounds
        change(&world)
        world.pass()
        return world.engine.rounds - before
    }

    @Test mutating func aNewNodeCostsNoLookAtAssembliesThatRun() {
        #expect(rounds { $0.add("n99") } == 0)
    }

    @Test mutating func aLostNodeCostsLooksOnlyAtItsOwnAssembly() {
        let looks = rounds { world in
            world.lose("n10")
            world.pass(milliseconds: 6_000)
        }
        #expect(world.places.contains("a10.web.0 on n11*"))
        #expect(looks < 12)
    }

    @Test mutating func aNewNodeStillReachesAnAssemblyThatWaits() {
        world.launch("large", component(millicores: 2_000))
        #expect(world.state("large") == .preerror)
        world.add("n99", millicores: 2_000)
        world.pass()
        #expect(world.places.contains("large.web.0 on n99*"))
    }

    @Test func anAdmissionConcernsOnlyItsNode() {
        var view = ClusterView()
        view.apply(.all(Admissions(since: 1, isEnforced: true, roles: [:])))
        _ = view.collectChanges()
        view.apply(.role(of: "n1", .worker(labels: [:])))
        let changes = view.collectChanges()
        #expect(view.admissions.admits("n1") && changes.nodes == ["n1"] && !changes.concernAll)
        view.apply(.role(of: "n1", nil))
        #expect(!view.admissions.admits("n1"))
    }
}
