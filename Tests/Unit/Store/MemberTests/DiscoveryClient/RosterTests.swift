import MemberIdentity
import Raft
import SeededRandom
import Testing
import Transport

@testable import MemberProcess

struct RosterTests {
    private static func registration(_ name: String, _ port: Int, token: String = "token") throws -> Registration {
        let url = MemberURL.http(host: "host", port: port)
        return try #require(
            Registration(id: MemberID(foundingMemberAt: [url], token: token).hexText, value: "\(name)=\(url)"))
    }

    private let a: Registration
    private let b: Registration
    private let c: Registration

    init() throws { (a, b, c) = try (Self.registration("a", 1), Self.registration("b", 2), Self.registration("c", 3)) }

    /// A token with two seats.
    private func roster(_ registered: Registration..., announced: String? = nil) throws -> Roster {
        try Roster(
            seats: 2, entries: registered.map { .init(id: $0.id, value: $0.value, createdIndex: 0) },
            announcement: announced)
    }

    @Test func theFirstToRegisterFoundTheCluster() throws {
        #expect(try roster(b).step(for: a, token: "token") == .register)
        #expect(try roster(b).step(for: b, token: "token") == .wait)
        #expect(try roster(b, c, a).step(for: c, token: "token") == .found)
        #expect(try roster(b, c, a).step(for: a, token: "token") == .standBy)
    }

    @Test func aTokenFollowsItsClusterOrARestoreButNeverLeavesOneThatAnswers() throws {
        let used = try roster(a, b, announced: "http://host:1,http://host:2")
        let founded = ClusterID(
            foundedBy: [a, b].map { MemberID(foundingMemberAt: $0.member.peerURLs, token: "token") })
        let restored = ClusterID(restoredWith: 1)
        func belongs(_ cluster: ClusterID, answering: [ClusterID]) -> Bool {
            used.belongs(to: cluster, at: ["http://elsewhere:1"], token: "token", answering: answering)
        }
        #expect(belongs(founded, answering: []) && belongs(restored, answering: []))
        #expect(!belongs(ClusterID(9), answering: []))
        #expect(!belongs(restored, answering: [founded]) && !belongs(founded, answering: [restored]))
    }

    @Test func theSecondOfOneNameGetsNoSeat() throws {
        let twin = try Self.registration("a", 9)
        #expect(throws: DiscoveryError.self) { try roster(a, twin).step(for: twin, token: "token") }
        #expect(try roster(a, twin, b).founders == [a, b])
    }

    @Test func onlyFoundersMustWriteTheTokenAlike() throws {
        let late = try Self.registration("c", 3, token: "token/")
        #expect(throws: DiscoveryError.self) { try roster(a).step(for: late, token: "token/") }
        #expect(try roster(a, b).step(for: late, token: "token/") == .standBy)
    }

    @Test func announcedPeersComeFirstAndCloseTheToken() throws {
        #expect(try roster(b, a, c, announced: "http://host:1,http://host:7").peerURLs.map(\.port) == [1, 7, 2, 3])
        #expect(try roster(b, a, announced: "http://host:7").currentPeerURLs.map(\.port) == [7])
        #expect(try roster(a, announced: "http://host:1").step(for: c, token: "token") == .standBy)
    }

    @Test func aFounderTakesItsSeatOnlyOnce() throws {
        func report(_ known: Registration, hasStarted: Bool) -> ClusterReport {
            let id = MemberID(foundingMemberAt: known.member.peerURLs, token: "token")
            return ClusterReport(
                clusterID: 1, members: [.init(id: id, name: "", peerURLs: [], clientURLs: [], hasStarted: hasStarted)])
        }
        let running = try roster(a, b, announced: "http://host:2")
        #expect(try roster(a, b).isSlotUnused(of: a, report: nil))
        #expect(try running.isSlotUnused(of: a, report: report(a, hasStarted: false)))
        #expect(try !running.isSlotUnused(of: a, report: report(a, hasStarted: true)))
        #expect(try !running.isSlotUnused(of: a, report: report(b, hasStarted: true)))
        #expect(throws: DiscoveryError.self) { try running.isSlotUnused(of: a, report: nil) }
    }

    @Test func aDamagedListNeverFoundsAClusterAtOtherURLs() {
        let nodes = [a, b].map { V2Answer.Node(key: "/t/\($0.id)", value: $0.value, created: 1, modified: 1) }
        let sound = Array(
            V2Answer(action: "get", node: .init(key: "/t", nodes: nodes, created: 1, modified: 1)).json.utf8)
        var random = SplitMix64(seed: 1)
        var foundings = 0
        for _ in 0..<5000 {
            var body = sound
            for _ in 0..<2 {
                body[Int.random(in: body.indices, using: &random)] = UInt8.random(in: 0...140, using: &random)
            }
            guard let entries = URLRegistry.entries(in: body),
                let roster = try? Roster(seats: 2, entries: entries, announcement: nil),
                (try? roster.step(for: a, token: "token")) == .found
            else { continue }
            foundings += 1
            #expect(roster.peerURLs == a.member.peerURLs + b.member.peerURLs)
        }
        #expect(foundings > 0)
    }
}
