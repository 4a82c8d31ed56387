import Testing

@testable import Replica

/// Members of two versions in one cluster.
@Suite struct ProtocolVersionTests {
    /// All of them run the first version, and have published that.
    private func cluster() throws -> TestReplicas {
        var cluster = try TestReplicas(3)
        let founders = [1, 2, 3].map { TestReplicas.attributes(MemberID($0)) }
        for number in UInt64(1)...3 { try cluster.start(number, founders: founders, speaking: .first) }
        try cluster.elect(1)
        for number in UInt64(1)...3 {
            var member = founders[Int(number) - 1]
            member.clientURLs = ["http://m\(number):2379"]
            try cluster.propose(number, on: number, .publish(member))
        }
        return cluster
    }

    private func versions(_ cluster: TestReplicas) -> [UInt16] {
        [1, 2, 3].map { cluster[$0].apply.clusterVersion.rawValue }
    }

    /// Runs with each member as the last leader, because a program of the first version forgets the versions that
    /// others published.
    @Test(arguments: [1, 2, 3] as [UInt64]) func theClusterSpeaksTheNewVersionOnceAllMembersDo(leader: UInt64) throws {
        var cluster = try cluster()
        for (number, next) in [(3, 1), (2, 1), (1, 2)] as [(UInt64, UInt64)] {
            #expect(versions(cluster) == [1, 1, 1])
            try cluster.restart(number, run: 2)
            try cluster.tick(10)
            try cluster.elect(next)
            try cluster.put(10 + number, on: number, "k")
            #expect(cluster[number].answer(to: 10 + number) != nil)
            if number != 1 { try cluster.agreeOnVersion() }
        }
        for member in [1, 2, 3] as [UInt64] { #expect(cluster[member].entries.allSatisfy { ProposalHead($0) == nil }) }
        if !cluster[leader].consensus.leadership.isLeader {
            cluster[2].consensus.transferLeadership(to: MemberID(leader))
            try cluster.exchange()
        }
        #expect(cluster[leader].consensus.leadership.isLeader)
        try cluster.agreeOnVersion()
        #expect(versions(cluster) == [3, 3, 3])
        try cluster.put(20, on: 3, "k")
        #expect(cluster[1].entries.last.flatMap { ProposalHead($0) }?.requestID == RequestID(20))
        #expect(try cluster[1].apply.digest() == cluster[3].apply.digest())
    }

    @Test func whatIsNotAgreedOnYetIsNotMadeAgain() throws {
        var cluster = try TestReplicas(3)
        try cluster.elect(1)
        cluster.isolated = [1]
        try cluster.put(10, on: 2, "k")
        try cluster.tick(10, only: [2, 3])
        try cluster.elect(3)
        try cluster.tick(25, only: [2, 3])
        #expect(cluster[2].answer(to: 10) == nil && cluster[2].proposedAgain == 0)
    }

    @Test func aProgramThatIsTooOldForTheClusterSaysSo() throws {
        var machine = try ApplyMachine(
            id: MemberID(1), history: MemoryHistory(), applied: .zero, term: .zero, configuration: ConfState())
        let newer = ProtocolVersion(ProtocolVersion.current.rawValue + 1)
        let proposal = Proposal(origin: MemberID(2), requestID: RequestID(1), command: .protocolVersion(newer))
        let entry = Entry(term: Term(1), index: LogIndex(1), payload: proposal.encoded())
        let error = ProtocolVersionError(cluster: newer, spoken: .current)
        #expect(throws: error) { try machine.apply([entry]) }
        #expect(error.description.contains("run a program as new as the other members'"))
        var history = MemoryHistory()
        newer.recordAsClusters(in: &history)
        #expect(throws: error) {
            try ApplyMachine(
                id: MemberID(1), history: history, applied: .zero, term: .zero, configuration: ConfState())
        }
        var old = try ApplyMachine(
            id: MemberID(1), history: MemoryHistory(), applied: .zero, term: .zero, configuration: ConfState(),
            speaking: .first)
        #expect(throws: ProposalError.unknownCommand(4)) { try old.apply([entry]) }
    }

    @Test func theVersionOnlyRises() throws {
        var machine = try ApplyMachine(
            id: MemberID(1), history: MemoryHistory(), applied: .zero, term: .zero, configuration: ConfState())
        func decide(_ index: UInt64, _ version: ProtocolVersion) throws -> ProtocolVersion? {
            let proposal = Proposal(
                origin: MemberID(2), requestID: RequestID(index), command: .protocolVersion(version))
            return try machine.apply([
                Entry(term: Term(1), index: LogIndex(index), payload: proposal.encoded())
            ]).clusterVersion
        }
        #expect(try decide(1, .sessions) == .sessions)
        #expect(try decide(2, .first) == nil && decide(3, .sessions) == nil)
        #expect(machine.clusterVersion == .sessions)
        #expect(try ProtocolVersion.ofCluster(in: machine.store.history, speaking: .current) == .sessions)
    }
}
