/// Counts for the metrics, since the store was opened. They are no part of the state that members agree on.
public struct StoreTotals: Sendable, Equatable {
    /// The lease TTLs fall into this many buckets with a bound: 1 s, 2 s, 4 s and so on.
    public static let leaseBoundCount = 24

    /// The sizes of the keys and values that were put.
    public internal(set) var putBytes = 0
    /// The records that compactions have removed.
    public internal(set) var compactedRecords = 0
    /// The granted leases by TTL. The last bucket counts those above all bounds.
    public private(set) var leasesByTTL = [UInt64](repeating: 0, count: leaseBoundCount + 1)
    public private(set) var leaseSeconds: Int64 = 0

    public init() {}

    mutating func countLease(ttl: Int64) {
        let bucket = Int64.bitWidth - (ttl - 1).leadingZeroBitCount
        leasesByTTL[min(bucket, Self.leaseBoundCount)] += 1
        leaseSeconds &+= ttl
    }
}

extension Store {
    /// They begin again at zero when a snapshot replaces the history.
    public var totals: StoreTotals { core.totals }
}
