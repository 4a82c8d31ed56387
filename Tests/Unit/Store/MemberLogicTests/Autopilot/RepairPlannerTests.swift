import SeededRandom
import Testing

@testable import MemberProcess

struct RepairPlannerTests {
    @Test func aVoterIsReplacedOnlyAfterItsTime() throws {
        var cluster = ModelCluster()
        cluster.silence("m3", for: .seconds(599))
        #expect(cluster.view.nextStep() == .nothing)
        cluster.silence("m3")
        try cluster.run()
        #expect(cluster.changes == ["add p1", "promote p1", "remove m3"])
        #expect(cluster.history.map(\.outcome) == [.replaced])
    }

    @Test(arguments: [("acd", "p3"), ("abc", "p3"), ("ab", "p1")])
    func theSuccessorComesFromAZoneWithoutVoters(proxies: String, chosen: String) throws {
        var cluster = ModelCluster(proxies: proxies)
        cluster.silence("m3")
        try cluster.run()
        #expect(cluster.voters == ["m1", "m2", chosen])
    }

    @Test func twoDeadVotersAreReplacedOneAfterTheOther() throws {
        var cluster = ModelCluster(voters: "abcde", proxies: "fg")
        for name in ["m1", "m2"] { cluster.silence(name) }
        try cluster.run()
        #expect(cluster.changes == ["add p1", "promote p1", "remove m1", "add p2", "promote p2", "remove m2"])
    }

    @Test func nothingIsWrittenWithoutAProxyThatCouldJoin() throws {
        var cluster = ModelCluster(proxies: "")
        cluster.view.standbys =
            [ModelCluster.standby("m1")]
            + [[], ["nonsense"], ["https://p:2380"], ["http://p:0"], ["http://localhost:2380"]].map {
                Standby(name: "p", zone: nil, peerURLs: $0)
            }
        cluster.silence("m3")
        #expect(cluster.view.nextStep() == .wait(RepairBlocker(.noProxy, name: "m3")))
    }

    @Test func membersWithTLSTakeOnlyAProxyWithTLS() {
        var cluster = ModelCluster(proxies: "")
        for index in cluster.view.members.indices { cluster.view.members[index].peerURLs = ["https://m\(index):2380"] }
        cluster.silence("m3")
        cluster.view.standbys = [Standby(name: "plain", zone: nil, peerURLs: ["http://plain:2380"])]
        #expect(cluster.view.nextStep() == .wait(RepairBlocker(.noProxy, name: "m3")))
        cluster.view.standbys.append(Standby(name: "secure", zone: nil, peerURLs: ["https://secure:2380"]))
        let successor =
            if case .record(let repair) = cluster.view.nextStep() { repair.successor?.name } else { String?.none }
        #expect(successor == "secure")
    }

    @Test func aDamagedMemberIsRebuiltInItsPlaceUnlessItStillAnswers() throws {
        var cluster = ModelCluster()
        cluster.view.standbys.append(ModelCluster.standby("m3", zone: "c", damaged: HexID(3)))
        #expect(cluster.view.nextStep() == .nothing)
        cluster.silence("m3", for: RepairPlanner.absentAfter)
        try cluster.run()
        #expect(cluster.changes == ["remove m3", "add m3", "promote m3"])
        #expect(cluster.history.map(\.reason) == [.damaged])
    }

    @Test(arguments: [true, false]) func aSuccessorThatFailsGivesWayToTheNext(isSilent: Bool) throws {
        var cluster = ModelCluster(proxies: "dd")
        cluster.silence("m3")
        try cluster.run { $0.view.repair?.successorID != nil }
        if isSilent { cluster.silence("p1") } else { cluster.view.repairAge = RepairPlanner.catchUpLimit }
        cluster.view.standbys.append(ModelCluster.standby("p1", zone: "d"))
        try cluster.run()
        #expect(cluster.changes == ["add p1", "remove p1", "add p2", "promote p2", "remove m3"])
    }

    @Test func aProxyThatKeepsFailingIsTriedLessAndLessOften() throws {
        var cluster = ModelCluster(voters: "abcde")
        cluster.silence("m3")
        for pause in [20, 40, 80] {
            try cluster.run { $0.view.repair?.successorID != nil }
            cluster.silence("p1")
            cluster.view.standbys = [ModelCluster.standby("p1")]
            try cluster.run()
            cluster.view.repairAge = .seconds(pause - 1)
            #expect(cluster.view.nextStep() == .wait(RepairBlocker(.successorFailed, name: "p1")))
            cluster.view.repairAge = .seconds(pause)
        }
        // A damaged voter does not wait for the pause.
        cluster.view.repairAge = .zero
        cluster.silence("m5")
        cluster.view.standbys.append(ModelCluster.standby("m5", damaged: HexID(5)))
        try cluster.run()
        #expect(cluster.changes.dropFirst(6).starts(with: ["remove m5", "add m5", "promote m5"]))
    }

    @Test func aProxyThatIsALearnerAlreadyBecomesTheSuccessor() throws {
        var cluster = ModelCluster(proxies: "da")
        cluster.view.members.append(.init(id: HexID(9), name: "p2", peerURLs: ["http://p2:2380"], isLearner: true))
        #expect(cluster.view.nextStep() == .nothing)
        cluster.silence("m3")
        try cluster.run()
        #expect(cluster.changes == ["promote p2", "remove m3"])
    }

    @Test func aPersonWhoRemovesTheDeadVoterTakesOver() throws {
        var cluster = ModelCluster()
        cluster.silence("m3")
        try cluster.run { $0.view.repair?.successorID != nil }
        cluster.view.members.removeAll { $0.name == "m3" }
        try cluster.run()
        #expect(cluster.changes == ["add p1", "remove p1"])
        #expect(cluster.history.map(\.outcome) == [.calledOff])
        #expect(cluster.history.flatMap(\.dismissed).isEmpty)
    }

    @Test func aVoterThatReturnsBeforeAnyChangeStays() throws {
        var cluster = ModelCluster()
        cluster.silence("m3")
        try cluster.step()
        cluster.silence("m3", for: .zero)
        try cluster.run()
        #expect(cluster.changes.isEmpty && cluster.history.map(\.outcome) == [.calledOff])
    }

    @Test func anyRunOfFaultsEndsWithAsManyLivingVotersAsBefore() throws {
        var repairs = 0
        for seed in UInt64(0)..<200 {
            var random = SplitMix64(seed: seed)
            var cluster = ModelCluster(voters: seed.isMultiple(of: 2) ? "abc" : "abcde", proxies: "")
            let size = cluster.voters.count
            for turn in 0..<100 {
                let member = try #require(cluster.view.members.randomElement(using: &random))
                switch Int.random(in: 0..<14, using: &random) {
                case 0: cluster.silence(member.name)
                case 1, 2: cluster.silence(member.name, for: .zero)
                case 3: cluster.view.standbys.append(ModelCluster.standby("p\(turn)"))
                case 4: _ = cluster.view.standbys.popLast()
                case 5:
                    cluster.silence(member.name)
                    cluster.view.standbys.append(ModelCluster.standby(member.name, damaged: member.id))
                default: try cluster.step()
                }
                #expect(abs(cluster.voters.count - size) <= 1, "seed \(seed)")
            }
            // The voters return. In the middle of a replacement the cluster can do without one of them.
            for name in cluster.voters.dropFirst(cluster.voters.count > size ? 1 : 0) {
                cluster.silence(name, for: .zero)
            }
            cluster.view.standbys += ["x", "y", "z"].map { ModelCluster.standby($0) }
            try cluster.run()
            #expect(cluster.voters.count == size && cluster.view.repair == nil, "seed \(seed)")
            #expect(cluster.view.members.allSatisfy { !$0.isLearner && $0.silence == .zero }, "seed \(seed)")
            repairs += cluster.history.count { $0.outcome == .replaced }
        }
        #expect(repairs > 100)
    }
}
