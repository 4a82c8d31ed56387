import LaunchModel
import Testing

@testable import Scheduler

/// The runs that began before a cluster became secure.
@Suite struct OpenRunTests {
    @Test(arguments: [(1, 1), (3, 1), (3, 0)])
    func eachIsReplacedOnceWhileItsComponentServes(nodes: Int, unavailable: Int) {
        var web = part("web", count: unavailable + 1)
        web.update?.maxUnavailable = unavailable
        var cluster = SimulatedCluster.calm(nodes: nodes, [part("db"), web, part("job")])
        let before = cluster.starts
        for index in cluster.agents.indices { cluster.agents[index].becomeSecure() }
        var isServed = true
        cluster.run(atMost: 15_000) { cluster in
            let healthy = cluster.runs("a").filter { $0.run.state == .running && !$0.run.isStopping }
            if !healthy.contains(where: { $0.instance.component == "web" }) { isServed = false }
            return false
        }
        #expect(isServed && cluster.oracle.complaints.isEmpty && cluster.state("a")?.state == .running)
        #expect(cluster.runs("a").allSatisfy { $0.run.isOpenRun == nil })
        #expect(cluster.starts == (before + before.filter { !$0.contains("job") }).sorted())
    }

    @Test func theOthersKeepTheirRunsIfTheFirstNewOneIsNotHealthy() {
        var cluster = SimulatedCluster.calm([part("web", count: 3)])
        for index in cluster.agents.indices { cluster.agents[index].becomeSecure() }
        cluster.run { $0.starts.count == 4 }
        let replaced = cluster.runs("a").first { $0.run.isOpenRun == nil }?.instance
        for index in cluster.agents.indices { cluster.agents[index].machine.sick = replaced }
        cluster.run(atMost: 20_000)
        #expect(cluster.starts.count == 4 && cluster.runs("a").count { $0.run.isOpenRun == true } == 2)
    }
}
