/// The leases and the keys attached to them.
///
/// Grants, revocations, attachments and checkpoints are part of the replicated state. Expiry is not: only the leader
/// keeps it (`promote`), by times the caller reads from its monotonic clock, in nanoseconds. A lease that ran out is
/// merely reported; it ends when the leader's revocation is applied on every member.
public struct LeaseTable: Sendable {
    /// The longest TTL granted, in seconds.
    public static let maximumTTL: Int64 = 9_000_000_000
    /// After this long an expired lease is reported again: its revocation may have been lost with a leader.
    public static let reportAgainAfter: Int64 = 3_000_000_000
    /// Leases let to run out per second after a change of leader; more are spread over the time that follows.
    public static let expiriesPerSecond = 750

    struct Lease: Sendable {
        let id: Int64
        /// Seconds.
        let ttl: Int64
        /// The lease's sequence number among all that were granted since this member started.
        let number: Int
        /// From the last checkpoint, 0 for none.
        var remainingTTL: Int64
        var keys: Set<[UInt8]> = []
        /// No key that was ever attached is outside these. They only speed up checks of access, so members may differ.
        var bounds: (least: [UInt8], greatest: [UInt8])?

        var secondsToRun: Int64 { remainingTTL > 0 ? remainingTTL : ttl }

        mutating func attach(_ key: [UInt8]) {
            keys.insert(key)
            guard let (least, greatest) = bounds else {
                bounds = (key, key)
                return
            }
            if compareBytes(key, least) < 0 { bounds = (key, greatest) }
            if compareBytes(key, greatest) > 0 { bounds = (least, key) }
        }
    }

    private(set) var leases: [Int64: Lease] = [:]
    private var leaseOfKey: [[UInt8]: Int64] = [:]
    private var nextNumber = 0
    /// The leader's; nil elsewhere.
    var clock: LeaseClock?
    /// How often what a long lease has left is checkpointed, in nanoseconds; nil for never.
    public var checkpointInterval: Int64?

    public init() {}

    public var count: Int { leases.count }

    // MARK: Replicated state

    /// Ids in ascending order.
    public var ids: [Int64] { leases.keys.sorted() }

    public func contains(_ id: Int64) -> Bool { leases[id] != nil }

    /// 0 for an unknown lease.
    public func keyCount(of id: Int64) -> Int { leases[id]?.keys.count ?? 0 }

    /// The keys attached, sorted: every member deletes them in the same order.
    public func keys(of id: Int64) -> [[UInt8]] {
        (leases[id]?.keys ?? []).sorted { compareBytes($0, $1) < 0 }
    }

    mutating func grant(id: Int64, ttl: Int64) -> StoreError? {
        if id == 0 { return .leaseNotFound }
        if ttl > Self.maximumTTL { return .leaseTTLTooLarge }
        if leases[id] != nil { return .leaseExists }
        restore(id: id, ttl: max(1, ttl), remainingTTL: 0)
        return nil
    }

    mutating func restore(id: Int64, ttl: Int64, remainingTTL: Int64) {
        leases[id] = Lease(id: id, ttl: ttl, number: nextNumber, remainingTTL: remainingTTL)
        nextNumber += 1
        clock?.untimed.append(id)
    }

    mutating func remove(id: Int64) {
        clock?.times[id] = nil
        for key in leases.removeValue(forKey: id)?.keys ?? [] where leaseOfKey[key] == id { leaseOfKey[key] = nil }
    }

    mutating func attach(_ key: [UInt8], to id: Int64) {
        leases[id]?.attach(key)
        leaseOfKey[key] = id
    }

    /// Attaches the keys of a rebuilt store to those of their leases that exist.
    mutating func restore(leaseOfKey named: [[UInt8]: Int64]) {
        leaseOfKey = named
        for (key, id) in named {
            if contains(id) { leases[id]?.attach(key) } else { leaseOfKey[key] = nil }
        }
    }

    mutating func detach(_ key: [UInt8]) {
        if leaseOfKey.isEmpty { return }
        if let id = leaseOfKey.removeValue(forKey: key) { leases[id]?.keys.remove(key) }
    }

    /// Answers the TTL granted; nil if there is no such lease.
    mutating func checkpoint(_ checkpoint: LeaseCheckpoint) -> Int64? {
        guard let lease = leases[checkpoint.id] else { return nil }
        leases[checkpoint.id]?.remainingTTL = checkpoint.remainingTTL
        if checkpoint.remainingTTL > 0 {
            clock?.checkpointArrived(checkpoint.id)
        } else {
            // A renewal has cleared the checkpoint, and its client is answered now, so restart the lease's full TTL. The
            // previous leader may have made that renewal, and this leader would then still count from the checkpoint's
            // shorter time.
            clock?.untimed.append(checkpoint.id)
        }
        return lease.ttl
    }
}

public struct LeaseTimeToLive: Sendable, Equatable {
    public var id: Int64
    /// Seconds.
    public var ttl: Int64
    public var grantedTTL: Int64
    public var keys: [[UInt8]]

    public init(id: Int64, ttl: Int64, grantedTTL: Int64, keys: [[UInt8]]) {
        self.id = id
        self.ttl = ttl
        self.grantedTTL = grantedTTL
        self.keys = keys
    }
}
