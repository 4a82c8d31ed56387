import LaunchModel
import Testing

@testable import Incidents
@testable import Scheduler

/// Three nodes are doors, and each has an instance of `web`.
@Suite struct PathFaultTests {
    private static let rule = PathObstacle.rule("drop", in: "inet own forward")
    private var cluster = SimulatedCluster.calm()

    init() {
        var web = part("web", count: 3)
        web.routes = [RouteSpecification(address: "shop.test")]
        for index in 0..<3 { cluster.agents[index].becomeDoor() }
        cluster.launch("a", [web])
        cluster.expect(.done)
        cluster.run(atMost: 500)
    }

    private func route(to node: String, _ failure: PathResult.Failure = .silent, obstacle: PathObstacle? = nil) throws
        -> PathResult
    {
        let assembly = try #require(cluster.store.readAll().assemblies["a"])
        let runs = assembly.assignments.keys.flatMap(assembly.assignedInstances)
        let run = try #require(runs.first { $0.node == node })
        let way = NetworkPath(.route, instance: run.instance, token: run.token, port: 61_000)
        return PathResult(way, .broken, failure: failure, obstacle: obstacle)
    }

    private mutating func report(on name: String, _ broken: [PathResult], barriers: [PathReport.Barrier] = []) throws {
        var node: NodeRecord = try #require(cluster.store.value(Keys.node(name)))
        node.ways = PathReport(broken: broken, barriers: barriers)
        cluster.store.put(Keys.node(name), node)
    }

    private var symptoms: [Symptom] {
        // No node has just come back at this time.
        let (view, time) = (cluster.store.readAll(), Timestamp(milliseconds: -1))
        let all = Symptoms(view, Surroundings(), IncidentView(), at: time, unit: 20_000) { _ in .utc }.all
        return all.values.filter { $0.patience != .endless }
    }

    /// Each is `KIND NODE`.
    private var blamed: [String] {
        symptoms.map { "\($0.finding.kind.rawValue) \($0.finding.cause.node ?? "-")" }.sorted()
    }

    @Test mutating func aBarrierAloneIsNoFaultButExplainsOne() throws {
        try report(on: "n2", [], barriers: [.init(.route, Self.rule)])
        #expect(blamed == [])
        for ingress in ["n1", "n3"] { try report(on: ingress, [route(to: "n2")]) }
        #expect(blamed == ["way-broken n2"])
        let finding = try #require(symptoms.first?.finding)
        #expect(finding.cause.first(.filterDrops)?.name == "inet own forward")
        #expect(finding.steps == [NextStep(.changeFilter, node: "n2")])
        // Other organisations read the incident's own cause.
        #expect(finding.cause.instance == nil && finding.affected.map(\.cause.instance?.assembly) == ["a"])
    }

    @Test mutating func theCallerIsAtFaultIfItHasTheRuleOrReachesNobody() throws {
        try report(on: "n1", [route(to: "n2", obstacle: Self.rule)])
        #expect(blamed == ["way-broken n1"])
        try report(on: "n1", [route(to: "n2"), route(to: "n3")])
        #expect(blamed == ["way-broken n1"])
        try report(on: "n1", [route(to: "n2")])
        #expect(blamed == ["way-broken n2"])
    }

    @Test mutating func aWayToALostNodeOrAFormerRunIsNoFault() throws {
        var former = try route(to: "n3")
        former.way.token = 1
        let moved = PathResult(NetworkPath(.agent, peer: "n3", address: "elsewhere:1"), .broken, failure: .refused)
        try report(on: "n1", [route(to: "n2"), former, moved])
        cluster.store.delete([Keys.alive("n2")])
        #expect(cluster.store.readAll().pathFaults().isEmpty)
    }

    @Test mutating func anInstanceThatDoesNotListenIsItsOrganisationsMatter() throws {
        try report(on: "n1", [route(to: "n2", .refused)])
        let symptom = try #require(symptoms.first)
        #expect(symptoms.count == 1 && symptom.patience == .slow)
        #expect(symptom.finding.name == "a" && symptom.finding.organisation != nil)
    }

    @Test mutating func aBrokenTunnelAndTheWaysThroughItAreOneIncident() throws {
        try report(on: "n1", [route(to: "n2", obstacle: Self.rule)])
        try report(on: "n2", [route(to: "n1")])
        for (name, peer) in [("n1", "n2"), ("n2", "n1")] {
            var node: NodeRecord = try #require(cluster.store.value(Keys.node(name)))
            node.network = NetworkReport(settings: NetworkSettings(privateNetwork: .on))
            node.network?.silent = [peer]
            cluster.store.put(Keys.node(name), node)
        }
        #expect(blamed == ["network-broken n1"])
    }

    @Test mutating func aFreshReportReplacesTheStoredOne() throws {
        try report(on: "n1", [PathResult(NetworkPath(.door, port: 80), .broken, failure: .silent)])
        #expect(blamed == ["door-failed n1"])
        #expect(cluster.store.readAll().pathFaults(with: ["n1": PathReport()]).isEmpty)
    }
}
