/// An encoded ``Proposal`` on its way into the log.
public struct ProposedEntry: Sendable {
    public var requestID: RequestID
    public var payload: [UInt8]
    /// The term in which this member made the proposal as leader, if it did. Such a proposal is never held or
    /// forwarded, and enters the log only in that term: a later leader may, for example, have renewed the lease that it
    /// revokes.
    public var leadingTerm: Term?
    /// A change of the members is a kind of entry of its own.
    var kind = Entry.Kind.normal
    /// Its number in the ``ProposalSession``; 0 without one.
    var sequence: UInt64 = 0
    /// The tick at which the proposal was last forwarded.
    var sentAtTick = 0
    public init(requestID: RequestID, payload: [UInt8], leadingTerm: Term? = nil) {
        self.requestID = requestID
        self.payload = payload
        self.leadingTerm = leadingTerm
    }
}

/// Takes the member's own proposals into the log. They are held while there is no leader, then forwarded or appended,
/// and repeated if a leader may have lost them. ``SessionTable`` ensures that each is applied only once.
///
/// A client that waits for each answer sees its requests carried out in order. Concurrent requests are handed on in
/// order too, but as in etcd their order is not promised.
extension ConsensusMachine {
    // MARK: New proposals

    public mutating func propose(_ proposals: consuming [ProposedEntry]) {
        guard proposals.contains(where: { $0.leadingTerm != nil }) else {
            // Move the array instead of copying it, so that the proposals can be stamped in place.
            if heldProposals.isEmpty { heldProposals = consume proposals } else { heldProposals += consume proposals }
            return submitHeldProposals()
        }
        heldProposals.append(
            contentsOf: proposals.filter { $0.leadingTerm == nil || known.isLeader && $0.leadingTerm == known.term })
        submitHeldProposals()
        heldProposals.removeAll { $0.leadingTerm != nil }
    }

    /// Forgets proposals whose clients have given up. A proposal that has entered the log may still be applied, but not
    /// after a later proposal of this member.
    public mutating func withdraw(_ requests: Set<RequestID>) {
        heldProposals.removeAll { requests.contains($0.requestID) }
        session.withdraw(requests)
    }

    mutating func submitHeldProposals() {
        guard !heldProposals.isEmpty, known.leader != .none else { return }
        var submitted = 0
        defer { heldProposals.removeFirst(submitted) }
        do {
            while submitted < heldProposals.count {
                let end = submitted + countOfSlice(heldProposals[submitted...])
                try submit(submitted..<end)
                submitted = end
            }
        } catch .proposalDropped(.tooMuchUncommitted) {
            effects.refusedProposals.append(
                contentsOf: heldProposals[submitted...].map { ($0.requestID, .tooManyRequests) })
            submitted = heldProposals.count
        } catch {
            // There is no leader, or the lead is being handed over. The proposals wait until their clients give up.
        }
    }

    private mutating func submit(_ range: Range<Int>) throws(RaftError) {
        // Forwarded proposals stay in memory, so they have the same limit as a leader's uncommitted entries.
        let limit = configuration.raft.maxUncommittedBytes
        if limit > 0, session.bytesUnderWay > 0, node.currentRole != .leader {
            let bytes = heldProposals[range].reduce(session.bytesUnderWay) { $0 + $1.payload.count }
            if bytes > limit { throw .proposalDropped(.tooMuchUncommitted) }
        }
        if usesSession { session.seal(&heldProposals, range) }
        do {
            try handOver(heldProposals[range])
        } catch {
            session.unseal(&heldProposals, range)
            throw error
        }
        // A leader's own change of the members is not in its log yet: it waits to be judged.
        if node.currentRole != .leader || heldProposals[range.lowerBound].kind != .normal {
            session.passedOn(heldProposals[range], atTick: ticks)
        }
    }

    /// Returns how many of the proposals fit into one message to the leader.
    private func countOfSlice(_ proposals: ArraySlice<ProposedEntry>) -> Int {
        var count = 0
        var bytes = 0
        for index in proposals.indices {
            bytes += proposals[index].payload.count
            let standsAlone = proposals[index].kind != .normal
            if count > 0, standsAlone || bytes > configuration.raft.maxBytesPerMessage { break }
            count += 1
            if standsAlone { break }
        }
        return count
    }

    /// Gives Raft all of the proposals or none. A leader appends them, and a follower forwards them.
    private mutating func handOver(_ proposals: ArraySlice<ProposedEntry>) throws(RaftError) {
        guard let first = proposals.first, first.kind != .normal else {
            return try node.propose(proposals.map(\.payload))
        }
        try requestChange(ConfChangeV2(decoding: first.payload))
    }

    // MARK: Repeated proposals

    /// Sets the cluster's version. Proposals from before ``ProtocolVersion/sessions`` are never repeated, because they
    /// could be applied twice.
    public mutating func clusterSpeaks(_ version: ProtocolVersion) { usesSession = version >= .sessions }

    /// Reports a new connection to a member. If that member leads, the proposals under way are repeated.
    public mutating func reportReachable(_ member: MemberID) {
        node.reportReachable(member)
        if member == known.leader { proposeAgain() }
    }

    /// Refuses the proposals that an installed snapshot has settled, because no entry will bring their answers.
    public mutating func stateReplaced(ownSession record: SessionRecord?) {
        for request in session.remove(settledIn: record) {
            effects.refusedProposals.append((request, .outcomeUnknown))
        }
    }

    /// Refuses proposals that were skipped because the log knows a later run of this member.
    public mutating func proposalsOutdated(_ proposals: [OutdatedProposal]) {
        for proposal in proposals {
            effects.refusedProposals.append((proposal.requestID, .sessionOutdated))
            // If the proposal is from the present run, that run's number was too low and must be raised.
            guard proposal.session == session.number else { continue }
            for request in session.renew(after: proposal.laterSession) {
                effects.refusedProposals.append((request, .sessionOutdated))
            }
        }
    }

    /// Keeps this member's proposals when it loses the lead, because their entries may be overwritten.
    mutating func takeBack(_ entries: [Entry]) {
        session.takeBack(entries, of: configuration.raft.id, atTick: ticks)
    }

    /// Repeats proposals after two election timeouts. A leader drops them when it is overloaded or hands over the lead.
    mutating func proposeAgainWhatIsLate() {
        guard let first = session.underWay.first, known.leader != .none else { return }
        let late = ticks - 2 * configuration.raft.electionTimeoutTicks
        if first.sentAtTick <= late { proposeAgain(lastSentBy: late) }
    }

    /// Repeats the proposals that are neither committed nor in this member's log while it leads.
    /// - Parameter tick: proposals that were forwarded after this tick are left alone.
    mutating func proposeAgain(lastSentBy tick: Int = .max) {
        if session.underWay.isEmpty { return }
        let leads = node.currentRole == .leader
        if leads { session.remove(standingIn: node.entries(after: lastCommitted), of: configuration.raft.id) }
        let due = session.underWay.prefix { $0.sentAtTick <= tick }
        var count = 0
        while count < due.count {
            let rest = due.dropFirst(count)
            let slice = rest.prefix(countOfSlice(rest))
            // If Raft refuses them now, a later tick repeats them.
            guard (try? handOver(slice)) != nil else { break }
            count += slice.count
        }
        effects.proposedAgain += count
        session.passedOnAgain(count, atTick: ticks)
        if leads { session.remove(standingIn: node.entries(after: lastCommitted), of: configuration.raft.id) }
    }
}
