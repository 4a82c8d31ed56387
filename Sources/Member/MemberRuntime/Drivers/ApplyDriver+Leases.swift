import Replica

/// Times the leases while this member leads.
extension ApplyDriver {
    /// Reads the monotonic clock for all work on leases. If the stage stood still, it first extends the leases by the
    /// lost time.
    func now() -> Int64 {
        let now = monotonicNanoseconds()
        let lost = machine.lookedAtClock(now: now)
        if lost > 0 {
            logger.warning(
                "no lease could be renewed for a while; all run longer by as much",
                metadata: ["milliseconds": "\(lost / 1_000_000)", "leases": "\(machine.store.leases.count)"])
        }
        return now
    }

    func leaderChanged(_ leadership: LeaderView) {
        term = leadership.term
        guard leadership.isLeader != isLeader else { return }
        isLeader = leadership.isLeader
        machine.leadershipChanged(
            isLeader: isLeader, now: now(), leaseExtension: electionTimeoutNanoseconds)
        if isLeader { return }
        // The proposals that these renewals wait for may be lost, so the next leader must answer them.
        for renewal in heldRenewals.values { handBack(renewal.item, from: renewal.origin) }
        heldRenewals.removeAll()
    }

    /// Proposes the revocation of expired leases and the checkpoints that are due.
    /// - Returns: whether there is more to do at once.
    func tendLeases(now: Int64) -> Bool {
        if let checkpoint = machine.leaseCheckpoint(now: now, limit: 1_000) { proposeAsLeader([.store(checkpoint)]) }
        let expired = machine.expiredLeases(now: now, limit: ApplyDriver.revokesPerTurn)
        if !expired.isEmpty {
            metrics.leasesExpired.add(UInt64(expired.count), ordering: .relaxed)
            proposeAsLeader(expired.map { .store(.leaseRevoke(LeaseRevokeCommand(id: $0))) })
        }
        return expired.count == ApplyDriver.revokesPerTurn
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
