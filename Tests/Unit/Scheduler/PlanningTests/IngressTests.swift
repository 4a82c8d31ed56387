import LaunchModel
import SecretRedaction
import Testing

@testable import Scheduler

@Suite struct IngressTests {
    /// n3 is a door, and two instances serve a route.
    private func routed() -> SimulatedCluster {
        var web = part("web", count: 2)
        web.routes = [RouteSpecification(address: "shop.test")]
        var cluster = SimulatedCluster.calm()
        cluster.agents[2].becomeDoor()
        cluster.launch("a", [web])
        cluster.expect(.done)
        cluster.run(atMost: 500)
        return cluster
    }

    private func targets(_ cluster: SimulatedCluster) -> [PublishedRoutes.Target] {
        cluster.store.value(Keys.routes("a"), PublishedRoutes.self)?.targets ?? []
    }

    @Test(arguments: ["update", "scale", "drain"])
    func anOldRunWaitsForADoorAndSaysSo(change: String) {
        var cluster = routed()
        let before = cluster.runs("a").map(\.run.token)
        cluster.doors.stuck = ["n3"]
        switch change {
        case "update": cluster.revise("a") { $0.components[0].arguments = ["2"] }
        case "scale": cluster.revise("a", .scale) { $0.components[0].count = 1 }
        default: cluster.drain(cluster.runs("a")[0].node)
        }
        cluster.run(atMost: 20_000)
        #expect(Set(cluster.runs("a").map(\.run.token)).isSuperset(of: before))
        #expect(cluster.lastRequest?.state == .working)
        let blockers = cluster.state("a")?.blockers?.values.map { [$0.kind.rawValue] + ($0.names ?? []) }
        #expect(blockers == [["waits-for-doors", "n3"]])
        cluster.doors.stuck = []
        cluster.expect(.done)
        #expect(cluster.told("has not dropped it") == 0)
    }

    @Test func aStuckDoorIsPassedOverAndALostOneIsNotAwaited() {
        var cluster = routed()
        cluster.doors.stuck = ["n3"]
        cluster.revise("a", .scale) { $0.components[0].count = 1 }
        cluster.expect(.done)
        #expect(cluster.told("has not dropped it") == 1)
        cluster.agents[2].die(at: cluster.now)
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        cluster.expect(.done)
        #expect(cluster.told("has not dropped it") == 1)
    }

    @Test func theDoorsNeverGetThePlaceholderAsAPassword() {
        func login(_ word: String) -> RoutePassword {
            RoutePassword(user: "ann", password: word, salt: "0123456789abcdef")
        }
        var cluster = routed()
        cluster.revise("a") {
            $0.inputs = ["word": "the-generated-value"]
            $0.declaredSecrets = ["word": true]
            $0.components[0].routes?[0].password = login(GeneratedInputs.placeholder(for: "word"))
        }
        cluster.expect(.done)
        #expect(targets(cluster).first?.routes.first?.password == login("the-generated-value"))
    }

    @Test func aChangeOfRoutesRestartsNothing() {
        var cluster = routed()
        let starts = cluster.starts
        cluster.revise("a") { $0.components[0].routes?.append(RouteSpecification(tcp: 5_000)) }
        cluster.expect(.done)
        #expect(cluster.starts == starts && targets(cluster).map { [$0.routes.count, $0.servers.count] } == [[2, 2]])
        cluster.revise("a") { $0.components[0].routes = nil }
        cluster.expect(.done)
        #expect(cluster.store.entries[Keys.routes("a")] == nil)
    }

    @Test func aRouteThatMovesToANewComponentAlwaysHasAServer() {
        var cluster = routed()
        cluster.revise("a") { $0.components[0].name = "site" }
        cluster.run { targets($0).first?.servers.isEmpty != false || $0.lastRequest?.state.isFinal == true }
        #expect(targets(cluster).first?.servers.map(\.instance.component) == ["site", "site"])
        cluster.expect(.done)
    }

    @Test func runsWhoseAgentsAreAllUnreachableStayInTheRoute() {
        var cluster = routed()
        for index in cluster.agents.indices { cluster.agents[index].cut(at: cluster.now) }
        cluster.run(atMost: 20_000)
        #expect(cluster.store.keys(Keys.reports).isEmpty && targets(cluster).first?.servers.count == 2)
    }

    @Test func aStoppedAssemblyKeepsItsRoutesAndADestroyedOneLosesThem() {
        var cluster = routed()
        cluster.want("a", .stopped)
        cluster.expect(.done)
        #expect(targets(cluster).map(\.servers.count) == [0])
        cluster.want("a", .destroyed)
        cluster.expect(.done)
        #expect(cluster.store.entries[Keys.routes("a")] == nil)
    }

    @Test func aWorkerIsADoorOnlyByTheLabelOfItsAdmission() {
        var view = routed().store.readAll()
        view.admissions = Admissions(since: 1, isEnforced: true, roles: ["n3": .worker(labels: [:])])
        #expect(view.ingressNodes.isEmpty)
        view.admissions.roles = ["n3": .worker(labels: ["door": "true"])]
        #expect(view.ingressNodes == ["n3"])
    }
}
