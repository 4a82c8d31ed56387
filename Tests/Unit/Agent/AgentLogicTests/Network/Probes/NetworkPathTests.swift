import HostPort
import IngressCore
import LaunchModel
import Testing

@testable import Agent

private func id(_ component: String, _ index: Int = 0) -> InstanceID {
    InstanceID(assembly: "shop", component: component, index: index)
}

private func address(_ text: String) -> IPAddress { IPAddress(text) ?? IPAddress(bits: 0) }

/// Returns a filter of iptables with these rules, in which the named chains drop by default.
func filterTable(_ rules: [String], closing closed: [String] = []) -> Ruleset {
    let chains = ["INPUT", "FORWARD", "OUTPUT"].map { ":\($0) \(closed.contains($0) ? "DROP" : "ACCEPT") [0:0]" }
    let lines: [String] = ["*filter", ":own - [0:0]"] + chains + rules.map { "-A \($0)" } + ["COMMIT"]
    var ruleset = Ruleset()
    ruleset.add(saved: lines.joined(separator: "\n"), by: .iptables, isSix: false)
    return ruleset
}

extension MachineNetwork.Obstacle {
    fileprivate var place: FirewallRule? { if case .rule(let rule) = self { rule } else { nil } }
}

/// The door n1 has `web` of `shop`, whose `db` is on n2.
private struct Scene {
    var observation = NodeObservation(node: NameRules.Node(name: "n1"))
    var db = NameRecord.Component(name: "db", targets: [Scene.target(on: 2)])

    static func target(on node: Int) -> NameRecord.Target {
        var target = NameRecord.Target(
            instance: id("db", node), node: "n\(node)", host: "10.0.0.\(node)", ports: ["5432/tcp": 61_000],
            isOnBridge: true)
        target.address = "10.72.\(node).9"
        return target
    }

    init() {
        db.networks = ["back"]
        observation.address = address("10.0.0.1")
        observation.runs = [
            .init(
                instance: id("web"), token: 7, ports: [61_001: 8_000],
                origin: .init(pid: 99, address: address("10.72.1.5")),
                resolvers: ["10.0.0.53"])
        ]
        observation.neighbours = [
            .init(name: "n2", agentAddress: "10.0.0.2:2390", target: .init(host: "10.0.0.2", port: 2_390))
        ]
        observation.names.members[id("web")] = .init(run: "7.1", isContainer: true)
        observation.names.subnets = ["n2": ContainerSubnet(around: address("10.72.2.0"))]
        let settings = IngressSettings(
            http: .init(host: "0.0.0.0", port: 80), https: .init(host: "0.0.0.0", port: 443), tcpPorts: [])
        let server = PublishedRoutes.Server(instance: id("web"), token: 7, host: "10.0.0.1", port: 61_001)
        var news = StoreLink.News(number: 1)
        news.wishes.routes["shop"] = PublishedRoutes(
            launch: 1, organisation: "acme",
            targets: [.init(component: "web", port: "http", routes: [.init(address: "shop.test")], servers: [server])])
        observation.door = IngressObservation(settings: settings)
        observation.door?.follow(news, to: Layout().following(news.wishes, Findings(), settings).0)
    }

    func probes(_ hop: NetworkPath.Hop, for purpose: NodeObservation.Purpose = .upkeep) -> [Probe] {
        var (observation, web) = (observation, NameRecord.Component(name: "web"))
        web.networks = ["back"]
        observation.names.receive(NameRecord(organisation: "acme", components: [db, web]), of: "shop")
        observation.names.assignAddresses()
        return observation.probes(for: purpose).filter { $0.way.hop == hop }
    }

    func network(_ ruleset: Ruleset = Ruleset()) -> MachineNetwork {
        var network = MachineNetwork(ruleset: ruleset, own: observation.address)
        network.links = [
            .init(name: "lo", address: address("127.0.0.1"), prefix: 8),
            .init(name: "eth0", address: address("10.0.0.1"), prefix: 24),
            .init(name: "gulpb0a4801", address: address("10.72.1.1"), prefix: 24),
        ]
        return network
    }
}

@Suite struct NetworkPathTests {
    private var scene = Scene()

    private func dropping(_ match: String) -> MachineNetwork { scene.network(filterTable(["\(match) -j DROP"])) }

    @Test mutating func aNameIsCalledFromItsCallerByTheWayThatTheRulesTake() throws {
        let probe = try #require(scene.probes(.name).first)
        #expect(probe.way == NetworkPath(.name, instance: id("web"), token: 7, name: "db", peer: "n2", port: 5_432))
        #expect(probe.origin?.pid == 99 && probe.destination?.port == 61_000)
        scene.observation.names.proved = [ContainerSubnet(around: address("10.72.2.0"))]
        #expect(scene.probes(.name).map(\.destination?.address) == [address("10.72.2.9")])
    }

    @Test mutating func noProbeGoesWhereItsCallerMayNot() {
        scene.db.networks = ["other"]
        #expect(scene.probes(.name).isEmpty)
        scene = Scene()
        scene.db.targets[0].host = "169.254.169.254"
        #expect(scene.probes(.name).isEmpty)
        scene = Scene()
        scene.observation.runs[0].ownsNetwork = true
        #expect(scene.probes(.name).isEmpty && scene.probes(.resolver).isEmpty)
    }

    @Test mutating func aNameOnManyNodesCostsABoundedNumberOfProbes() {
        scene.db.targets = (2...200).map(Scene.target)
        #expect(scene.probes(.name).count == 5)
    }

    @Test func onlyACheckOfEverythingLooksAtPortsWithoutRoutes() {
        #expect(scene.probes(.entrance).map(\.way.port) == [443])
        #expect(scene.probes(.entrance, for: .everything).map(\.way.port) == [443, 80])
        #expect(scene.probes(.route, for: .visitors(of: "shop")).count == 1)
        #expect(scene.probes(.route, for: .visitors(of: "blog")).isEmpty)
    }

    @Test func theObstacleIsTheSettingOnThatVeryWay() throws {
        let (route, name) = (try #require(scene.probes(.route).first), try #require(scene.probes(.name).first))
        #expect(
            dropping("OUTPUT -p tcp --dport 8000").obstacle(to: route)?.place?.text
                == "-A OUTPUT -p tcp --dport 8000 -j DROP")
        #expect(dropping("INPUT -i gulpb+").obstacle(to: route) != nil)
        #expect(dropping("INPUT -m conntrack --ctstate NEW").obstacle(to: route) == nil)
        #expect(dropping("FORWARD").obstacle(to: route) == nil)
        #expect(dropping("FORWARD").obstacle(to: name)?.place?.chain == "FORWARD")
        var network = scene.network()
        network.forwards = false
        #expect(network.obstacle(to: name) == .forwardingOff && network.obstacle(to: route) == nil)
        network = dropping("INPUT -p udp --dport 2390")
        #expect(network.obstacle(to: name) == nil)
        network.isTunnelled = true
        #expect(network.obstacle(to: name)?.place?.chain == "INPUT")
    }

    @Test(arguments: [
        (["FORWARD -m recent --rcheck -j ACCEPT"], false),
        (["FORWARD -m recent --rcheck -j own", "own -j ACCEPT"], false),
        (["FORWARD -m recent --rcheck -j own", "own -j REJECT"], true),
        (["FORWARD -p udp -m recent --rcheck -j ACCEPT"], true),
    ])
    func aRuleIsNamedOnlyIfNoOtherMayAdmitThePacket(rules: [String], isNamed: Bool) throws {
        let name = try #require(scene.probes(.name).first)
        #expect((scene.network(filterTable(rules, closing: ["FORWARD"])).obstacle(to: name) != nil) == isNamed)
    }

    @Test func aNodeKnowsWhatWouldStopItsPeers() {
        #expect(scene.network().barriers(in: scene.observation).isEmpty)
        let barriers = scene.network(filterTable([], closing: ["FORWARD"])).barriers(in: scene.observation)
        #expect(barriers.map { $0.hop } == [.route] && barriers.first?.obstacle.place?.chain == "FORWARD")
    }

    @Test func ourOwnRuleAdmitsPeers() {
        var observation = scene.observation
        observation.agentPort = 2_390
        let ours = "INPUT -m connmark --mark 0x10000000/0x10000000 -m comment --comment gulp -j ACCEPT"
        #expect(scene.network(filterTable([], closing: ["INPUT"])).barriers(in: observation).map { $0.hop } == [.agent])
        #expect(scene.network(filterTable([ours], closing: ["INPUT"])).barriers(in: observation).isEmpty)
    }

    @Test func visitorsArriveAtTheOuterAddressesAtWhichTheDoorListens() {
        var network = scene.network()
        let table = """
            20010db8000000000000000000000001 02 40 00 80     eth0
            fe800000000000000000000000000001 02 40 20 80     eth0
            """
        network.sixGates = KernelTables.publicSixGates(in: Array(table.utf8))
        let six = "2001:0db8:0000:0000:0000:0000:0000:0001"
        #expect(network.gates(to: ["0.0.0.0"]).map(\.address) == ["10.0.0.1"])
        #expect(network.gates(to: ["0.0.0.0", "::"]).map(\.address) == ["10.0.0.1", six])
        #expect(network.gates(to: ["2001:db8::1"]).map(\.address) == [six])
    }

    @Test func aDoorsAnswersMustGetOut() {
        let gate = MachineNetwork.Gate(interface: "eth0", address: "10.0.0.1")
        let network = dropping("OUTPUT -p tcp --sport 443")
        #expect(network.dropOfAnswers(from: 443, at: gate) != nil && network.dropOfAnswers(from: 80, at: gate) == nil)
        let stateful = filterTable(["OUTPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT"], closing: ["OUTPUT"])
        #expect(scene.network(stateful).dropOfAnswers(from: 443, at: gate) == nil)
    }

    @Test func aCheckUsesTheShareOfItsOrganisation() {
        var names = NameState()
        names.records["blog"] = NameRecord(organisation: "other", components: [])
        let assemblies: [String?] = ["shop", "blog", "new", nil]
        let holders = assemblies.map { NodeSurvey.holder(ofCheckFor: $0, door: scene.observation.door, names: names) }
        #expect(holders == ["acme", "other", "the unknown", "the admins"])
    }

    @Test func aResetEndsANamesWayAndAMachineNeedsNoResolver() throws {
        let (name, resolver) = (try #require(scene.probes(.name).first), try #require(scene.probes(.resolver).first))
        #expect(name.result(of: .refused, obstacle: nil, hasResolved: false).state == .ok)
        #expect(name.result(of: .unreachable, obstacle: nil, hasResolved: false).state == .broken)
        #expect(resolver.result(of: .silent, obstacle: nil, hasResolved: false).state == .unknown)
        #expect(resolver.result(of: .silent, obstacle: nil, hasResolved: true).state == .broken)
        #expect(resolver.result(of: .silent, obstacle: .forwardingOff, hasResolved: false).state == .broken)
    }

    @Test func aVerdictChangesOnlyAfterSeveralResultsInARow() {
        let path = NetworkPath(.agent, peer: "n2")
        var ledger = PathLedger()
        let failures: [PathResult.Failure?] = [
            .silent, .silent, nil, .silent, .silent, .silent, .unreachable, nil, .silent, nil, nil,
        ]
        let reports = failures.map { failure in
            ledger.note([PathResult(path, failure == nil ? .ok : .broken, failure: failure)], planned: [path])
            return ledger.broken.first?.failure
        }
        #expect(reports == [nil, nil, nil, nil, nil, .silent, .silent, .silent, .silent, .silent, nil])
        #expect(!ledger.isUnsettled)
    }

    @Test func aLargeDoorTestsAllItsWaysInTurnAndAFailingOneAtOnce() {
        let paths = (0..<1_000).map { NetworkPath(.route, instance: id("web", $0)) }
        var ledger = PathLedger()
        let rounds = (0..<32).map { _ in ledger.choose(among: paths, preferring: [id("web", 777)]) }
        #expect(rounds.allSatisfy { $0.count <= PathLedger.mostPerRound && $0.contains(paths[777]) })
        #expect(Set(rounds.joined()) == Set(paths))
    }
}
