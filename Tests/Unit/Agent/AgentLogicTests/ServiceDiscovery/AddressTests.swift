import LaunchModel
import LocalNode
import SeededRandom
import Testing

@testable import Agent

/// The node n1 has `web` and `proxy` of `shop`, whose `db` is on n2. `proxy` shares no network with `db`.
private struct Scene {
    static let webMAC = "0a:00:02:00:01:00", proxyMAC = "0a:00:02:00:02:00"

    var state = NameState()
    var record: NameRecord
    var interface = OverlayPlan.Interface(name: "gulpvtest", identifier: 7)

    static func subnet(_ number: UInt32) -> ContainerSubnet {
        ContainerSubnet(around: IPAddress(bits: 0x0A48_0000 | number << 8))
    }
    static func id(_ component: String) -> InstanceID { InstanceID(assembly: "shop", component: component, index: 0) }

    init() {
        var target = NameRecord.Target(
            instance: Self.id("db"), node: "n2", host: "10.0.0.2", ports: ["5432/tcp": 61_000], isOnBridge: true)
        target.address = "10.72.2.9"
        var (db, web, proxy) = (
            NameRecord.Component(name: "db", targets: [target]), NameRecord.Component(name: "web"),
            NameRecord.Component(name: "proxy")
        )
        (db.networks, web.networks, proxy.networks) = (["back"], ["back", "front"], ["front"])
        db.places = [.init(node: "n2", address: "10.72.2.9", exposed: ["61000/tcp"])]
        record = NameRecord(organisation: "acme", components: [db, web, proxy], hosts: ["10.0.0.1", "10.0.0.2"])
        record.nodes = ["n1": "10.0.0.1", "n2": "10.0.0.2"]
        state.subnets = ["n1": Self.subnet(1), "n2": Self.subnet(2), "n3": Self.subnet(3)]
        for (number, (name, address)) in [("web", Self.webMAC), ("proxy", Self.proxyMAC)].enumerated() {
            let seat = BridgeAttachment(number: UInt16(number + 1), address: IPAddress("10.72.1.\(number + 5)"))
            state.members[Self.id(name)] = .init(run: "1.1", isContainer: true, seat: seat, macAddress: address)
        }
    }

    var known: NameState {
        var known = state
        known.receive(record, of: "shop")
        known.assignAddresses()
        return known.saved
    }

    var node: NameRules.Node {
        var node = NameRules.Node(name: "n1", localAddresses: [IPAddress(bits: 0x0A00_0001)])
        node.overlay = OverlayPlan(known, on: node, interface: interface)
        return node
    }

    var rules: NameRules { NameRules(known, on: node) }

    /// The rules for `db`'s name: of the callers on its networks, and of all.
    var ways: (whole: [String]?, first: [String]) {
        let address = known.addresses["db.shop"] ?? IPAddress(bits: 0)
        let chains = rules.services[address]?.chains(at: address) ?? []
        return (chains.dropLast().first?.rules, chains.last?.rules ?? [])
    }
}

@Suite struct AddressTests {
    private let toAll = "meta l4proto { tcp, udp, icmp } dnat ip to 10.72.2.9"
    private let toDeclared = "tcp dport 5432 dnat ip to 10.0.0.2:61000"

    @Test func aDeclaredPortTakesTheOverlayOnlyWhenThatIsProved() {
        var scene = Scene()
        #expect(scene.ways.whole == [toDeclared, toAll])
        scene.state.proved = [Scene.subnet(2)]
        #expect(scene.ways.whole == [toAll] && scene.ways.first.last == toDeclared)
    }

    @Test func aDeclaredPortAvoidsTheOverlayWhileACallerIsOnTheEnginesBridge() {
        var scene = Scene()
        scene.state.proved = [Scene.subnet(2)]
        scene.state.members[Scene.id("web")]?.seat = BridgeAttachment(number: 1, address: nil)
        #expect(scene.ways.whole == [toDeclared, toAll])
    }

    @Test func networksDecideWhoKnowsAndReachesAName() {
        var scene = Scene()
        #expect(scene.ways.first.first == "\(AccessGroup.source) { \(Scene.proxyMAC) } return")
        #expect(scene.ways.first.filter { $0.contains("goto") }.map { $0.contains("{ \(Scene.webMAC) }") } == [true])
        #expect(scene.known.entries(for: "shop", component: "proxy").map(\.names.first) == ["web", "proxy"])
        #expect(
            scene.rules.gates.routed.contains { $0.contains(Scene.proxyMAC) && $0.contains("10.0.0.2 . tcp . 61000") })

        scene.record.crossesNetworks = true
        #expect(
            scene.ways.first.count == 2
                && !scene.rules.script(table: "t").contains("\(Scene.proxyMAC) } ip daddr { 10.72.2.9"))
        #expect(scene.known.entries(for: "shop", component: "proxy").count == 3 && scene.rules.gates.routed.isEmpty)
    }

    @Test func anAssemblyOfAnEarlierReadingGetsNoNewPortButItsWayIsTried() throws {
        var scene = Scene()
        for index in scene.record.components.indices { scene.record.components[index].networks = nil }
        #expect(scene.ways.whole == nil && scene.ways.first == [toDeclared] && scene.rules.gates == DirectAccessRules())
        let plan = try #require(scene.node.overlay)
        #expect(plan.admissions["shop"]?.containers == [] && plan.peers.mapValues(\.hasContainers) == ["n2": true])
    }

    @Test(arguments: ["10.72.3.9", "10.72.2.254", "10.72.2.1", "169.254.169.254", "10.72.2.9 accept"])
    func aWorkerCannotLeadANameOutOfItsOwnContainers(address: String) {
        var scene = Scene()
        scene.record.components[0].targets[0].address = address
        scene.record.components[0].places?[0].address = address
        #expect(scene.ways.whole == nil && scene.rules.gates.leaving.isEmpty)
    }

    @Test func aSubnetInTheOwnersNetworkGetsNoRoute() throws {
        var scene = Scene()
        scene.interface.otherNetworks = [try #require(IPRange("10.72.2.128/25"))]
        let plan = try #require(scene.node.overlay)
        #expect(plan.peers.isEmpty && plan.hidden == [Scene.subnet(2)] && scene.ways.whole == nil)
    }

    @Test func routesFollowThePeers() throws {
        let lines = try #require(Scene().node.overlay).routes(replacing: [Scene.subnet(2), Scene.subnet(3)])
        #expect(lines.filter { $0.hasPrefix("route del") } == ["route del 10.72.3.0/24 dev gulpvtest"])
        #expect(lines.contains("neighbour replace 10.72.2.254 lladdr 0e:67:0a:48:02:00 dev gulpvtest nud permanent"))
    }

    @Test func aConnectionToALostNodesContainerIsReset() {
        var scene = Scene()
        scene.record.lostHosts = ["10.0.0.3"]
        scene.record.nodes?["n3"] = "10.0.0.3"
        #expect(Array(scene.rules.abandoned.values) == [["10.0.0.3", "10.72.3.0/24"]])
    }

    @Test func aPrimaryKeepsItsConnectionsWhenItsWayChanges() {
        var (scene, former) = (Scene(), FormerPrimaries())
        scene.record.components[0].isExclusive = true
        func endsConnections() -> Bool {
            former.note(scene.rules, among: Set(scene.known.addresses.values), containers: [])
            return !former.takeCommands().isEmpty
        }
        scene.record.components[0].targets[0].address = nil
        #expect(!endsConnections())
        (scene.record.components[0].targets[0].address, scene.state.proved) = ("10.72.2.9", [Scene.subnet(2)])
        #expect(!endsConnections())
        scene.record.components[0].targets[0].address = "10.72.2.10"
        scene.record.components[0].targets[0].ports = ["5432/tcp": 61_001]
        #expect(endsConnections())
    }

    @Test func seatsAreDistinctAndStay() throws {
        var (state, random) = (NameState(), SplitMix64(seed: 122))
        for index in 0..<252 {
            let instance = InstanceID(assembly: "a", component: "b", index: index)
            let seat = state.seat(for: instance, in: Scene.subnet(1), keepsAddress: true, using: &random)
            state.members[instance] = .init(run: "1.1", isContainer: true, seat: seat)
        }
        let seats = state.members.values.compactMap(\.seat)
        #expect(Set(seats.map(\.number)).count == 252 && Set(seats.compactMap(\.address)).count == 251)

        let first = InstanceID(assembly: "a", component: "b", index: 0)
        state.members[InstanceID(assembly: "a", component: "b", index: 1)] = nil
        let last = try #require(state.members[first]?.seat)
        #expect(state.seat(for: first, in: Scene.subnet(1), keepsAddress: true, using: &random) == last)
        for (subnet, keeps) in [(Scene.subnet(1), false), (Scene.subnet(2), true)] {
            let next = state.seat(for: first, in: subnet, keepsAddress: keeps, using: &random)
            #expect(
                next.number == last.number && next.address != last.address
                    && next.address.map(subnet.containers.contains) == true)
        }
    }

    @Test func aOneOffCommandHasItsRunsSeatAndNeverItsAddress() {
        let prefix = MACPrefix(IsolationTag(rawValue: 2))
        let addresses = Set((0..<1_000).map { prefix.address(beside: Scene.webMAC, number: $0) })
        #expect(
            prefix.address(ofSeat: 1) == Scene.webMAC && addresses.count == 255 && !addresses.contains(Scene.webMAC))
        #expect(addresses.allSatisfy { $0.hasPrefix("0a:00:02:00:01:") })
    }

    @Test func aWayIsLostAfterThreeMissesAndReportedLater() {
        let (subnet, start) = (Scene.subnet(2), ContinuousClock.now)
        var proofs = PathProofs(proved: [])
        proofs.note(asked: [subnet], answered: [subnet], at: start)
        for second in 1...3 {
            #expect(proofs.proved == [subnet])
            proofs.note(asked: [subnet], answered: [], at: start + .seconds(second))
        }
        #expect(proofs.proved.isEmpty && proofs.silent(at: start + .seconds(4)).isEmpty)
        #expect(proofs.silent(at: start + .seconds(21)) == [subnet])
        proofs.note(asked: [], answered: [], at: start + .seconds(22))
        #expect(proofs.silent(at: start + .seconds(22)).isEmpty)
    }

    @Test func theStateOfTheLastReleaseOpens() throws {
        let stored =
            #"{"records":{},"members":["shop.web.0",{"run":"1.1","isContainer":true,"privatePorts":[]}],"addresses":{"web.shop":{"bits":4060086273}},"resolved":{}}"#
        let state = try NameState(json: Array(stored.utf8))
        #expect(state.members[Scene.id("web")]?.run == "1.1" && state.addresses["web.shop"]?.description == "242.0.0.1")
    }
}
