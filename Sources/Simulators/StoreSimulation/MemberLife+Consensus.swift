/// The consensus thread.
extension MemberLife: EffectPerformer {
    func tick() {
        // Ticks missed during a stall are not made up, as in production.
        guard cluster.now >= stalledUntil else { return }
        witness.ticks += 1
        let intervals = (clock - (lastTick ?? clock)) / (cluster.swarm.tick * 1_000)
        lastTick = clock
        consensus.tick(missed: max(0, Int(intervals) - 1))
        performEffects()
        perhapsRestLog()
    }

    func consensusTurn() {
        var events: [ConsensusEvent] = []
        swap(&events, &consensusMail)
        for event in events { handle(event) }
        performEffects()
        events.removeAll(keepingCapacity: true)
        if consensusMail.isEmpty { swap(&events, &consensusMail) }
    }

    private func handle(_ event: ConsensusEvent) {
        switch event {
        case .messages(let messages):
            receive(messages)
        case .proposal(let proposal):
            consensus.propose([proposal])
        case .withdrawn(let request):
            consensus.withdraw([request])
        case .read(let read):
            nextToken += 1
            waitingReads[nextToken] = read
            consensus.read(ReadToken(nextToken), onLeader: read.question.needsLeader)
        case .receipt(let receipt):
            if order.deliver(receipt, to: &consensus) > 0 { checkRefusal(ofMessagesFrom: [id]) }
            if case .snapshotInstalled(let index) = receipt { checkMembers(ofSnapshotAt: index) }
            if case .clusterVersion(let version) = receipt, version >= .sessions {
                repeatsProposalsSince = min(repeatsProposalsSince, cluster.now)
            }
        case .snapshotReceived(let message, let state):
            // Perform the earlier effects first, so that the next effects show whether Raft has accepted this snapshot.
            performEffects()
            receive([message])
            performEffects(snapshot: state)
        case .snapshotReported(let member, let succeeded):
            consensus.reportSnapshot(to: member, succeeded: succeeded)
        case .unreachable(let member):
            consensus.reportUnreachable(member)
        case .transferLeadership(let member):
            consensus.transferLeadership(to: member)
        case .membershipProposal(let proposal):
            consensus.proposeMembershipChange(proposal)
        }
    }

    private func receive(_ messages: [Message]) {
        witness.record(messages)
        if consensus.receive(messages) > 0 { checkRefusal(ofMessagesFrom: messages.map(\.from)) }
    }

    private func checkRefusal(ofMessagesFrom senders: [MemberID]) {
        // Members that keep the rules never send each other what the rules refuse, unless one of them is no member any
        // more, or not yet.
        let configuration = consensus.status.configuration
        let members = configuration.voters + configuration.learners + configuration.votersOutgoing
        if senders.allSatisfy(members.contains) {
            cluster.fail("member \(id) refused a message of a member")
        }
    }

    /// Checked at once, because a restart or the next snapshot would fix wrong members before the run ends.
    private func checkMembers(ofSnapshotAt index: LogIndex) {
        let status = consensus.status
        // A newer snapshot may be waiting already.
        guard status.applied == index else { return }
        cluster.checkMembers(status.configuration, of: id, at: index)
    }

    private func performEffects(snapshot: StateImage? = nil) {
        order.perform(consensus.takeEffects(), snapshot: snapshot, by: self)
        // Retry the parked reads only now. Effects must be performed in order, so the reads cannot start while the effects
        // that announced the leader are running.
        let retried = retriedReads
        retriedReads = []
        for token in retried { consensus.read(token, onLeader: true) }
        if !retried.isEmpty { order.perform(consensus.takeEffects(), by: self) }
    }

    // MARK: Effects

    func publishStatus(_ effects: ConsensusEffects) {
        if let leadership = effects.leadership { announce(leadership, effects.entriesToAppend) }
        if let commit = effects.hardState?.commit, commit > knownCommit {
            knownCommit = commit
            let leadership = consensus.leadership
            // A candidate may hear of commits with the votes that elect it.
            if leadership.isLeader, effects.leadership == nil {
                cluster.oracle.checkCommit(of: id, leadership.term, to: commit)
            }
        }
        if effects.resignation != nil { cluster.census.count(.resignations) }
        cluster.census[.proposalsMadeAgain] += effects.proposedAgain
    }

    func send(_ messages: [Message], beforeSync: Bool) { cluster.send(messages, from: place) }

    func sendSnapshot(with message: Message) { post(.sendSnapshot(message)) }

    func enqueueCommitted(_ entries: [Entry]) { post(.committed(entries)) }

    func enqueueAppend(_ append: LogAppend<StateImage>) {
        cluster.oracle.checkAppended(append.entries, by: id)
        checkVerdicts(in: append.entries)
        if append.truncateUpTo != nil { cluster.census.count(.logCuts) }
        post(append)
    }

    func enqueueReads(_ reads: ConfirmedReads) {
        post(.reads(after: reads.index, reads.tokens.compactMap { waitingReads.removeValue(forKey: $0.rawValue) }))
    }

    func enqueueConfirmedLeadership(at index: LogIndex) { post(.leadershipConfirmed(at: index)) }

    func refuse(_ proposals: [(requestID: RequestID, reason: RefusalReason)]) {
        for (request, reason) in proposals {
            if reason == .outcomeUnknown {
                cluster.loseAnswer(request)
            } else if SimulatedOperator.isOwn(request) {
                cluster.answerOperator(request, refusal: nil)
            } else {
                cluster.refuse(request, reason)
            }
        }
    }

    private func announce(_ leadership: LeaderView, _ appended: [Entry]) {
        cluster.trace.add(leadership.term.rawValue, leadership.leader.rawValue, id.rawValue)
        if leadership.isLeader {
            // A new leader appends entries of its own term at once. Leave them out, because the oracle checks the log that
            // the voters saw.
            let own = appended.first { $0.term == leadership.term }
            cluster.noteLeader(
                id, leadership.term, lastIndex: own?.index.previous ?? consensus.status.lastIndex)
        }
        post(.leadership(leadership))
        guard leadership.leader != .none else { return }
        retriedReads += parked
        parked = []
        // The former leader may never answer.
        for (_, read) in askedOfLeader.sorted(by: { $0.key < $1.key }) { post(.read(read)) }
        askedOfLeader = [:]
    }

    // MARK: Reads that only the leader answers

    func redirect(_ token: ReadToken, to leader: MemberID) {
        guard let read = waitingReads[token.rawValue] else { return }
        switch read.asker {
        case .member(let member, let theirToken):
            waitingReads[token.rawValue] = nil
            cluster.send(Parcel(from: place, to: member, .answer(token: theirToken, nil)))
        case .client where leader == .none || leader == id:
            parked.append(token)
        case .client:
            waitingReads[token.rawValue] = nil
            guard let target = cluster.place(of: leader) else { return }
            askedOfLeader[token.rawValue] = read
            cluster.census.count(.leaderReadsForwarded)
            cluster.send(Parcel(from: place, to: target, .question(read.question, token: token.rawValue)))
        }
    }

    /// An answer of the leader. Without one, the question waits for the next leader.
    func leaderAnswered(_ token: UInt64, _ reply: ClientReply?) {
        guard let reply, let read = askedOfLeader.removeValue(forKey: token), case .client(let address) = read.asker
        else { return }
        cluster.reply(reply, to: address)
    }
}
