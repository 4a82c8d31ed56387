/// The apply thread.
extension MemberLife {
    func applyTurn() throws {
        guard cluster.now >= applyStuckUntil else {
            if !isApplyAwake { isApplyAwake = wake(.apply) }
            return
        }
        var events: [ApplyEvent] = []
        swap(&events, &applyMail)
        var committed: [Entry] = []
        for event in events {
            if case .committed(let entries) = event {
                if committed.isEmpty { committed = entries } else { committed += entries }
                continue
            }
            try applyAll(&committed)
            try handle(event)
        }
        try applyAll(&committed)
        for read in readGate.release(applied: apply.applied) { try answer(read) }
        try catchUpWatches()
        apply.advanceLeaseClock(to: clock)
        if apply.store.isCompacting { apply.compactStep(budget: 50) }
        if applyMail.isEmpty, apply.watchesNeedCatchUp || apply.store.isCompacting { post(.leaseTurn) }
    }

    private func handle(_ event: ApplyEvent) throws {
        switch event {
        case .committed:
            break
        case .reads(let index, let reads):
            for read in readGate.admit(reads, confirmedAt: index, applied: apply.applied) { try answer(read) }
        case .serializableRead(let read):
            try answer(read)
        case .historyRead(let part):
            finishReading(part)
        case .watch(let operation):
            handle(operation)
        case .leadership(let leadership):
            leadingTerm = leadership.term
            guard leadership.isLeader != isLeader else { return }
            isLeader = leadership.isLeader
            heldRenewals.removeAll()
            apply.leadershipChanged(
                isLeader: isLeader, now: clock, electionTimeout: cluster.swarm.electionTimeout * 1_000)
        case .leadershipConfirmed(let index):
            apply.leadershipConfirmed(at: index)
            post(.responsive)
        case .sendSnapshot(let message):
            try sendSnapshot(message)
        case .install(let metadata, let state):
            try install(metadata, state)
        case .leaseTurn:
            proposeLeaseCommands()
            raiseAlarmIfDue()
            agreeOnVersion()
            try tendLogins()
            if let leavesAt, cluster.now >= leavesAt, cluster.canDoWithout(id) { throw MemberStop.removed }
            leaseTurns += 1
            if leaseTurns % 8 == 0 { tellQuietWatches() }
        }
    }

    // MARK: Commands

    /// Applied in pieces that end where all members compare their states.
    private func applyAll(_ committed: inout [Entry]) throws {
        var rest = committed[...]
        committed = []
        while let first = rest.first {
            let upToMark = Oracle.digestInterval - first.index.rawValue % Oracle.digestInterval + 1
            let piece = Array(rest.prefix(Int(upToMark)))
            rest = rest.dropFirst(piece.count)
            try apply(piece)
        }
    }

    private func apply(_ entries: [Entry]) throws {
        try cluster.oracle.checkDurable(entries, by: id, in: cluster.disks[place].log)
        try cluster.observe(entries, by: self)
        let former = apply.applied
        let batch = try apply.apply(entries)
        if cluster.options.logins {
            for answer in batch.answers { try cluster.oracle.access.check(answer, of: id) }
            try checkEnded(batch.endedWatches, by: cluster.oracle.access.states(after: former, through: apply.applied))
        }
        try cluster.oracle.checkState(apply, of: id, &cluster.census)
        cluster.census[.repetitionsLeftOut] += batch.repeated
        if batch.clusterVersion != nil { cluster.census.count(.versionsRaised) }
        try startFlushIfDue()
        for answer in batch.answers {
            if let renewal = heldRenewals.removeValue(forKey: answer.requestID) {
                send(renewal.reply, to: renewal.asker)
            }
            switch answer.outcome {
            case .command(let outcome):
                cluster.reply(answer.requestID, outcome, revision: answer.revision, from: self)
            case .membership(.success): cluster.answerOperator(answer.requestID, refusal: nil)
            case .membership(.failure(let error)): cluster.answerOperator(answer.requestID, refusal: error)
            case .refused:
                guard let address = ClientAddress(answer.requestID) else { break }
                cluster.census.count(.proposalsForbidden)
                cluster.reply(ClientReply(content: .dropped), to: address)
            case .auth, .loggedIn: break
            }
        }
        deliver(batch.deliveries)
        batch.sendReceipts(upTo: apply.applied) { post($0) }
        noteCatchUp()
        if batch.removed.contains(id) { leave() }
    }

    private func noteCatchUp() {
        guard !hasCaughtUp, !hasInstalled, number > 0, apply.applied >= cluster.oracle.lastApplied,
            apply.applied > startApplied
        else { return }
        hasCaughtUp = true
        cluster.census.count(.catchUpsFromLog)
    }

    // MARK: The state on disk

    private var image: StateImage {
        StateImage(
            history: apply.store.history.content, applied: apply.applied, term: apply.appliedTerm,
            configuration: apply.configuration)
    }

    private func startFlushIfDue() throws {
        guard flushing == nil, apply.applied.rawValue - lastFlushed.rawValue >= cluster.swarm.flushEntries else {
            return
        }
        flushing = image
        // The flush thread may be done before this turn is.
        guard cluster.swarm.flushTime > 0 else { return try flushed() }
        let time = cluster.random.below(cluster.swarm.flushTime)
        cluster.agenda.schedule(.flushed(place: place, life: number), at: cluster.now + time)
    }

    func flushed() throws {
        guard let image = flushing.take() else { return }
        guard cluster.now >= cluster.disks[place].fullUntil else { throw MemberStop.diskFull }
        // An installed snapshot may have come in between.
        if image.applied > cluster.disks[place].state.applied { cluster.disks[place].state = image }
        lastFlushed = image.applied
        post(.flushed(image.applied, image.configuration))
    }

    // MARK: Reads

    private func answer(_ read: WaitingRead) throws {
        // The read was confirmed while this member led, but it leads no longer, so ask the present leader.
        if read.question.needsLeader, !apply.store.leases.isPrimary {
            switch read.asker {
            case .client: post(.read(read))
            case .member(let member, let token):
                cluster.send(Parcel(from: place, to: member, .answer(token: token, nil)))
            }
            return
        }
        try checkVerdict(on: read.question)
        apply.advanceLeaseClock(to: clock)
        let reply = ClientReply(content: .read(try answer(to: read.question)), revision: apply.store.revision)
        if case .read(.renewed(.success)) = reply.content, case .renewLease(let lease) = read.question,
            let clearing = apply.checkpointToClear(of: lease)
        {
            cluster.census.count(.leaseCheckpointsCleared)
            heldRenewals[propose(clearing)] = (read.asker, reply)
        } else {
            send(reply, to: read.asker)
        }
    }

    private func send(_ reply: ClientReply, to asker: WaitingRead.Asker) {
        switch asker {
        case .client(let address):
            var reply = reply
            reply.life = number
            cluster.reply(reply, to: address)
        case .member(let member, let token):
            cluster.send(Parcel(from: place, to: member, .answer(token: token, reply)))
        }
    }

    private func answer(to question: ReadQuestion) throws -> ReadAnswer {
        switch question {
        case .range(let query): .range(try apply.store.range(query))
        case .transaction(let transaction): .transaction(try apply.store.readTransaction(transaction))
        case .hashKV(let revision): .hashKV(try apply.store.hashKV(revision: revision))
        case .leases: .leases(apply.store.leases.ids)
        case .alarms: .alarms(apply.store.alarms)
        case .renewLease(let lease): .renewed(apply.renewLease(lease, now: clock))
        case .timeToLive(let lease, let withKeys):
            .timeToLive(apply.store.leases.timeToLive(lease, now: clock, keys: withKeys))
        }
    }

    // MARK: Leases

    private func proposeLeaseCommands() {
        let due = apply.dueLeaseCommands(now: clock)
        if due.checkpoint != nil { cluster.census.count(.leaseCheckpoints) }
        cluster.census[.leaseExpiries] += due.revocations.count
        for command in [due.checkpoint].compactMap(\.self) + due.revocations { _ = propose(command) }
    }

    /// Proposes a command that this member has decided on as the leader.
    private func propose(_ command: StoreCommand) -> RequestID {
        internalRequests += 1
        let request = ClientAddress.internalRequest(place: place, life: number, count: internalRequests)
        let proposal = Proposal(origin: id, requestID: request, caller: cluster.trustedCaller, command: .store(command))
        post(
            .proposal(ProposedEntry(requestID: request, payload: proposal.encoded(), leadingTerm: leadingTerm)))
        return request
    }

    // MARK: Space

    private func raiseAlarmIfDue() {
        let (size, quota) = (apply.store.history.content.byteCount, cluster.swarm.quota)
        guard quota > 0, !cluster.isCalm, cluster.now - (alarmRaisedAt ?? .min / 2) > 3_000_000,
            let command = apply.alarm(forSize: size, quota: quota)
        else { return }
        alarmRaisedAt = cluster.now
        internalRequests += 1
        cluster.census.count(.spaceAlarmsRaised)
        cluster.history.circumstances.sent(command)
        let request = ClientAddress.internalRequest(place: place, life: number, count: internalRequests)
        let proposal = Proposal(origin: id, requestID: request, caller: cluster.trustedCaller, command: .store(command))
        post(.proposal(ProposedEntry(requestID: request, payload: proposal.encoded())))
    }

    // MARK: Snapshots

    private func sendSnapshot(_ request: Message) throws {
        var message = request
        var state = image
        state.history = try apply.store.history.readAll()
        message.snapshot = SnapshotMetadata(index: state.applied, term: state.term, configuration: state.configuration)
        cluster.sendSnapshot(message, state, from: self)
    }

    private func install(_ metadata: SnapshotMetadata, _ staged: StateImage?) throws {
        guard var state = staged, state.applied == metadata.index else {
            throw Violation("member \(id) has no state for the snapshot at \(metadata.index)")
        }
        state.isInstalled = true
        let surface = cluster.disks[place].surface
        let ended = try apply.replaceState(
            SimulatedHistory(state.history, on: surface), applied: metadata.index, term: metadata.term,
            configuration: metadata.configuration)
        try checkEnded(ended, by: [(metadata.index, cluster.oracle.access.model(at: metadata.index))])
        post(.clusterVersion(apply.clusterVersion))
        post(.stateReplaced(ownSession: apply.session(of: id)))
        cluster.disks[place].install(state)
        flushing = nil
        lastFlushed = metadata.index
        hasInstalled = true
        cluster.census.count(.snapshotsInstalled)
        cluster.trace.add(metadata.index.rawValue, metadata.term.rawValue, id.rawValue)
        apply.leadershipChanged(isLeader: isLeader, now: clock, electionTimeout: cluster.swarm.electionTimeout * 1_000)
        try resumeLog()
    }
}
