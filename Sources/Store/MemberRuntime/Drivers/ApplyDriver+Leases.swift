import Replica

/// Times the leases while this member leads.
extension ApplyDriver {
    /// A shorter stop of the leases' clock is not logged.
    private static let notableStopNanoseconds: Int64 = 500_000_000

    /// Reads the monotonic clock for all work on leases, and brings their clock up to date.
    func now() -> Int64 {
        let now = monotonicNanoseconds()
        let stop = machine.advanceLeaseClock(to: now)
        if stop >= Self.notableStopNanoseconds, machine.store.leases.count > 0 {
            logger.warning(
                "no lease could be renewed for a while; all run longer by as much",
                metadata: ["milliseconds": "\(stop / 1_000_000)", "leases": "\(machine.store.leases.count)"])
        }
        return now
    }

    func leaderChanged(_ leadership: LeaderView) {
        term = leadership.term
        guard leadership.isLeader != isLeader else { return }
        isLeader = leadership.isLeader
        machine.leadershipChanged(isLeader: isLeader, now: now(), electionTimeout: electionTimeoutNanoseconds)
        if isLeader { return }
        // The proposals that these renewals wait for may be lost, so the next leader must answer them.
        for renewal in heldRenewals.values { handBack(renewal.item, from: renewal.origin) }
        heldRenewals.removeAll()
        // These would wait for this member's disk, which may be the reason why it has lost the lead.
        for batch in readGate.withdraw(where: { $0.items.allSatisfy(\.operation.needsLeader) }) {
            for item in batch.items { handBack(item, from: batch.origin) }
        }
    }

    /// Proposes the revocation of expired leases and the checkpoints that are due.
    /// - Returns: whether there is more to do at once.
    func proposeLeaseCommands(now: Int64) -> Bool {
        let due = machine.dueLeaseCommands(now: now)
        if let checkpoint = due.checkpoint { proposeAsLeader([.store(checkpoint)]) }
        if !due.revocations.isEmpty {
            metrics.leasesExpired.add(UInt64(due.revocations.count), ordering: .relaxed)
            proposeAsLeader(due.revocations.map { .store($0) })
        }
        return due.hasMore
    }

    /// Proposes commands that may enter the log only while this member leads the current term.
    /// - Returns: the request id of the last command.
    @discardableResult
    func proposeAsLeader(_ commands: [ReplicatedCommand]) -> RequestID { propose(commands, leadingTerm: term) }

    /// Proposes commands of the member itself, for which no event loop waits.
    /// - Parameter leadingTerm: see `ProposedEntry.leadingTerm`.
    @discardableResult
    func propose(_ commands: [ReplicatedCommand], leadingTerm: Term? = nil) -> RequestID {
        let entries = commands.map { command in
            nextInternalCount += 1
            let call = CallID(loop: CallID.internalLoop, count: nextInternalCount)
            let proposal = Proposal(origin: id, requestID: call.requestID, caller: .member, command: command)
            return ProposedEntry(requestID: call.requestID, payload: proposal.encoded(), leadingTerm: leadingTerm)
        }
        consensus.enqueue(.proposals(entries))
        return CallID(loop: CallID.internalLoop, count: nextInternalCount).requestID
    }

    // MARK: Renewals

    /// A renewal whose client is answered when the lease's checkpoint is cleared.
    struct HeldRenewal {
        var item: ReadItem
        var origin: ReadBatch.Origin
        var ttl: Int64
    }

    /// - Returns: nil if the answer has to wait.
    func renew(_ lease: Int64, for item: ReadItem, from origin: ReadBatch.Origin, now: Int64) -> LoopAnswer.Body? {
        guard case .success(let ttl) = machine.renewLease(lease, now: now) else { return .keepAlive(nil) }
        metrics.leasesRenewed.add(1, ordering: .relaxed)
        guard let clearing = machine.checkpointToClear(of: lease) else { return .keepAlive(ttl) }
        heldRenewals[proposeAsLeader([.store(clearing)])] = HeldRenewal(item: item, origin: origin, ttl: ttl)
        return nil
    }

    /// Answers the renewal that waited for this internal command, if any.
    func internalCommandApplied(_ request: RequestID) {
        guard let renewal = heldRenewals.removeValue(forKey: request) else { return }
        answer(renewal.item, .keepAlive(renewal.ttl), to: renewal.origin)
    }
}
