import LaunchModel
import Scheduler
import Testing

/// Instances that share volumes, and the stand-in that serves while one is replaced.
struct SharedVolumeTests {
    private func sharer(_ name: String, of volumes: [String: String], count: Int = 1) -> ComponentSpecification {
        var component = part(name, count: count)
        component.volumes = volumes.sorted(by: <).map { name, holder in
            var volume = VolumeSpecification(name: name)
            volume.holder = holder
            return volume
        }
        return component
    }

    private func nodes(_ cluster: SimulatedCluster) -> Set<String> { Set(cluster.runs("a").map(\.node)) }

    @Test func aChainOfSharedVolumesTiesAllItsInstancesToOneNode() {
        var cluster = SimulatedCluster.calm([
            sharer("web", of: ["media": "web"], count: 2), sharer("proxy", of: ["static": "proxy"]),
            sharer("worker", of: ["media": "web", "static": "proxy"]),
        ])
        #expect(cluster.runs("a").count == 4 && nodes(cluster).count == 1)
        cluster.revise("a", .scale) { $0.components[2].count = 2 }
        cluster.expect(.done)
        #expect(cluster.runs("a").count == 5 && nodes(cluster).count == 1)
    }

    @Test func aComponentThatBeginsToShareGoesToTheData() throws {
        var cluster = SimulatedCluster.calm([sharer("web", of: ["media": "web"]), part("worker")])
        let home = try #require(cluster.runs("a").first { $0.instance.component == "web" }?.node)
        #expect(nodes(cluster).count == 2)
        // With a volume, its old run stops first.
        cluster.oracle.isGentle = false
        cluster.revise("a") { $0.components[1] = sharer("worker", of: ["media": "web"]) }
        cluster.expect(.done)
        #expect(nodes(cluster) == [home])
    }

    @Test func aVolumesNextUserWaitsForTheRunOfOneThatHasMovedAway() throws {
        var cluster = SimulatedCluster.calm([sharer("web", of: ["media": "web"])])
        cluster.oracle.isGentle = false
        let home = try #require(cluster.agents.firstIndex { !$0.runs.isEmpty })
        cluster.agents[home].machine.stopDelay = 3_000
        cluster.revise("a") {
            $0.components = [part("web", millicores: 1_000), sharer("worker", of: ["media": "web"])]
        }
        let hasOverlapped = cluster.run(atMost: 15_000) { cluster in
            cluster.runs("a").count { $0.run.assignment.component.hasVolumes } > 1
        }
        #expect(!hasOverlapped && cluster.lastRequest?.state == .done && nodes(cluster).count == 2)
    }

    @Test(arguments: ["run", "sick"])
    func aRenamedComponentNeverRunsBesideItsFormerSelf(command: String) throws {
        var cluster = SimulatedCluster.calm([part("db")])
        cluster.oracle.isGentle = false
        let home = nodes(cluster)
        cluster.revise("a") {
            $0.components = [sharer("postgres", of: ["data": "db"])]
            $0.components[0].command = command
        }
        var seen: Set<[String]> = []
        for _ in 0..<300 {
            cluster.run(atMost: 100)
            seen.insert(cluster.runs("a").map(\.instance.component).sorted())
            #expect(nodes(cluster).isSubset(of: home))
        }
        #expect(seen.contains(["postgres"]) && !seen.contains(["db", "postgres"]))
        #expect(cluster.runs("a").map(\.instance.component) == [command == "run" ? "postgres" : "db"])
    }

    /// Gives each running instance the order of a group.
    private func order(_ cluster: inout SimulatedCluster, to target: String) throws {
        cluster.oracle.isGentle = false
        var wanted = try #require(cluster.store.value(Keys.wanted("a"), Wanted.self))
        wanted.moves = [:]
        for (instance, _, run) in cluster.runs("a") {
            var order = MoveOrder(token: run.token, node: target, withoutData: true)
            order.seed = VolumeSeed([.init(volume: "media", upload: "0123abcd")])
            order.groupSince = cluster.store.revision
            wanted.moves?["\(instance)"] = order
        }
        cluster.ask(.move, "a", instance: cluster.runs("a").first?.instance, [(Keys.wanted("a"), wanted.json)])
    }

    @Test(arguments: [true, false])
    func allSharersStopBeforeAnyGetsTheNewContent(staysOnNode: Bool) throws {
        var worker = sharer("worker", of: ["media": "web"])
        worker.dependsOn = ["web"]
        var cluster = SimulatedCluster.calm([sharer("web", of: ["media": "web"], count: 2), worker])
        let before = cluster.runs("a")
        let home = try #require(before.first?.node)
        let target = staysOnNode ? home : home == "n1" ? "n2" : "n1"
        try order(&cluster, to: target)
        let old = Set(before.map(\.run.token))
        for _ in 0..<300 {
            cluster.run(atMost: 50)
            let tokens = Set(cluster.runs("a").map(\.run.token))
            #expect(tokens.isSubset(of: old) || tokens.isDisjoint(with: old))
        }
        #expect(cluster.lastRequest?.state == .done && cluster.runs("a").count == 3 && nodes(cluster) == [target])
        #expect(old.isDisjoint(with: cluster.runs("a").map(\.run.token)))
    }

    @Test func aMoveThatNotAllCanFollowEndsWithTheGroupAtItsData() throws {
        var worker = sharer("worker", of: ["media": "web"])
        worker.ports = [.init(name: "main", number: 80)]
        var cluster = SimulatedCluster.calm([sharer("web", of: ["media": "web"]), worker])
        let home = nodes(cluster)
        cluster.launch("b", [part("front")])
        cluster.expect(.done)
        let taken = try #require(cluster.runs("b").first?.node)
        try order(&cluster, to: taken)
        for _ in 0..<1_200 where cluster.lastRequest?.state != .failed {
            cluster.run(atMost: 1_000)
            #expect(nodes(cluster) == home)
        }
        cluster.run(atMost: 10_000)
        #expect(cluster.lastRequest?.state == .failed && cluster.runs("a").count == 2 && nodes(cluster) == home)
    }

    @Test(arguments: [true, false])
    func aVolumeChangesHandsOnlyWhenItsFormerUserHasEnded(takerIsNew: Bool) {
        var (db, taker) = (part("db"), part("taker"))
        var cluster = SimulatedCluster.calm(takerIsNew ? [db] : [db, taker])
        cluster.oracle.isGentle = false
        let first = cluster.runs("a").first { $0.instance.component == "db" }
        (db.volumes, db.arguments) = ([.init(name: "fresh")], ["2"])
        taker = sharer("taker", of: ["data": "db"])
        taker.arguments = ["2"]
        cluster.revise("a") { $0.components = [taker, db] }
        for _ in 0..<400 {
            cluster.run(atMost: 50)
            let users = cluster.runs("a").filter { $0.run.assignment.component.volumes?.first?.name == "data" }
            #expect(users.count <= 1 && users.allSatisfy { $0.node == first?.node })
        }
        #expect(cluster.lastRequest?.state == .done)
    }

    @Test(arguments: ["run", "sick"])
    func aStandInKeepsTheRouteServedAndDecidesTheUpdate(command: String) throws {
        var web = sharer("web", of: ["media": "web"])
        web.routes = [RouteSpecification(address: "shop.test")]
        web.update?.order = .startFirst
        var cluster = SimulatedCluster.calm()
        cluster.agents[2].becomeDoor()
        cluster.launch("a", [web])
        cluster.expect(.done)
        cluster.revise("a") { ($0.components[0].command, $0.components[0].arguments) = (command, ["2"]) }
        for _ in 0..<600 {
            cluster.run(atMost: 50)
            let servers = cluster.store.value(Keys.routes("a"), PublishedRoutes.self)?.targets.first?.servers
            #expect(servers?.isEmpty == false && nodes(cluster).count == 1)
        }
        #expect(cluster.runs("a").map(\.instance.index) == [0] && cluster.told("stands in while") == 1)
        #expect(cluster.lastRequest?.state == (command == "run" ? .done : .failed))
        // A release that fails as the stand-in never touches the old run.
        #expect(cluster.agents.flatMap(\.machine.starts).count == (command == "run" ? 3 : 2))
    }

    @Test(arguments: [true, false])
    func aComponentThatNeedsOnlyTheStartOfAnotherDoesNotWaitForEver(onlyStart: Bool) {
        var (api, proxy) = (part("api"), part("proxy"))
        api.command = "sick"
        (proxy.dependsOn, proxy.awaitsStartOf) = (["api"], onlyStart ? ["api"] : nil)
        var cluster = SimulatedCluster.calm()
        cluster.oracle.isGentle = false
        cluster.launch("a", [api, proxy])
        cluster.run(atMost: 20_000)
        #expect(cluster.runs("a").count == 1)
        cluster.run(atMost: 20_000)
        #expect(cluster.runs("a").count == (onlyStart ? 2 : 1))
    }
}
