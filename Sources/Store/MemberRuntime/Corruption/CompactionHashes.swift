import Replica

/// The hashes that HashKV gave for the revisions of the last compactions. Like etcd, a member repeats them although
/// their rows are gone, and forgets them at a restart.
struct CompactionHashes {
    /// A HashKV call that waits for a hash under way.
    struct Request {
        var item: ReadItem
        var origin: ReadBatch.Origin
    }

    private var finished: [HashKVResult] = []
    private var underWay: [Int64: [Request]] = [:]
    private var lastRevision: Int64 = 0

    /// Each hash under way holds a view. A store above this size therefore skips a compaction that follows too soon.
    private static let smallStoreBytes = 64 << 20

    /// Returns the compactions to hash now, and expects a ``finish(_:)`` for each.
    mutating func begin(_ spans: [CompactionSpan], storedBytes: Int) -> [CompactionSpan] {
        let limit = storedBytes <= Self.smallStoreBytes ? CompactionSpan.remembered : 1
        let begun = Array(spans.filter { $0.revision > lastRevision }.suffix(max(0, limit - underWay.count)))
        for span in begun { underWay[span.revision] = [] }
        lastRevision = max(lastRevision, spans.last?.revision ?? 0)
        return begun
    }

    /// Keeps a hash, and returns the calls that have waited for it.
    mutating func finish(_ result: HashKVResult) -> [Request] {
        finished = finished.suffix(CompactionSpan.remembered - 1) + [result]
        return underWay.removeValue(forKey: result.hashRevision) ?? []
    }

    func hash(at revision: Int64) -> HashKVResult? { finished.first { $0.hashRevision == revision } }

    /// Returns false if no hash of that revision is under way.
    mutating func hold(_ request: Request, for revision: Int64) -> Bool { underWay[revision]?.append(request) != nil }
}
