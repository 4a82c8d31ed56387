/// Time, which passes for the leases on the leader alone.
extension LeaseTable {
    /// Leases started at once by a change of leader; the others follow (`startWaiting`).
    static let startedAtOnce = 5_000

    /// True on the leader.
    public var isPrimary: Bool { clock != nil }

    /// This member leads now: every lease restarts from its TTL, or from what a checkpoint left of it, plus `extend`
    /// (an election timeout: renewals sent meanwhile went nowhere).
    public mutating func promote(now: Int64, extend: Int64) {
        clock = LeaseClock(
            start: saturating(now, extend), leases: ids,
            expiriesPerSecond: count > Self.expiriesPerSecond ? Self.expiriesPerSecond : nil)
        startWaiting()
    }

    /// Another member leads: no lease runs out here.
    public mutating func demote() { clock = nil }

    /// True while `startWaiting` has something to do.
    public var hasWaiting: Bool { clock?.waiting.isEmpty == false }

    /// Starts the next leases that were there when this member began to lead; they run from then on.
    public mutating func startWaiting() {
        // Move the clock out of `self`, so that it can be mutated while the closure reads `leases`.
        guard var clock = clock.take() else { return }
        for _ in 0..<min(Self.startedAtOnce, clock.waiting.count) {
            clock.startNext({ leases[$0]?.secondsToRun }, checkpointInterval: checkpointInterval)
        }
        self.clock = clock
    }

    /// Nobody could renew for `gap` nanoseconds up to now (the process was paused, or its thread was held up): every lease that
    /// ran then runs that much longer. A lease that had already expired stays expired, because its revocation may be
    /// under way.
    public mutating func extend(by gap: Int64) { clock?.lose(gap) }

    /// Starts the lease over; answers its TTL in seconds. An expired lease is about to be revoked, so it is not found.
    public mutating func renew(_ id: Int64, now: Int64) -> Result<Int64, StoreError> {
        guard isPrimary else { return .failure(.notPrimary) }
        startUntimed(now: now)
        guard let lease = leases[id], !hasRunOut(id, now: now) else { return .failure(.leaseNotFound) }
        start(id, seconds: lease.ttl, now: now)
        return .success(lease.ttl)
    }

    private func hasRunOut(_ id: Int64, now: Int64) -> Bool {
        guard let clock, let time = clock.times[id] else { return false }
        return time.expiry <= clock.time(now)
    }

    /// Whether the lease's checkpoint must be cleared before a renewal is answered, so that a new leader does not use
    /// it. This holds while a checkpoint is in the state, or on its way there.
    public func needsCheckpointCleared(_ id: Int64) -> Bool {
        guard let lease = leases[id] else { return false }
        return lease.remainingTTL > 0 || clock?.times[id]?.checkpointsOnTheirWay ?? 0 > 0
    }

    /// At most `limit` leases that have run out, those due longest first. Each is reported again after a while.
    public mutating func expired(now: Int64, limit: Int) -> [Int64] {
        startUntimed(now: now)
        var expired: [Int64] = []
        guard let time = clock?.time(now) else { return expired }
        while expired.count < limit,
            let id = clock?.nextExpired(time, reportAgainAfter: Self.reportAgainAfter)
        {
            expired.append(id)
        }
        return expired
    }

    /// When `expired` may next have something to report; nil for never.
    public var nextExpiry: Int64? { clock?.nextExpiry }

    /// At most `limit` checkpoints to propose now.
    public mutating func checkpointsDue(now: Int64, limit: Int) -> [LeaseCheckpoint] {
        startUntimed(now: now)
        var checkpoints: [LeaseCheckpoint] = []
        guard let checkpointInterval, let time = clock?.time(now) else { return checkpoints }
        let leases = leases
        while checkpoints.count < limit,
            let checkpoint = clock?.nextCheckpoint(time, interval: checkpointInterval, ttl: { leases[$0]?.ttl })
        {
            checkpoints.append(checkpoint)
        }
        return checkpoints
    }

    /// Returns a lease's remaining seconds (its full time on a member that does not count), its granted TTL, and
    /// optionally its keys in order.
    public func timeToLive(_ id: Int64, now: Int64, keys withKeys: Bool) -> Result<LeaseTimeToLive, StoreError> {
        guard let lease = leases[id] else { return .failure(.leaseNotFound) }
        let left = expiry(of: id).map { max(0, $0 - now) / 1_000_000_000 } ?? lease.secondsToRun
        return .success(
            LeaseTimeToLive(id: id, ttl: left, grantedTTL: lease.ttl, keys: withKeys ? keys(of: id) : []))
    }

    /// The ids in the order in which the leases run out, as etcd lists them, and then in that of their grants.
    public func idsByExpiry(now: Int64) -> [Int64] {
        // A lease has no expiry on a follower, or before the leader has started its time. Sort it as if it started now.
        let times = leases.values.map { lease in
            (expiry(of: lease.id) ?? saturating(now, nanoseconds(lease.secondsToRun)), lease.number, lease.id)
        }
        return times.sorted { $0 < $1 }.map(\.2)
    }

    /// Returns the lease's expiry on the monotonic clock; nil if this member does not time it.
    private func expiry(of id: Int64) -> Int64? {
        guard let clock, let time = clock.times[id] else { return nil }
        return saturating(time.expiry, -clock.time(0))
    }

    private mutating func startUntimed(now: Int64) {
        guard let waiting = clock?.untimed, !waiting.isEmpty else { return }
        clock?.untimed = []
        for id in waiting { if let lease = leases[id] { start(id, seconds: lease.secondsToRun, now: now) } }
    }

    private mutating func start(_ id: Int64, seconds: Int64, now: Int64) {
        guard let time = clock?.time(now) else { return }
        clock?.run(
            id, until: saturating(time, nanoseconds(seconds)), now: time, checkpointInterval: checkpointInterval)
    }
}
