/// The commands that a leader proposes for its leases.
public struct LeaseCommands: Sendable {
    /// Saves the remaining time of long leases for the next leader.
    public var checkpoint: StoreCommand?
    /// Revoke the leases that have expired.
    public var revocations: [StoreCommand]
    /// True if more leases may have expired, so that the driver should ask again soon.
    public var hasMore: Bool
}

/// Times the leases while this member leads. Times are nanoseconds of the monotonic clock.
extension ApplyMachine {
    /// Allows ten thousand revocations a second, in short steps.
    private static var revocationsPerTurn: Int { 500 }
    private static var checkpointsPerTurn: Int { 1_000 }

    /// Starts or stops the leases' clock, which runs only on the leader.
    /// - Parameter electionTimeout: is added to every lease, since renewals sent during the election went nowhere.
    public mutating func leadershipChanged(isLeader: Bool, now: Int64, electionTimeout: Int64) {
        if isLeader { store.leases.promote(now: now, extend: electionTimeout) } else { store.leases.demote() }
        leaseTimer = store.leases.isPrimary ? LeaseTimer(now: now, electionTimeout: electionTimeout) : nil
    }

    /// Takes ``ConsensusEffects/confirmedLeadership``. The driver then sends the receipt ``StageReceipt/responsive``.
    public mutating func leadershipConfirmed(at index: LogIndex) { leaseTimer?.confirm(at: index) }

    /// Brings the leases' clock up to date; see ``LeaseTimer``. The driver calls this at the end of each turn, and
    /// before it renews or times a lease, for which it uses the same `now`.
    /// - Returns: the length of a stop of the clock that has just ended; otherwise 0.
    @discardableResult
    public mutating func advanceLeaseClock(to now: Int64) -> Int64 {
        let applied = applied
        guard let step = leaseTimer?.advance(to: now, applied: applied) else { return 0 }
        if step.extension > 0 { store.leases.extend(by: step.extension) }
        return step.endedStop
    }

    /// Returns the commands that are due. They may enter the log only in the term in which this member leads now.
    public mutating func dueLeaseCommands(now: Int64) -> LeaseCommands {
        advanceLeaseClock(to: now)
        let checkpoints = store.leases.checkpointsDue(now: now, limit: Self.checkpointsPerTurn)
        let expired = store.leases.expired(now: now, limit: Self.revocationsPerTurn)
        return LeaseCommands(
            checkpoint: checkpoints.isEmpty ? nil : .leaseCheckpoint(checkpoints),
            revocations: expired.map { .leaseRevoke(LeaseRevokeCommand(id: $0)) },
            hasMore: expired.count == Self.revocationsPerTurn)
    }

    /// Starts a lease over. If ``checkpointToClear(of:)`` then has a command, the client is answered only when that is
    /// applied.
    public mutating func renewLease(_ id: Int64, now: Int64) -> Result<Int64, StoreError> {
        store.leases.renew(id, now: now)
    }

    /// Returns the command that clears a lease's checkpoint, if it has one. Without that command the next leader would
    /// use the remaining time from before the renewal.
    public func checkpointToClear(of id: Int64) -> StoreCommand? {
        store.leases.needsCheckpointCleared(id) ? .leaseCheckpoint([LeaseCheckpoint(id: id, remainingTTL: 0)]) : nil
    }

    /// The interval at which a long lease's remaining time is written to the log, in nanoseconds; nil for never.
    public var leaseCheckpointInterval: Int64? {
        get { store.leases.checkpointInterval }
        set { store.leases.checkpointInterval = newValue }
    }

    /// True while ``startLeases()`` has something to do: after a change of leader many leases are started in several
    /// steps.
    public var hasLeasesToStart: Bool { store.leases.hasWaiting }

    public mutating func startLeases() { store.leases.startWaiting() }
}
