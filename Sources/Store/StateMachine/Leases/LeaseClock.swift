/// The expiry times of the leases. Only the leader has this clock, and drops it when it loses the lead.
///
/// Its times are nanoseconds of the monotonic clock, minus the time in which no client could renew. So one addition to
/// `lost` extends all leases.
struct LeaseClock: Sendable {
    struct Time: Sendable {
        var expiry: Int64
        /// When the lease is next checked: at its expiry, or, if it was reported as expired, when it is reported again.
        var reportAt: Int64
        /// The time under which the lease is queued, so that a renewal need not touch the queue.
        var queuedAt: Int64?
        var checkpointAt: Int64?
        /// Proposed and not applied yet. (A refused proposal is never subtracted, so renewals then write more than they
        /// need to.)
        var checkpointsOnTheirWay = 0
    }

    var times: [Int64: Time] = [:]
    /// The leases whose time must be started or restarted. They wait here because a command is applied without a clock.
    var untimed: [Int64] = []
    /// The leases from before this leadership whose time is not started yet, in reverse order. They are started in batches,
    /// because starting hundreds of thousands at once would block the apply stage for too long.
    private(set) var waiting: [Int64]
    private var queue = DueQueue()
    private var checkpointQueue = DueQueue()
    /// The total time, in nanoseconds, in which no client could renew. It does not count against any lease.
    private var lost: Int64 = 0
    /// The time from which the TTLs of the leases in `waiting` count.
    private let start: Int64
    private var spread: ExpirySpread?

    /// - Parameters:
    ///   - start: the time from which the TTLs of the existing `leases` count.
    ///   - expiriesPerSecond: how many of them may run out in a second; nil for any number.
    init(start: Int64, leases: [Int64], expiriesPerSecond: Int?) {
        self.start = start
        waiting = leases.reversed()
        spread = expiriesPerSecond.map(ExpirySpread.init)
    }

    func time(_ now: Int64) -> Int64 { now - lost }

    mutating func lose(_ gap: Int64) { lost += gap }

    /// Starts the time of the next lease in `waiting`, unless it was renewed or revoked meanwhile.
    mutating func startNext(_ secondsToRun: (Int64) -> Int64?, checkpointInterval: Int64?) {
        guard let id = waiting.popLast(), times[id] == nil, let seconds = secondsToRun(id) else { return }
        let expiry = saturating(start, nanoseconds(seconds))
        run(id, until: spread?.place(expiry) ?? expiry, now: start, checkpointInterval: checkpointInterval)
    }

    mutating func run(_ id: Int64, until expiry: Int64, now: Int64, checkpointInterval: Int64?) {
        var time = times[id] ?? Time(expiry: expiry, reportAt: expiry)
        time.expiry = expiry
        time.reportAt = expiry
        enqueue(id, &time)
        if let checkpointInterval { scheduleCheckpoint(id, &time, now: now, checkpointInterval) }
        times[id] = time
    }

    private mutating func enqueue(_ id: Int64, _ time: inout Time) {
        // Keep the existing queue item if it is due no later. `nextExpired` then sees that the lease was renewed, and queues
        // it again.
        guard time.queuedAt ?? .max > time.reportAt else { return }
        time.queuedAt = time.reportAt
        queue.insert(.init(time: time.reportAt, id: id))
    }

    /// The next lease that has run out, which is reported again after a while.
    mutating func nextExpired(_ now: Int64, reportAgainAfter: Int64) -> Int64? {
        while let due = queue.next(through: now) {
            guard var time = times[due.id], time.queuedAt == due.time else { continue }
            let isExpired = time.expiry <= now
            if isExpired { time.reportAt = saturating(now, reportAgainAfter) }
            time.queuedAt = nil
            enqueue(due.id, &time)
            times[due.id] = time
            if isExpired { return due.id }
        }
        return nil
    }

    /// When `nextExpired` may have something, by the monotonic clock; nil for never.
    var nextExpiry: Int64? { untimed.isEmpty && waiting.isEmpty ? queue.first.map { $0.time + lost } : .min }

    // MARK: Checkpoints

    private mutating func scheduleCheckpoint(_ id: Int64, _ time: inout Time, now: Int64, _ interval: Int64) {
        guard time.checkpointAt == nil, time.expiry - now > interval else { return }
        time.checkpointAt = saturating(now, interval)
        checkpointQueue.insert(.init(time: saturating(now, interval), id: id))
    }

    /// The next checkpoint that is due, counted as proposed.
    mutating func nextCheckpoint(_ now: Int64, interval: Int64, ttl: (Int64) -> Int64?) -> LeaseCheckpoint? {
        while let due = checkpointQueue.next(through: now) {
            guard var time = times[due.id], time.checkpointAt == due.time, let ttl = ttl(due.id) else { continue }
            time.checkpointAt = nil
            defer { times[due.id] = time }
            guard time.expiry > now else { continue }
            scheduleCheckpoint(due.id, &time, now: now, interval)
            let remaining = (time.expiry - now + 999_999_999) / 1_000_000_000
            guard remaining < ttl else { continue }
            time.checkpointsOnTheirWay += 1
            return LeaseCheckpoint(id: due.id, remainingTTL: remaining)
        }
        return nil
    }

    mutating func checkpointArrived(_ id: Int64) {
        guard let count = times[id]?.checkpointsOnTheirWay, count > 0 else { return }
        times[id]?.checkpointsOnTheirWay = count - 1
    }
}

func nanoseconds(_ seconds: Int64) -> Int64 {
    let (product, overflow) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
    return overflow ? .max : product
}

func saturating(_ a: Int64, _ b: Int64) -> Int64 {
    let (sum, overflow) = a.addingReportingOverflow(b)
    return overflow ? .max : sum
}

/// Puts off the ends of leases so that no second has more of them than it may.
struct ExpirySpread: Sendable {
    private let perSecond: Int
    private var counts: [Int64: Int] = [:]
    /// Maps each second that has its full number of expiries to a later second, where the search for a free one continues.
    private var next: [Int64: Int64] = [:]

    init(perSecond: Int) { self.perSecond = perSecond }

    mutating func place(_ expiry: Int64) -> Int64 {
        // A lease of centuries needs no spreading: nothing else ends in that second.
        guard expiry < .max / 2 else { return expiry }
        var second = expiry / 1_000_000_000
        var passed: [Int64] = []
        while let later = next[second] {
            passed.append(second)
            second = later
        }
        for full in passed { next[full] = second }
        let count = counts[second, default: 0]
        counts[second] = count + 1
        if count + 1 == perSecond { next[second] = second + 1 }
        return max(expiry, second * 1_000_000_000 + Int64(count) * 1_000_000_000 / Int64(perSecond))
    }
}
