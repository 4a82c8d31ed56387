/// Campaigns before the election timeout, when the leader is known to be gone.

extension RaftNode {
    /// The schedule of the quick campaigns. Its times are values of `now`.
    struct QuickElection: Sendable {
        /// The number of ticks among which a campaign's start is drawn, so that members rarely campaign together.
        let spread: Int
        /// From then on only the election timeout counts. With slow disks or a slow network, each quick campaign would
        /// interrupt the one before.
        let end: Int
        var nextCampaign: Int
    }

    /// The transport reports that the leader's process has ended: this member forgets the leader, and campaigns within
    /// `ticks` unless it hears from one before. For one election timeout, it repeats a campaign that elects nobody at about that pace.
    ///
    /// A wrong report does no harm: members that hear from a leader refuse the pre-vote, and the leader's next heartbeat ends
    /// the campaigns. No effect where `forgetLeader()` has none.
    public mutating func leaderIsGone(campaignWithin ticks: Int) {
        forgetLeader()
        guard role == .follower, leader == .none else { return }
        let timeout = configuration.electionTimeoutTicks
        let spread = min(max(1, ticks), timeout)
        // A repeated report does not put the campaign off.
        let start = min(quickElection?.nextCampaign ?? .max, now + 1 + random.next(below: spread))
        quickElection = QuickElection(spread: spread, end: now + timeout, nextCampaign: start)
    }

    var isQuickCampaignDue: Bool { quickElection.map { now >= $0.nextCampaign } ?? false }

    /// Gives an election that has just begun, this member's or another's, at least one whole tick before the next quick campaign.
    mutating func putOffQuickCampaign() {
        guard var schedule = quickElection else { return }
        schedule.nextCampaign = now + 2 + random.next(below: schedule.spread)
        quickElection = schedule.nextCampaign < schedule.end ? schedule : nil
    }
}
