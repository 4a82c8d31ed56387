import LaunchModel
import Testing

@testable import Scheduler

@Suite struct PreflightTests {
    /// Everything that a run's clients could notice.
    private func footprint(_ cluster: SimulatedCluster) -> [String] {
        let keys = cluster.store.assigned.keys.sorted() + cluster.store.keys(Keys.bindings("a"))
        return cluster.starts + keys.map { "\($0) \(cluster.store.entries[$0]?.modRevision ?? 0)" }
    }

    private func preflights(_ cluster: SimulatedCluster) -> [Preflight] {
        cluster.store.keys(Keys.agents).filter { Preflight.ID(key: $0) != nil }.compactMap { cluster.store.value($0) }
    }

    private func failure(_ cluster: SimulatedCluster) -> [Cause.Kind]? {
        cluster.store.goal("a")?.revision?.failure?.chain.map(\.kind)
    }

    /// The components are replaced in place, side by side, and by a move.
    @Test(arguments: [("db", 100), ("front", 100), ("web", 100), ("front", 2_000)], [false, true])
    func aFailedPreflightTouchesNothing(change: (component: String, millicores: Int), killsEngines: Bool) {
        var cluster = SimulatedCluster.calm([part(change.component, count: 2)])
        cluster.agents[2].enlarge(&cluster.store)
        let before = footprint(cluster)
        cluster.revise("a") {
            $0.components[0].command = "absent"
            $0.components[0].requirements.resources.millicores = Int64(change.millicores)
        }
        for _ in 0..<10 where killsEngines {
            cluster.run(atMost: 300)
            cluster.elect()
        }
        cluster.expect(.failed)
        #expect(failure(cluster) == [.preflightFailed, .imageUnavailable])
        #expect(footprint(cluster) == before && preflights(cluster).isEmpty)
    }

    @Test func aPreflightThatHangsEndsTheUpdate() {
        var cluster = SimulatedCluster.calm([part("db")])
        let before = footprint(cluster)
        cluster.preflights.hangs = true
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        cluster.expect(.failed, "pulling it")
        #expect(failure(cluster) == [.preflightTimedOut] && footprint(cluster) == before)
    }

    @Test func aDrainWaitsForThePreflight() {
        var cluster = SimulatedCluster.calm([part("front")])
        let before = footprint(cluster)
        cluster.preflights.hangs = true
        cluster.drain("n1")
        cluster.run(atMost: 30_000)
        #expect(footprint(cluster) == before && preflights(cluster).map(\.ports) == [[80]])
        cluster.preflights.hangs = false
        cluster.expect(.done)
    }

    /// Without the drain, a second update finds a run that is on trial. Such a run is protected until its agent
    /// reports that it restarts.
    @Test(arguments: [false, true]) func aRestartByAPolicyDoesNotSkipThePreflight(isDrained: Bool) throws {
        var cluster = SimulatedCluster.calm([part("front")])
        if !isDrained {
            cluster.revise("a") {
                $0.components[0].arguments = ["2"]
                $0.components[0].update?.stableForMilliseconds = 60_000
            }
            cluster.run(atMost: 4_000)
            cluster.agents[0].cut(at: cluster.now)
        }
        let token = try #require(cluster.runs("a").first?.run.token)
        cluster.preflights.hangs = true
        cluster.steer("a") { $0.remedies["a.front.0"] = .init(token: token, restart: 1, replace: false) }
        if isDrained { cluster.drain("n1") } else { cluster.revise("a") { $0.components[0].arguments = ["3"] } }
        cluster.run(atMost: 5_000)
        #expect(cluster.oracle.complaints.isEmpty && preflights(cluster).count == 1)
        #expect(cluster.places == "front n1" && !cluster.starts.contains("a.front.0 run 3"))
    }

    @Test(arguments: [Wanted.State.stopped, .destroyed])
    func thePortsOfTheOldRunAreNotCheckedAndNoPreflightIsLeft(state: Wanted.State) {
        var cluster = SimulatedCluster.calm([part("front")])
        cluster.preflights.hangs = true
        cluster.revise("a") { $0.components[0].ports?.append(.init(name: "admin", number: 81)) }
        cluster.run(atMost: 1_000)
        #expect(preflights(cluster).map(\.ports) == [[81]])
        cluster.want("a", state)
        cluster.expect(.done)
        #expect(preflights(cluster).isEmpty)
    }
}
