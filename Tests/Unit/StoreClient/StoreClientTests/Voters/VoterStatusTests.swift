import Foundation
import Testing

@testable import EtcdClient
@testable import Voters

struct VoterStatusTests {
    private func status(voters: Int, proxies: [String], _ change: (inout RepairRecords.Contents) -> Void = { _ in })
        -> VoterStatus
    {
        var records = RepairRecords.Contents(cluster: HexID(1))
        records.standbys = proxies.map { Standby(name: $0, zone: nil, peerURLs: ["http://\($0):2380"]) }
        change(&records)
        let members = (1...UInt64(voters)).map {
            ClusterMember(id: $0, name: "m\($0)", peerURLs: ["http://m\($0):2380"], clientURLs: [], isLearner: false)
        }
        return VoterStatus(records, members: members)
    }

    @Test(
        arguments: [
            (1, nil, [], nil), (1, nil, ["p"], .fewerThanThree), (2, nil, ["p"], .fewerThanThree), (3, nil, ["p"], nil),
            (1, 1, ["p"], nil), (3, 5, ["p"], .fewerThanWanted), (3, 5, [], .fewerThanWanted),
            (4, 3, [], .moreThanWanted),
        ] as [(Int, Int?, [String], VoterStatus.Warning?)])
    func theNumberOfVotersIsJudged(voters: Int, wanted: Int?, proxies: [String], warning: VoterStatus.Warning?) {
        let status = status(voters: voters, proxies: proxies) { $0.wantedVoters = wanted }
        #expect(status.warning == warning && status.wanted == wanted ?? voters)
        #expect((status.warningText == nil) == (warning == nil))
    }

    @Test func aReplacementUnderWayChangesNeitherTheWantedNumberNorTheWarning() {
        let status = status(voters: 4, proxies: []) {
            $0.repair = Repair(member: HexID(1), name: "m1", reason: .dead, voters: 3)
        }
        #expect(status.wanted == 3 && status.warning == nil && status.repair?.leaving == "m1")
    }

    @Test(arguments: [(nil, true), (9, true), (2, false)] as [(UInt64?, Bool)])
    func aVoterThatWasAddedAfterItsDemotionIsNamed(demotedAs id: UInt64?, warns: Bool) {
        let status = status(voters: 3, proxies: []) {
            $0.exclusions.demoted["m2"] = Exclusion(member: id.map { HexID($0) })
        }
        #expect(status.warning == (warns ? .demotedVoter : nil))
        #expect((status.warningText?.hasSuffix("member promote m2") == true) == warns)
    }

    @Test func eachMachineHasOneRole() {
        let status = status(voters: 2, proxies: ["m2", "twice", "twice", "demoted", "retired"]) {
            $0.exclusions.demoted = ["demoted": Exclusion(), "m1": Exclusion(), "retired": Exclusion()]
            $0.exclusions.retired = ["retired": Exclusion()]
        }
        #expect(status.idleProxies == ["twice"] && status.demoted == ["demoted"])
        #expect(
            ["m1", "m2", "twice", "demoted", "retired"].map(status.role) == [.voter, .voter, .proxy, .demoted, nil])
    }

    @Test(arguments: RepairReason.allCases) func aLeaderOfTheLastReleaseReadsEveryRepair(reason: RepairReason) throws {
        struct Released: Decodable {
            enum Reason: String, Decodable { case dead, damaged }
            var member: HexID
            var name: String
            var reason: Reason
            var voters: Int
            var dismissed: [HexID]
            var failed: [[String]]
        }
        let repair = Repair(member: HexID(0), name: "", reason: reason, voters: 3)
        let bytes = Data(try RepairRecords.encode(repair.stored))
        #expect(throws: Never.self) { try JSONDecoder().decode(Released.self, from: bytes) }
        #expect(Repair(stored: try JSONDecoder().decode(Repair.self, from: bytes)) == repair)
    }
}
