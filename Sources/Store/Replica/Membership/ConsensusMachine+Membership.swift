/// Takes changes of the members to the leader, which judges one at a time by its ``MembershipRules``.
///
/// Only answers that arrive during the judging count as signs of life, so a member that died a moment ago is not
/// counted. Both verdicts go through the log: docs/contributing/decisions/membership.md.
extension ConsensusMachine {
    /// Further requests are dropped, and their origins repeat them.
    private static let mostWaitingChanges = 64
    /// Limits the wait where the election timeout is long, because the client waits too.
    private static let longestHearingTicks = 20

    /// Proposes a change of the members, on any member. The answer comes when the leader's verdict is applied.
    public mutating func proposeMembershipChange(_ proposal: MembershipProposal) {
        let change = proposal.confChange(origin: configuration.raft.id)
        var entry = ProposedEntry(requestID: proposal.requestID, payload: change.encoded())
        entry.kind = .confChangeV2
        heldProposals.append(entry)
        submitHeldProposals()
    }

    /// The ticks since each follower last answered a heartbeat, at most since it was added or this leadership began.
    /// It is empty unless this member leads.
    public var silentTicks: [MemberID: Int] { contacts.silentTicks(atTick: ticks) }

    var followers: [MemberID] { node.status.progress.map(\.id).filter { $0 != configuration.raft.id } }

    /// Gives this member's own change to the leader, which may be this member.
    mutating func requestChange(_ change: ConfChangeV2) throws(RaftError) {
        guard let request = MembershipRequest(change) else { return }
        if node.currentRole == .leader { queue(request) } else { try node.proposeConfChange(request.forwarded) }
    }

    /// Keeps forwarded changes away from a leader's log. A member sends each change in a message of its own.
    /// - Returns: whether the message is dealt with.
    mutating func queueMembershipRequests(in message: Message) -> Bool {
        guard node.currentRole == .leader, message.entries.contains(where: { $0.kind != .normal }) else { return false }
        for request in message.entries.compactMap({ MembershipRequest($0) }) { queue(request) }
        return true
    }

    private mutating func queue(_ request: MembershipRequest) {
        guard waitingChanges.count < Self.mostWaitingChanges, !waitingChanges.contains(where: request.isCopy) else {
            return
        }
        waitingChanges.append(request)
    }

    /// Appends the verdict on the oldest request, unless an earlier change is unfinished or answers are still awaited.
    mutating func judgeNextChange() {
        guard node.acceptsConfChange, let request = waitingChanges.first else { return }
        let status = node.status
        let hearing = request.hearing ?? (tick: ticks, commit: status.commit)
        waitingChanges[0].hearing = hearing
        // A member whose disk hangs answers heartbeats, but cannot be part of a quorum.
        let lagging = sickVoters.filter { health.voters?[$0.id]?.symptom == .lagging }.map(\.id)
        let active = [status.id] + contacts.members(heardAfter: hearing.tick).filter { !lagging.contains($0) }
        let inSync = status.progress.filter { $0.match >= hearing.commit }.map(\.id)
        let refusal = configuration.membershipRules.refusal(
            of: request.changes, to: status.configuration, active: active, inSync: inSync)
        let patienceTicks = min(configuration.raft.electionTimeoutTicks, Self.longestHearingTicks)
        if refusal?.isTransient == true, ticks - hearing.tick <= patienceTicks { return }
        waitingChanges.removeFirst()
        // If too much is uncommitted, Raft drops the verdict and the origin repeats its request.
        try? node.proposeConfChange(request.judged(refusal: refusal))
    }
}
