import Foundation
import LaunchModel
import LocalNode
import SeededRandom
import Testing

@testable import Agent

private func key(_ byte: UInt8) -> String { Data(repeating: byte, count: 32).base64EncodedString() }

private func node(_ address: String, key: String?) -> NetworkState.Node {
    var record = NodeRecord(name: "n", address: address, agentAddress: "h:2390", capacity: Resources(), version: "")
    record.network = NetworkReport(settings: NetworkSettings(privateNetwork: .on))
    record.network?.key = key
    return NetworkState.Node(record)
}

@Suite struct NodeNetworkTests {
    private let own: NodeAddress
    private var state = NetworkState()

    init() throws {
        own = try #require(NodeAddress("10.0.0.1"))
        state.place = FilterRules.Place(address: own, uplinks: ["eth0"])
        state.nodes = ["b": node("10.0.0.2", key: key(2)), "c": node("10.0.0.3", key: key(3))]
        for (name, claim) in state.claims(revocations: [:]) { state.accept(claim, of: name) }
    }

    private var plan: TunnelPlan { TunnelPlan(own: own, peers: Array(state.proved.values), carriesTraffic: true) }

    @Test func tagsStayAsTheyAreInRunningContainers() {
        #expect(IsolationTag(organisation: "default").rawValue == 33368)
        #expect(
            MACPrefix(of: MACPrefix(IsolationTag(rawValue: 0x1234)).randomAddress())?.description == "0a:12:34:00:00:00"
        )
        #expect(MACPrefix.metadata.description == "06:67:6d:00:00:00" && MACPrefix.metadata.tag == nil)
    }

    @Test(arguments: [
        ("10.0.0.4\nPostUp = id", key(4)), ("10.0.0.0/8", key(4)), ("127.0.0.2", key(4)), ("10.0.0.1", key(4)),
        ("2001:db8::4", key(4)), ("10.0.0.4", key(4) + "\n[Peer]"), ("10.0.0.4", "AAAA"),
    ])
    mutating func anOddRecordMakesNoClaim(address: String, key: String) {
        state.nodes["d"] = node(address, key: key)
        #expect(state.claims(revocations: [:]).keys.sorted() == ["b", "c"])
    }

    @Test mutating func aProofEndsWithARevocationOrAnotherAddress() {
        state.keepProofs(of: state.claims(revocations: ["b": 1]))
        #expect(state.proved.keys.sorted() == ["c"])
        state.nodes["c"] = node("10.0.0.9", key: key(3))
        state.keepProofs(of: state.claims(revocations: [:]))
        #expect(state.proved.isEmpty)
    }

    @Test mutating func aNewMachineTakesALostOnesAddress() throws {
        state.nodes["d"] = node("10.0.0.2", key: key(4))
        state.accept(try #require(state.claims(revocations: [:])["d"]), of: "d")
        #expect(state.proved.keys.sorted() == ["c", "d"])
    }

    @Test mutating func aCopiedKeyTakesNoAddressFromItsOwner() throws {
        state.nodes["c"] = node("10.0.0.3", key: key(2))
        state.accept(try #require(state.claims(revocations: [:])["c"]), of: "c")
        let text = plan.configuration(privateKey: key(1))
        #expect(text.contains("AllowedIPs = 10.0.0.2\n") && !text.contains("Endpoint"))
    }

    @Test func aFileCannotTakeThePortOfAnotherOrganisation() throws {
        let (theirs, ours) = (
            InstanceID(assembly: "a", component: "c", index: 0), InstanceID(assembly: "b", component: "c", index: 0)
        )
        let port = NetworkPort(61_000, isUDP: true)
        let taker = LocalInstance(tag: IsolationTag(rawValue: 8), user: 2, published: [port])
        var known = NetworkKnowledge()
        try known.admit(
            LocalInstance(tag: IsolationTag(rawValue: 7), user: 1, unpublished: [port]), as: theirs, beside: [])
        try known.admit(taker, as: ours, beside: [theirs])
        #expect(known.residents.mapValues(\.ports) == [theirs: [port], ours: []])
        known.state.settings.walls = .on
        #expect(throws: AgentError.self) { try known.admit(taker, as: ours, beside: [theirs]) }
        try known.admit(taker, as: ours, beside: [])
        #expect(known.residents.mapValues(\.ports) == [theirs: [], ours: [port]])
    }

    @Test func aPeerIsRefusedWhileThereIsNoInterface() {
        let stale = TunnelPlan.Route(dst: "10.0.0.9", type: "unreachable")
        let changes = plan.changes(to: [stale], hasInterface: false).map {
            $0.split(separator: " ").prefix(4).joined(separator: " ")
        }
        #expect(
            changes == [
                "route del unreachable 10.0.0.9", "route replace unreachable 10.0.0.2",
                "route replace unreachable 10.0.0.3",
            ])
        let whole = ["10.0.0.2", "10.0.0.3"].flatMap {
            [TunnelPlan.Route(dst: $0, type: "unreachable"), TunnelPlan.Route(dst: $0, prefsrc: "10.0.0.1")]
        }
        #expect(plan.changes(to: whole, hasInterface: true).isEmpty)
    }

    @Test func aPeerIsSilentOnlyIfMoreThanKeepalivesStayUnanswered() {
        var handshakes = Handshakes()
        let start = ContinuousClock.now
        func answers(at seconds: Int, handshake: Int = 5, received: Int, sent: Int) -> Bool {
            let dump =
                "private\tpublic\t2390\toff\nK\t(none)\t10.0.0.2:2390\t10.0.0.2/32\t\(handshake)\t\(received)\t\(sent)\t25\n"
            return handshakes.answering(in: dump, at: start + .seconds(seconds)) == ["K"]
        }
        #expect(!answers(at: 0, handshake: 0, received: 0, sent: 148))
        #expect(answers(at: 10, received: 92, sent: 180) && answers(at: 120, received: 92, sent: 340))
        #expect(answers(at: 130, received: 92, sent: 9_000) && !answers(at: 150, received: 92, sent: 9_000))
        #expect(answers(at: 160, received: 124, sent: 9_000))
    }

    @Test func crossingsAreReadFromAnyListingWithoutATrap() {
        let owner = IsolationTag(rawValue: 7)
        let residents = [LocalInstance(tag: owner, user: 30_000, unpublished: [NetworkPort(61_000)])]
        func set(_ name: String, _ pairs: String...) -> String {
            let elements = pairs.map { #"{"elem":{"val":{"concat":[\#($0)]}}}"# }.joined(separator: ",")
            return #"{"set":{"name":"\#(name)","elem":[\#(elements)]}}"#
        }
        let sets = [
            set("by_port", "536870921,61000", "536870921,61001"), set("by_user", "1610612746,30000"),
            set("by_frame", #""52:54:00:00:00:01","0a:00:07:01:02:03""#),
        ]
        let listing = Array(#"{"nftables":[\#(sets.joined(separator: ","))]}"#.utf8)
        let found = BlockedConnections.read(listing, among: residents).map { [Int($0.caller.rawValue), $0.port ?? 0] }
        #expect(Set(found) == [[9, 61_000], [10, 0], [1, 0]])
        var random = SplitMix64(seed: 1)
        for _ in 0..<500 {
            var damaged = listing
            damaged[.random(in: damaged.indices, using: &random)] =
                Array(#"0-9[]{}",:e"#.utf8).randomElement(using: &random) ?? 0
            #expect(BlockedConnections.read(damaged, among: residents).allSatisfy { $0.owner == owner })
        }
    }
}
