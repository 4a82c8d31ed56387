import Testing

@testable import Raft

/// Elections after the transport has reported the end of the leader's process. An election timeout has 10 ticks.
@Suite struct QuickElectionTests {
    /// Three members, of which 1 leads. Their random numbers differ with the seed.
    private func ledCluster(seed: UInt64) throws -> TestCluster {
        var cluster = try TestCluster(voters: 3) { $0.randomSeed += 10 * seed }
        try cluster.elect(1)
        return cluster
    }

    /// Ticks members 2 and 3 in turn until one leads, and returns the number of ticks.
    private func ticksUntilASurvivorLeads(_ cluster: inout TestCluster) throws -> Int {
        var ticks = 0
        while cluster[2].role != .leader, cluster[3].role != .leader, ticks < 100 {
            for number in 2...3 {
                cluster.tick(number)
                try cluster.settle()
            }
            ticks += 1
        }
        return ticks
    }

    @Test func aLeaderWhoseProcessHasEndedIsReplacedBeforeAnElectionTimeout() throws {
        for seed: UInt64 in 0..<20 {
            var cluster = try ledCluster(seed: seed)
            cluster.isolated = [1]
            for number in 2...3 { cluster[number].leaderIsGone(campaignWithin: 3) }
            #expect(try ticksUntilASurvivorLeads(&cluster) <= 3)
        }
    }

    @Test func aSplitVoteIsRepeatedSoon() throws {
        var splits = 0
        for seed: UInt64 in 0..<40 {
            var cluster = try ledCluster(seed: seed)
            cluster.isolated = [1]
            for number in 2...3 { cluster[number].leaderIsGone(campaignWithin: 3) }
            // Members that were started together tick at the same moments.
            for _ in 0..<3 where cluster[2].term == 1 {
                for number in 2...3 { cluster.tick(number) }
                try cluster.settle()
            }
            guard cluster[2].role == .candidate, cluster[3].role == .candidate else { continue }
            splits += 1
            #expect(try ticksUntilASurvivorLeads(&cluster) <= 4)
        }
        #expect(splits > 0)
    }

    @Test func theOnlyMemberThatCanWinAsksAgainWhenTheOtherHasLearnedOfTheEnd() throws {
        for seed: UInt64 in 0..<20 {
            var cluster = try ledCluster(seed: seed)
            cluster.isolated = [3]
            try cluster.propose(1, "a")
            try cluster.settle()
            cluster.isolated = [1]
            cluster[2].leaderIsGone(campaignWithin: 3)
            cluster.tick(2, times: 3)
            try cluster.settle()
            #expect(cluster[2].role == .preCandidate)
            cluster[3].leaderIsGone(campaignWithin: 3)
            #expect(try ticksUntilASurvivorLeads(&cluster) <= 4)
        }
    }

    /// Each message takes two ticks, so a campaign takes longer than the pause between quick ones.
    @Test func quickCampaignsDoNotInterruptASlowElectionForEver() throws {
        for seed: UInt64 in 0..<20 {
            var cluster = try ledCluster(seed: seed)
            cluster.isolated = [1]
            cluster[2].leaderIsGone(campaignWithin: 1)
            cluster[3].forgetLeader()
            for _ in 0..<10 where cluster[2].role != .leader {
                cluster.tick(2, times: 2)
                try cluster.exchange()
            }
            #expect(cluster[2].role == .leader)
        }
    }

    @Test func theQuickCampaignsEndWithANewLeader() throws {
        for seed: UInt64 in 0..<20 {
            var cluster = try ledCluster(seed: seed)
            cluster.isolated = [1]
            for number in 2...3 { cluster[number].leaderIsGone(campaignWithin: 3) }
            _ = try ticksUntilASurvivorLeads(&cluster)
            let follower = cluster[2].role == .leader ? 3 : 2
            cluster.tick(follower, times: 8)
            #expect(cluster[follower].role == .follower)
        }
    }

    @Test func aLeaderThatIsTakenForGoneGoesOnLeading() throws {
        var cluster = try TestCluster(voters: 3)
        try cluster.elect(1)
        try cluster.settle()
        let term = cluster[1].status.term
        cluster[2].leaderIsGone(campaignWithin: 3)
        #expect(cluster[2].status.leader == .none)
        for _ in 0..<20 {
            for number in [2, 3, 1] {
                cluster.tick(number)
                try cluster.settle()
            }
        }
        #expect(cluster[1].status.role == .leader && cluster[1].status.term == term)
        #expect(cluster[2].status.leader == 1)
    }
}
