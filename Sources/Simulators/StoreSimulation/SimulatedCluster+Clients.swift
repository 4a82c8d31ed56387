/// The clients' actions.
extension SimulatedCluster {
    func addClients() {
        for number in 0..<swarm.clients {
            // The first sees all that happens: the history by which all are judged.
            let watch =
                number == 0
                ? WatchRequest(key: KeySpace.all.key, rangeEnd: KeySpace.all.rangeEnd, startRevision: 1)
                : workload.watch(Workload.Situation(revision: 1, compactable: 0))
            clients.append(
                SimulatedClient(number: number, members: options.members, keys: swarm.keys, watch: watch, &random))
        }
    }

    /// Once nothing happens any more: whether all that clients saw fits together.
    func judgeHistory() {
        guard failure == nil, let life = lives.compactMap({ $0 }).first else { return }
        let everything = RangeQuery(key: KeySpace.all.key, rangeEnd: KeySpace.all.rangeEnd)
        do {
            let isJudged = try history.judge(life.apply.store.range(everything).get(), at: now)
            census.count(isJudged ? .historiesJudged : .historiesUndecided)
        } catch {
            fail(String(describing: error))
        }
    }

    /// Time to begin something, or to give up waiting.
    func clientTimer(_ address: ClientAddress) {
        let number = address.client
        guard clients[number].attempt == address.attempt else { return }
        if let pending = clients[number].pending {
            if clientsWait { return agenda.schedule(.clientTimer(address), at: now + swarm.patience) }
            census.count(.clientTimeouts)
            lives[clients[number].member]?.post(.withdrawn(address.requestID))
            clients[number].member = pickPlace()
            if pending.attemptsLeft > 0, trial == nil {
                census.count(.clientRetries)
                return ask(number, pending.request, flaw: pending.flaw, attemptsLeft: pending.attemptsLeft - 1)
            }
            clients[number].pending = nil
        }
        guard clientsBeginAnew else { return }
        if let trial, trial.isIdle, number != SicknessPeriod.keeper {
            return agenda.schedule(.clientTimer(address), at: now + SicknessPeriod.attemptTime)
        }
        if let request = trialRequest(of: number) {
            return ask(number, request, flaw: nil, attemptsLeft: 0, patience: trial?.patience)
        }
        let situation = Workload.Situation(revision: acknowledged, compactable: compactable)
        let planned = workload.next(for: &clients[number].memory, situation, &census)
        ask(number, planned.request, flaw: planned.flaw, attemptsLeft: 3)
    }

    private func ask(
        _ number: Int, _ request: ClientRequest, flaw: StoreError?, attemptsLeft: Int, patience: Int64? = nil
    ) {
        clients[number].attempt += 1
        let place = clients[number].member
        clients[number].pending = .init(
            request: request, flaw: flaw, attemptsLeft: attemptsLeft, sentAt: now, floor: acknowledged,
            shown: shown[place], compacted: history.circumstances.compacted)
        let address = ClientAddress(client: number, attempt: clients[number].attempt)
        agenda.schedule(.request(address, place: place), at: now + 50 + random.below(200))
        agenda.schedule(.clientTimer(address), at: now + (patience ?? swarm.patience + random.below(swarm.patience)))
    }

    /// The limit for compactions. They must not remove events that the first client's watch has not seen, because the
    /// history check uses that watch.
    var compactable: Int64 { clients[0].watch.next }

    func request(_ address: ClientAddress, at place: Int) {
        guard let pending = clients[address.client].pending, clients[address.client].attempt == address.attempt,
            let life = lives[place]
        else { return }
        if let error = pending.request.refusal {
            return reply(ClientReply(content: .invalid(error)), to: address)
        }
        clients[address.client].pending?.operation = history.sent(
            pending.request, by: address.client, at: pending.sentAt)
        pass(pending.request, from: address, to: life)
    }

    func pass(_ request: ClientRequest, from address: ClientAddress, to life: MemberLife) {
        switch request {
        case .read(let question, let isSerializable):
            let read = WaitingRead(question: question, asker: .client(address))
            if isSerializable { life.post(.serializableRead(read)) } else { life.post(.read(read)) }
        case .write(let command):
            let proposal = Proposal(
                origin: life.id, requestID: address.requestID, caller: life.drawCaller(rootPerMille: 400),
                command: .store(command))
            life.receiveOnLoop(.proposal(ProposedEntry(requestID: address.requestID, payload: proposal.encoded())))
        }
    }

    // MARK: Answers

    func reply(_ request: RequestID, _ outcome: CommandOutcome, revision: Int64, from life: MemberLife) {
        guard let address = ClientAddress(request) else { return }
        reply(ClientReply(content: .written(outcome), revision: revision, life: life.number), to: address)
    }

    func refuse(_ request: RequestID, _ reason: RefusalReason) {
        census.count(.proposalsRefused)
        let isUnknown = reason == .outcomeUnknown
        if !isUnknown { oracle.refused(request) }
        if let address = ClientAddress(request) {
            reply(ClientReply(content: isUnknown ? .lost : .dropped), to: address)
        }
    }

    func reply(_ reply: ClientReply, to address: ClientAddress) {
        agenda.schedule(.reply(reply, address), at: now + 50 + random.below(200))
    }

    func receive(_ reply: ClientReply, _ address: ClientAddress) throws {
        let number = address.client
        if number == Self.outsideClient { return outside?.receive(reply, to: address.attempt) ?? () }
        guard let pending = clients[number].pending, clients[number].attempt == address.attempt else { return }
        clients[number].pending = nil
        trace.add(UInt64(reply.revision), UInt64(number), UInt64(now))
        try check(reply, to: pending, of: number)
        try recordInTrial(reply, to: pending.request, of: number)
        if isCalm { clients[number].servedInCalm += 1 }
        // Pace the clients so that together they reach `operationsPerSecond`. A delayed client catches up on at most three
        // seconds.
        let interval = 1_000_000 * Int64(clients.count) / Int64(swarm.operationsPerSecond)
        let due = max(clients[number].dueAt + random.below(2 * interval), now - 3_000_000)
        clients[number].dueAt = due
        agenda.schedule(.clientTimer(address), at: max(due, now + random.below(2_000)))
    }

    private func check(_ reply: ClientReply, to pending: SimulatedClient.Pending, of client: Int) throws {
        let place = clients[client].member
        if let life = reply.life {
            // A client that asks the same member again must not see an earlier revision, however stale the member is.
            if life == pending.shown.life, reply.revision < pending.shown.revision {
                throw Violation(
                    "member \(ids[place]) answers from revision \(reply.revision) after it has shown revision "
                        + "\(pending.shown.revision)")
            }
            if shown[place].life < life || shown[place].life == life && shown[place].revision < reply.revision {
                shown[place] = (life, reply.revision)
            }
        }
        switch reply.content {
        case .invalid(let error):
            guard error == pending.flaw else { throw Violation("a request was refused: \(error), \(pending.request)") }
            return
        case .dropped:
            return history.dropped(pending, at: now)
        case .lost:
            return
        case .written(let outcome):
            try oracle.checkAnswer(
                ClientAddress(client: client, attempt: clients[client].attempt).requestID, outcome,
                revision: reply.revision, floor: pending.floor)
        case .read(let answer):
            try oracle.checkRead(answer, of: pending.request, revision: reply.revision, floor: pending.floor)
        }
        if let flaw = pending.flaw { throw Violation("a request was not refused, though \(flaw): \(pending.request)") }
        acknowledged = max(acknowledged, reply.revision)
        try history.answered(pending, reply, by: client, at: now, &clients[client].memory)
        if let lease = lease(renewedBy: reply, to: pending) {
            // It lives at least as long as promised, by the fastest clock among the members.
            let promised = pending.sentAt + lease.seconds * 1_000_000_000 / (1_000 + Int64(swarm.drift))
            oracle.protect(lease.id, until: promised)
            history.circumstances.promised(lease.id, until: oracle.earliestEnd(promised))
        }
    }

    private func lease(
        renewedBy reply: ClientReply, to pending: SimulatedClient.Pending
    ) -> (id: Int64, seconds: Int64)? {
        switch (pending.request, reply.content) {
        case (.write(.leaseGrant(let grant)), .written(.success(.leaseGrant(_, _, let seconds)))): (grant.id, seconds)
        case (.read(.renewLease(let id), _), .read(.renewed(.success(let seconds))))
        where history.circumstances.isOfThisLease(id, renewedSince: pending.sentAt):
            (id, seconds)
        default: nil
        }
    }
}
