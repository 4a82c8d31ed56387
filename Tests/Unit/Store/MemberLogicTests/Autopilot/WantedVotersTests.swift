import SeededRandom
import Testing

@testable import MemberProcess

struct WantedVotersTests {
    @Test func aRemovedVoterIsReplacedOnlyIfANumberIsSet() throws {
        var cluster = ModelCluster()
        cluster.view.members.removeLast()
        #expect(cluster.view.nextStep() == .nothing)
        cluster.view.wantedVoters = 3
        try cluster.run()
        #expect(cluster.changes == ["add p1", "promote p1"])
        #expect(cluster.history.map(\.outcome) == [.added])
    }

    @Test func oneVoterGrowsOneLearnerAtATimeAndAcrossZones() throws {
        var cluster = ModelCluster(voters: "a", proxies: "abbc")
        cluster.view.wantedVoters = 3
        try cluster.run()
        #expect(cluster.changes == ["add p2", "promote p2", "add p4", "promote p4"])
        cluster.view.wantedVoters = 7
        try cluster.run()
        #expect(cluster.voters.count == 5 && cluster.view.nextStep() == .wait(RepairBlocker(.noProxy)))
    }

    @Test(arguments: [nil, 3]) func growthIsCalledOffWhenItIsNoLongerWanted(wanted: Int?) throws {
        var cluster = ModelCluster()
        cluster.view.wantedVoters = 5
        try cluster.run { $0.view.repair?.successorID != nil }
        cluster.view.wantedVoters = wanted
        try cluster.run()
        #expect(cluster.changes == ["add p1", "remove p1"])
    }

    @Test func growthThatKeepsFailingGivesWayToADamagedVoter() throws {
        var cluster = ModelCluster()
        cluster.view.wantedVoters = 5
        try cluster.run { $0.view.repair?.successorID != nil }
        cluster.silence("p1")
        cluster.view.standbys = [ModelCluster.standby("p1")]
        try cluster.run()
        #expect(cluster.view.nextStep() == .wait(RepairBlocker(.successorFailed, name: "p1")))
        cluster.silence("m3")
        cluster.view.standbys.append(ModelCluster.standby("m3", damaged: HexID(3)))
        try cluster.run()
        #expect(cluster.changes.dropFirst(2).starts(with: ["remove m3", "add m3", "promote m3"]))
    }

    @Test func ofTooManyVotersOnlyTheDeadGo() throws {
        var cluster = ModelCluster(voters: "abcde")
        cluster.view.wantedVoters = 3
        #expect(cluster.view.nextStep() == .nothing)
        cluster.silence("m2")
        try cluster.run()
        #expect(cluster.changes == ["remove m2"] && cluster.history.map(\.outcome) == [.removed])
    }

    @Test func aDemotedMachineIsNotChosenAgain() throws {
        var cluster = ModelCluster(voters: "abcd", proxies: "")
        cluster.view.wantedVoters = 4
        cluster.demote("m4")
        #expect(cluster.view.nextStep() == .wait(RepairBlocker(.noProxy)))
        cluster.silence("m3")
        #expect(cluster.view.nextStep() == .wait(RepairBlocker(.noProxy, name: "m3")))
    }

    @Test func aMemberThatWasDemotedOnceIsStillRebuilt() throws {
        var cluster = ModelCluster(proxies: "")
        cluster.demote("m3")
        cluster.view.members.append(.init(id: HexID(9), name: "m3", peerURLs: ["http://m3:2380"]))
        cluster.view.standbys = [ModelCluster.standby("m3", damaged: HexID(9))]
        cluster.silence("m3")
        try cluster.run()
        #expect(cluster.changes == ["remove m3", "add m3", "promote m3"])
    }

    @Test(arguments: [
        ("a", "d", nil, ["add p1", "promote p1", "remove m1"]), ("abc", "d", 3, ["add p1", "promote p1", "remove m1"]),
        ("abc", "", nil, ["remove m1"]), ("abcd", "d", 3, ["remove m1"]), ("a", "", nil, []),
    ])
    func aRetiredVoterGetsASuccessorIfOneIsWantedAndThere(
        voters: String, proxies: String, wanted: Int?, changes: [String]
    ) throws {
        var cluster = ModelCluster(voters: voters, proxies: proxies)
        cluster.view.wantedVoters = wanted
        cluster.retire("m1")
        try cluster.run()
        #expect(cluster.changes == changes)
    }

    @Test func aRetiredVoterStaysWhileTheQuorumNeedsIt() throws {
        var cluster = ModelCluster(proxies: "")
        cluster.retire("m1")
        try cluster.step()
        cluster.silence("m2", for: RepairPlanner.absentAfter)
        try cluster.run()
        #expect(cluster.view.nextStep() == .wait(RepairBlocker(.quorumAtRisk, name: "m1")))
        cluster.silence("m2")
        cluster.view.standbys = [ModelCluster.standby("p1")]
        try cluster.run()
        #expect(cluster.changes == ["add p1", "promote p1", "remove m2", "remove m1"])
    }

    @Test func aSuccessorThatIsRetiredIsNotPromoted() throws {
        var cluster = ModelCluster(proxies: "dd")
        cluster.silence("m3")
        try cluster.run { $0.view.repair?.successorID != nil }
        cluster.retire("p1")
        try cluster.run()
        #expect(cluster.changes == ["add p1", "remove p1", "add p2", "promote p2", "remove m3"])
    }

    @Test func anyRunOfFaultsAndOrdersEndsWithTheWantedVoters() throws {
        var outcomes: [Repair.Outcome?] = []
        for seed in UInt64(0)..<300 {
            var random = SplitMix64(seed: seed)
            var cluster = ModelCluster(voters: String("abcde".prefix(1 + Int(seed % 5))), proxies: "")
            for turn in 0..<120 { try disturb(&cluster, turn: turn, &random) }

            let wanted = Int.random(in: 1...7, using: &random)
            cluster.view.wantedVoters = wanted
            for name in cluster.voters { cluster.silence(name, for: .zero) }
            cluster.view.standbys += (1...12).map { ModelCluster.standby("x\($0)") }
            let before = cluster.voters.count
            try cluster.run()
            #expect((wanted...max(wanted, before)).contains(cluster.voters.count), "seed \(seed)")
            #expect(cluster.view.nextStep() == .nothing, "seed \(seed)")
            #expect(!cluster.view.members.contains { cluster.view.exclusions.isRetired($0.id) }, "seed \(seed)")
            #expect(cluster.view.members.allSatisfy { !$0.isLearner && $0.silence == .zero }, "seed \(seed)")
            outcomes += cluster.history.map(\.outcome)
        }
        for outcome in Repair.Outcome.allCases { #expect(outcomes.count { $0 == outcome } > 50, "\(outcome)") }
    }

    /// Lets one thing happen: a fault, a person's order, or a step of the leader.
    private func disturb(_ cluster: inout ModelCluster, turn: Int, _ random: inout SplitMix64) throws {
        let member = try #require(cluster.view.members.randomElement(using: &random))
        switch Int.random(in: 0..<36, using: &random) {
        case 0: cluster.silence(member.name)
        case 1, 2, 3: cluster.silence(member.name, for: .zero)
        case 4, 5, 6: cluster.view.standbys.append(ModelCluster.standby("p\(turn)"))
        case 7: _ = cluster.view.standbys.popLast()
        case 8:
            cluster.silence(member.name)
            cluster.view.standbys.append(ModelCluster.standby(member.name, damaged: member.id))
        case 9, 10: cluster.view.wantedVoters = [nil, 1, 2, 3, 5].randomElement(using: &random) ?? nil
        case 11: cluster.retire(member.name)
        case 12:
            // The leader refuses a demotion that would lose the quorum.
            var after = cluster
            after.demote(member.name)
            if cluster.hasQuorum, after.hasQuorum { cluster = after }
        default: try cluster.step()
        }
    }
}
