import LaunchModel
import Testing

@testable import Scheduler

@Suite struct ComposeDependantTests {
    /// Returns a cluster in which `migrate` waits for the health of `db`, whose check passes at once.
    private func launch(followsCompose: Bool, isCheckOfImage: Bool = false) -> SimulatedCluster {
        var (database, migration) = (part("db"), part("migrate"))
        (database.kind, database.container) = (.container, ContainerSpecification(image: "db"))
        database.container?.inherits = followsCompose ? [.volumes] : nil
        database.health?.intervalMilliseconds = 30_000
        database.health?.graceMilliseconds = 90_000
        migration.dependsOn = ["db"]
        var cluster = SimulatedCluster.calm()
        for index in cluster.agents.indices { cluster.agents[index].addContainerEngine() }
        if isCheckOfImage {
            for index in cluster.agents.indices { cluster.agents[index].machine.imageCheck = database.health }
            database.health = nil
        }
        cluster.launch("a", [database, migration])
        return cluster
    }

    @Test(arguments: [true, false])
    func aDependantStartsAtDockersFirstProbe(followsCompose: Bool) {
        var cluster: SimulatedCluster = launch(followsCompose: followsCompose)
        cluster.run(atMost: 25_000)
        #expect(cluster.runs("a").count == (followsCompose ? 1 : 2))
        cluster.run(atMost: 10_000)
        #expect(cluster.runs("a").count == 2)
        cluster.expect(.done)
    }

    @Test func theCheckOfAnImageIsAwaitedToo() {
        var cluster: SimulatedCluster = launch(followsCompose: true, isCheckOfImage: true)
        cluster.run(atMost: 25_000)
        #expect(cluster.runs("a").count == 1)
        cluster.run(atMost: 10_000)
        #expect(cluster.runs("a").count == 2)
        cluster.expect(.done)
    }

    @Test func dockerProbesOftenOnlyInTheStartPeriod() {
        var check = HealthCheck(.command)
        (check.intervalMilliseconds, check.graceMilliseconds) = (30_000, 90_000)
        #expect([0, 100, 30_000, 30_001].map(check.dockersProbe) == [30_000, 30_000, 30_000, 60_000])
        check.graceMilliseconds += 20_000
        #expect([100, 6_000, 25_000].map(check.dockersProbe) == [5_000, 10_000, 30_000])
        (check.intervalMilliseconds, check.graceMilliseconds) = (3_600_000, 10_800_000)
        #expect(check.dockersProbe(from: 100) == 60_000)
    }
}
