import Testing

@testable import Replica

/// Three members with an election timeout of ten ticks. Member 1 leads.
@Suite struct HealthTests {
    private var cluster: TestReplicas
    private var requests: UInt64 = 0

    init() throws {
        cluster = try TestReplicas(3)
        try cluster.elect(1)
        try cluster.agreeOnVersion()
    }

    private var leaders: [UInt64] { [1, 2, 3].filter { cluster[$0].consensus.leadership.isLeader } }
    private var sickMembers: [UInt64] { [1, 2, 3].filter { cluster[$0].consensus.sickness != nil } }

    /// Lets time pass, with one write at each tick.
    private mutating func write(forTicks ticks: Int, through member: UInt64 = 2) throws {
        for _ in 0..<ticks {
            requests += 1
            try cluster.put(requests, on: member, "key")
            try cluster.tick()
        }
    }

    @Test mutating func aLeaderThatFallsBehindHandsOverAndIsSickUntilItHasCaughtUp() throws {
        cluster[1].stuckEntries = []
        try write(forTicks: 5)
        #expect(leaders == [2] && sickMembers == [])
        try write(forTicks: 30)
        #expect(sickMembers == [1])
        #expect(cluster[2].consensus.sickVoters.map(\.sickness) == [.lagging])
        try cluster[1].resumeApplying()
        try write(forTicks: 13)
        #expect(leaders == [2] && sickMembers == [] && cluster[2].consensus.sickVoters == [])
    }

    @Test mutating func aStuckLeaderIsReplacedAlsoWithoutWrites() throws {
        cluster[1].stuckEntries = []
        try cluster.tick(12)
        #expect(leaders == [2])
    }

    @Test mutating func nobodyIsSickIfAllAreStuck() throws {
        for member: UInt64 in 1...3 { cluster[member].stuckEntries = [] }
        try write(forTicks: 100)
        #expect(leaders == [1] && sickMembers == [] && cluster[1].consensus.sickVoters == [])
    }

    @Test mutating func aSecondHiccupSoonAfterAResignationDoesNotMoveTheLeadAgain() throws {
        for member: UInt64 in [1, 2] {
            cluster[member].stuckEntries = []
            try write(forTicks: 12, through: 3)
            try cluster[member].resumeApplying()
            try write(forTicks: 20, through: 3)
            #expect(leaders == [2])
        }
        cluster[2].stuckEntries = []
        try write(forTicks: 30, through: 3)
        #expect(leaders == [1])
    }

    @Test mutating func hiccupsInTurnMoveTheLeadEverMoreSeldom() throws {
        // For 300 election timeouts, each member is stuck for 7 ticks in 30.
        for turn: UInt64 in 0..<300 {
            cluster[turn % 3 + 1].stuckEntries = []
            try write(forTicks: 7)
            try cluster[turn % 3 + 1].resumeApplying()
            try write(forTicks: 3)
        }
        // After 0, 30, 90 and 210 election timeouts.
        #expect(cluster[1].consensus.leadership.term == Term(5))
    }

    @Test mutating func anOutageGivesAStuckLeaderNoExtraTime() throws {
        cluster.isolated = [3]
        cluster[1].stuckEntries = []
        try write(forTicks: 200)
        #expect(leaders == [1])
        cluster.isolated = []
        try write(forTicks: 10)
        #expect(leaders != [1])
    }

    @Test mutating func aVoterThatWasAwayBeginsItsTimeOfSicknessAnew() throws {
        cluster.isolated = [3]
        cluster[3].stuckEntries = []
        try write(forTicks: 200)
        cluster.isolated = []
        try write(forTicks: 5)
        #expect(try #require(cluster[1].consensus.sickVoters.first).ticks <= 5)
    }

    @Test mutating func aLeaderOfAnEarlierReleaseEndsAFollowersSickness() throws {
        cluster[3].stuckEntries = []
        try write(forTicks: 40)
        cluster[2].sendsNoHealthNotes = true
        cluster[1].consensus.transferLeadership(to: MemberID(2))
        try cluster[3].resumeApplying()
        try write(forTicks: 12)
        #expect(leaders == [2] && sickMembers == [])
    }

    @Test mutating func aLastObservationDoesNotMakeAFollowerSickWhenItsLeaderFallsSilent() throws {
        cluster[3].stuckEntries = []
        try write(forTicks: 12)
        cluster.isolated = [3]
        for _ in 0..<30 {
            try cluster.tick()
            #expect(sickMembers == [])
        }
    }

    @Test mutating func aMemberThatReturnsFromAPartitionServesAtOnce() throws {
        cluster.isolated = [3]
        try write(forTicks: 50)
        #expect(cluster[1].consensus.sickVoters.map(\.sickness) == [.unresponsive])
        cluster.isolated = []
        for _ in 0..<30 {
            try write(forTicks: 1)
            #expect(sickMembers == [])
        }
    }

    @Test(arguments: [(muffled: UInt64(1), keepsLead: false), (muffled: 3, keepsLead: true)])
    mutating func aLeaderIsReplacedIfAMajorityHearsItOnlyNowAndThen(muffled: UInt64, keepsLead: Bool) throws {
        // Each sixth tick's messages pass, which restarts the election timeout.
        for tick in 1...24 {
            cluster.isolated = tick.isMultiple(of: 6) ? [] : [muffled]
            try cluster.tick()
        }
        #expect((leaders == [1]) == keepsLead && leaders.count == 1)
    }

    @Test mutating func aStarvedLeaderResignsAndItsStarvedSuccessorStays() throws {
        for _ in 0..<40 {
            for member: UInt64 in 1...3 { cluster[member].consensus.tick(missed: 8) }
            try cluster.exchange()
        }
        #expect(leaders == [2] && cluster[2].consensus.leadership.term == Term(2) && sickMembers == [])
    }

    @Test mutating func aSuccessorThatWasHealthyResignsWhenItIsStarvedLater() throws {
        cluster[1].stuckEntries = []
        try write(forTicks: 5)
        try cluster[1].resumeApplying()
        try write(forTicks: 30)
        #expect(leaders == [2])
        for _ in 0..<6 {
            cluster[2].consensus.tick(missed: 8)
            try cluster.exchange()
        }
        #expect(leaders == [1])
    }

    @Test mutating func aMemberOfAnEarlierReleaseIsJudgedByItsLog() throws {
        cluster[2].sendsNoHealthNotes = true
        cluster[3].sendsNoHealthNotes = true
        try write(forTicks: 50)
        #expect(leaders == [1] && cluster[1].consensus.sickVoters == [])
        cluster[1].stuckEntries = []
        try write(forTicks: 5)
        #expect(leaders == [2])
    }

    @Test mutating func aHealthyVoterCannotBeRemovedBesideASickOne() throws {
        cluster[3].stuckEntries = []
        try write(forTicks: 40)
        try cluster.change(1_000, on: 1, .remove(MemberID(2)))
        #expect(cluster[1].apply.configuration.voters.count == 3)
        try cluster.change(1_001, on: 1, .remove(MemberID(3)))
        #expect(cluster[1].apply.configuration.voters == [MemberID(1), MemberID(2)])
    }
}
