import Testing

@testable import Replica

/// Proposals whose leader is gone before they are committed.
@Suite struct RepeatedProposalTests {
    /// Three members that speak the current version, of which the first leads.
    private func cluster(_ adjust: @escaping (inout ConsensusMachine.Configuration) -> Void = { _ in }) throws
        -> TestReplicas
    {
        var cluster = try TestReplicas(3, adjust)
        try cluster.elect(1)
        try cluster.agreeOnVersion()
        for number in UInt64(1)...3 { #expect(cluster[number].apply.clusterVersion == .current) }
        return cluster
    }

    private func isDone(_ outcome: Answer.Outcome?) -> Bool {
        if case .command(.success) = outcome { true } else { false }
    }

    /// Its leader is gone; the others wait until they may vote.
    private func elect(_ number: UInt64, without former: UInt64, _ cluster: inout TestReplicas) throws {
        cluster.isolated = [former]
        try cluster.tick(10, only: [1, 2, 3].filter { $0 != former })
        try cluster.elect(number)
        #expect(cluster[number].consensus.leadership.isLeader)
    }

    @Test(arguments: [2, 3] as [UInt64]) func whatWasPassedOnToALeaderThatDiesIsAnsweredByTheNext(next: UInt64) throws {
        var cluster = try cluster()
        cluster.isolated = [1]
        for request in UInt64(10)...14 { try cluster.put(request, on: 2, "k") }
        try elect(next, without: 1, &cluster)
        try cluster.tick(2, only: [2, 3])
        #expect(cluster[2].answers.suffix(5).map(\.requestID.rawValue) == [10, 11, 12, 13, 14])
        #expect(cluster[2].proposedAgain == 5 && cluster[3].apply.store.revision == 6)
    }

    @Test func whatASuccessorOverwritesIsMadeAgainInItsOrder() throws {
        var cluster = try cluster()
        cluster.isolated = [1]
        for request in UInt64(10)...12 { try cluster.put(request, on: 1, "k") }
        cluster[1].consensus.proposeMembershipChange(
            MembershipProposal(requestID: RequestID(13), changes: [.add(TestReplicas.attributes(MemberID(4)))]))
        try elect(2, without: 1, &cluster)
        try cluster.put(20, on: 3, "other")
        #expect(cluster[3].apply.store.revision == 2 && cluster[1].answer(to: 10) == nil)
        cluster.isolated = []
        try cluster.tick(5)
        #expect(cluster[1].answers.suffix(4).map(\.requestID.rawValue) == [10, 11, 12, 13])
        #expect(cluster[1].answers.suffix(4).map(\.revision) == [3, 4, 5, 5])
        #expect(cluster[2].apply.members.count == 4)
    }

    /// The next leader has it already: it comes twice and is applied once.
    @Test func whatTheNextLeaderHasAlreadyIsAppliedOnce() throws {
        var cluster = try cluster()
        cluster[2].consensus.propose([entry(10, by: 2)])
        try cluster[2].settle()
        try deliver(from: 2, to: [1], &cluster)
        // The followers have the entry; that they have it reaches nobody.
        try deliver(from: 1, to: [2, 3], &cluster)
        for number in UInt64(1)...3 { cluster[number].sent = [] }
        #expect(cluster[3].apply.store.revision == 1)
        try elect(3, without: 1, &cluster)
        try cluster.tick(2, only: [2, 3])
        #expect(isDone(cluster[2].answer(to: 10)) && cluster[2].answers.count { $0.requestID == RequestID(10) } == 1)
        #expect(cluster[2].proposedAgain == 1 && cluster[3].repeated == 1 && cluster[3].apply.store.revision == 2)
    }

    private func entry(_ request: UInt64, by member: UInt64, bytes: Int = 1) -> ProposedEntry {
        let put = PutCommand(key: [1], value: [UInt8](repeating: 0, count: bytes))
        let proposal = Proposal(origin: MemberID(member), requestID: RequestID(request), command: .store(.put(put)))
        return ProposedEntry(requestID: RequestID(request), payload: proposal.encoded())
    }

    private func deliver(from sender: UInt64, to receivers: [UInt64], _ cluster: inout TestReplicas) throws {
        let sent = cluster[sender].sent
        cluster[sender].sent = []
        for (message, state) in sent where receivers.contains(message.to.rawValue) {
            try cluster[message.to.rawValue].receive(message, state)
        }
        for receiver in receivers { try cluster[receiver].settle() }
    }

    @Test func whatWasWithdrawnIsNotMadeAgain() throws {
        var cluster = try cluster()
        cluster.isolated = [1]
        try cluster.put(10, on: 2, "k")
        try cluster.put(11, on: 2, "k")
        cluster[2].consensus.withdraw([RequestID(10)])
        try elect(3, without: 1, &cluster)
        try cluster.tick(2, only: [2, 3])
        #expect(cluster[2].answer(to: 10) == nil && isDone(cluster[2].answer(to: 11)))
        #expect(cluster[3].apply.store.revision == 2)
    }

    @Test func whatALeaderDroppedOrAConnectionLostIsPassedOnAgain() throws {
        var cluster = try cluster()
        cluster.isolated = [2]
        try cluster.put(10, on: 2, "k")
        cluster.isolated = []
        cluster[2].consensus.reportReachable(MemberID(3))
        try cluster.exchange()
        #expect(cluster[2].answer(to: 10) == nil)
        cluster[2].consensus.reportReachable(MemberID(1))
        try cluster.exchange()
        #expect(isDone(cluster[2].answer(to: 10)))
        // Lost without anybody noticing.
        cluster[2].consensus.propose([entry(11, by: 2)])
        try cluster[2].settle()
        cluster[2].sent = []
        try cluster.tick(19)
        #expect(cluster[2].answer(to: 11) == nil)
        try cluster.tick(2)
        #expect(isDone(cluster[2].answer(to: 11)) && cluster[2].proposedAgain == 2)
    }

    @Test func aFollowerThatIsReachableAgainCatchesUpBeforeTheNextTick() throws {
        var cluster = try cluster()
        cluster.isolated = [3]
        cluster[1].consensus.reportUnreachable(MemberID(3))
        try cluster.put(10, on: 1, "k")
        cluster.isolated = []
        try cluster.exchange()
        #expect(cluster[3].apply.store.revision == 1)
        cluster[1].consensus.reportReachable(MemberID(3))
        try cluster.exchange()
        #expect(cluster[3].apply.store.revision == 2)
    }

    @Test func whatIsKeptIsBounded() throws {
        var cluster = try cluster { $0.raft.maxUncommittedBytes = 1_000 }
        cluster.isolated = [1]
        for request in UInt64(10)...12 {
            cluster[2].consensus.propose([entry(request, by: 2, bytes: 400)])
            try cluster.exchange()
        }
        #expect(cluster[2].refused.map(\.requestID.rawValue) == [12])
        #expect(cluster[2].refused.map(\.reason) == [.tooManyRequests])
        try elect(3, without: 1, &cluster)
        try cluster.put(13, on: 2, "k")
        #expect([10, 11, 13].allSatisfy { isDone(cluster[2].answer(to: $0)) })
    }

    /// The answer is lost with the entry that the snapshot stands for.
    @Test func whatASnapshotSettlesIsToldToBeUncertain() throws {
        var cluster = try cluster {
            $0.snapshotCount = 1
            $0.catchUpEntries = 0
        }
        cluster[2].consensus.propose([entry(10, by: 2)])
        try cluster[2].settle()
        try deliver(from: 2, to: [1], &cluster)
        cluster.isolated = [2]
        try cluster.exchange()
        for request in UInt64(20)...25 { try cluster.put(request, on: 1, "k") }
        #expect(cluster[1].apply.store.revision == 8)
        let applied = cluster[1].apply.applied
        cluster[1].consensus.stateFlushed(upTo: applied, configuration: cluster[1].apply.configuration)
        cluster.isolated = []
        try cluster.tick(5)
        #expect(cluster[2].apply.store.revision == 8 && cluster[2].answer(to: 10) == nil)
        #expect(cluster[2].refused.map(\.requestID.rawValue) == [10])
        #expect(cluster[2].refused.map(\.reason) == [.outcomeUnknown])
    }

    /// Its clock went back, and its disk is new.
    @Test func aRunWhoseNumberIsTooLowTakesAHigherOne() throws {
        var cluster = try cluster()
        try cluster.put(10, on: 2, "k")
        try cluster.restart(2, run: 0)
        try cluster.tick(2)
        try cluster.put(11, on: 2, "k")
        #expect(cluster[2].refused.map(\.requestID.rawValue) == [11])
        #expect(cluster[2].refused.map(\.reason) == [.sessionOutdated])
        try cluster.put(12, on: 2, "k")
        #expect(isDone(cluster[2].answer(to: 12)) && cluster[1].apply.store.revision == 3)
    }
}
