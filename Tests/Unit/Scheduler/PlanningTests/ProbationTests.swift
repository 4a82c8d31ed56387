import LaunchModel
import Testing

@testable import Scheduler

/// Jobs, `stable-for` and crash loops in updates.
@Suite struct TrialTests {
    private func job(isDeclared: Bool) -> ComponentSpecification {
        var job = part("job")
        job.isJob = isDeclared ? true : nil
        return job
    }

    @Test(arguments: [true, false]) func aJobThatFailsLateTakesTheUpdateBackBeforeItsDependantsChange(isDeclared: Bool)
    {
        var cluster = SimulatedCluster.calm([job(isDeclared: isDeclared), part("web", binds: ["job"])])
        cluster.revise("a") {
            $0.components[0].command = "late"
            $0.components[1].arguments = ["2"]
        }
        cluster.run(atMost: 2_500)
        let awaited = cluster.state("a")?.rolloutCause?.causes?.first
        #expect(awaited?.kind == .jobRunning && awaited?.causes?.first?.kind == (isDeclared ? nil : .presumedJob))
        cluster.expect(.failed, "rolled back to revision 1")
        #expect(cluster.starts == ["a.job.0 late", "a.job.0 run", "a.web.0 run"])
    }

    @Test func aLaunchWaitsForAComponentThatBecomesAJobWithoutRunningItAgain() {
        var cluster = SimulatedCluster.calm()
        var slow = job(isDeclared: false)
        slow.command = "late"
        cluster.launch("a", [slow])
        cluster.expect(.done)
        cluster.revise("a") { $0.components = [$0.components[0], part("web", binds: ["job"])] }
        cluster.revise("a") { $0.components[0].isJob = true }
        cluster.run(atMost: 1_000)
        #expect(cluster.starts == ["a.job.0 late"] && cluster.state("a")?.state == .bootstrapped)
    }

    @Test func aJobHasAnHourUnlessItsFileSetsADeadline() {
        var cluster = SimulatedCluster.calm([job(isDeclared: true)])
        cluster.agents[0].machine.sick = InstanceID("a.job.0")
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        cluster.expect(.failed, "has not completed after 5s")
        cluster.revise("a") { ($0.components[0].arguments, $0.components[0].update) = (["3"], nil) }
        cluster.run(atMost: 1_000)
        cluster.now += 3_000_000
        cluster.run(atMost: 1_000)
        #expect(cluster.lastRequest?.state == .working)
        cluster.now += 600_000
        cluster.expect(.failed, "has not completed after 3600s")
    }

    @Test func aServerThatOnceEndedWithZeroIsNotTakenForAJob() {
        var server = job(isDeclared: false)
        server.ports = [.init(name: "main", number: 8_000)]
        var cluster = SimulatedCluster.calm([server])
        cluster.revise("a") { $0.components[0].command = "late" }
        cluster.run(atMost: 2_500)
        #expect(cluster.starts == ["a.job.0 late", "a.job.0 run"])
        #expect(cluster.state("a")?.rolloutCause?.causes?.first?.kind != .jobRunning)
    }

    /// Returns a cluster with a service of Compose that has a port without a number, and no `restart`.
    private func launchComposeServer(running command: String) -> SimulatedCluster {
        var server = part("api")
        (server.kind, server.container) = (.container, ContainerSpecification(image: "api"))
        server.container?.inherits = [.volumes]
        server.restart.when = .never
        server.command = command
        var cluster = SimulatedCluster.calm()
        for index in cluster.agents.indices { cluster.agents[index].addContainerEngine() }
        cluster.launch("a", [server])
        cluster.run(atMost: 2_000)
        return cluster
    }

    @Test func aComposeServerWithoutRestartIsReplacedBesideItsOldRun() {
        var cluster = launchComposeServer(running: "long")
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        cluster.run(atMost: 1_200)
        #expect(cluster.runs("a").count == 2)
    }

    @Test func aComposeServerThatOnceEndedWithZeroIsNotTakenForAJob() {
        var cluster = launchComposeServer(running: "run")
        cluster.revise("a") { $0.components[0].command = "long" }
        cluster.run(atMost: 4_000)
        #expect(cluster.lastRequest?.state == .done)
    }

    @Test func aJobThatBecameAServiceIsNotTakenForAJobLater() {
        var cluster = SimulatedCluster.calm([job(isDeclared: false)])
        for when in [RestartPolicy.When.always, .onFailure] {
            cluster.revise("a") { $0.components[0].restart.when = when }
            cluster.expect(.done)
        }
    }

    @Test(arguments: [1, 3]) func aCrashLoopWithLuckyStartsGoesBackBeforeTheDeadline(nodes: Int) {
        var cluster = SimulatedCluster.calm(nodes: nodes, [part("web", count: 2)])
        let published = cluster.store.entries[Keys.binding("a", "web")]?.modRevision
        cluster.revise("a") {
            $0.components[0].command = "lucky"
            $0.components[0].update?.healthyWithinMilliseconds = 3_600_000
        }
        cluster.expect(.failed, "does not stay up")
        #expect(!cluster.starts.contains("a.web.1 lucky"))
        // Beside the old run, the new one never gets a client.
        #expect((cluster.store.entries[Keys.binding("a", "web")]?.modRevision == published) == (nodes > 1))
    }

    @Test func eachCrashLengthensTheTrial() {
        var cluster = SimulatedCluster.calm([part("web")])
        cluster.revise("a") { $0.components[0].command = "lucky" }
        var required: [Int64] = []
        while cluster.lastRequest?.state.isFinal == false, cluster.now < 60_000 {
            cluster.elect()
            cluster.run(atMost: 200)
            let awaited = cluster.state("a")?.rolloutCause?.causes?.first
            if awaited?.kind == .onTrial, let time = awaited?.milliseconds { required.append(time) }
        }
        #expect(Set(required).count > 1 && Set(required).isSubset(of: [1_500, 3_000, 4_500, 6_000, 7_500]))
    }

    @Test func scalingAndTheWayBackDoNotWaitForATrial() {
        var web = part("web")
        web.update?.stableForMilliseconds = 3_600_000
        var cluster = SimulatedCluster.calm(nodes: 1, [web])
        cluster.revise("a", .scale) { $0.components[0].count = 2 }
        cluster.expect(.done)
        cluster.revise("a") { $0.components[0].command = "crash" }
        cluster.expect(.failed, "rolled back")
    }

    /// One instance at a time would take 16 trials.
    @Test(arguments: [1, 4]) func trialsOverlapOnceEnoughHavePassed(nodes: Int) {
        var web = part("web", count: 16, millicores: 0)
        web.update?.stableForMilliseconds = 60_000
        var cluster = SimulatedCluster.calm(nodes: nodes, [web])
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        var started: [Int] = []
        while cluster.lastRequest?.state.isFinal == false, started.count < 16 {
            cluster.run(atMost: 7_000)
            started.append(cluster.starts.count - 16)
            cluster.now += 60_000
        }
        #expect(started.prefix(6) == [1, 2, 3, 4, 6, 8] && started.count <= 11, "\(started)")
        cluster.expect(.done)
    }
}
