/// Decides which of the newest records the index keeps in memory. It is no part of the state that members agree on.
///
/// Writes fill only a small cache. It grows by each record that a read had to fetch from the history, so a store pays
/// for a large cache only if somebody reads that much.
struct RecordCache: Sendable {
    /// The most bytes of records that it may grow to.
    let limit: Int
    /// The bytes of records that it keeps now at most.
    private(set) var capacity: Int
    private var misses = 0
    private var cursor: [UInt8] = []
    private var threshold = Int64.max

    /// A full cache takes one of so many fetched records. A key that is read often soon gets in, and reads at random
    /// seldom pay for an eviction.
    static let missesPerAdmission = 16

    init(limit: Int) {
        self.limit = limit
        capacity = limit / 4
    }

    /// Whether it can take a fetched record without evicting another.
    var canGrow: Bool { capacity < limit }

    /// Offers a record that a read has fetched from the history.
    mutating func offer(_ record: [UInt8], to index: inout KeyIndex) throws {
        let memory = KeyEntry.memory(of: record)
        capacity = min(limit, capacity + memory)
        if index.cachedBytes + memory > limit {
            misses += 1
            guard misses.isMultiple(of: Self.missesPerAdmission) else { return }
        }
        let layout = try KeyValueLayout(record)
        // A record without its value (`keys_only`) must not pass for the whole: an empty value is cheap to read anyway.
        if layout.value.isEmpty { return }
        index.remember(record, of: Array(record[layout.key]), modRevision: layout.modRevision)
    }

    /// Goes round the keys and drops records until the rest fits. A record written since the last round stays, so what is
    /// written often stays cached, unless nothing else is found within a few leaves: a command must not wait for a whole round.
    @inline(__always)
    mutating func shed(_ index: inout KeyIndex, revision: Int64) {
        var leaves = 0
        while index.cachedBytes > capacity {
            leaves += 1
            if let next = index.evict(at: cursor, writtenBefore: leaves > 64 ? .max : threshold) {
                cursor = next
            } else {
                cursor = []
                threshold = revision
            }
        }
    }
}
