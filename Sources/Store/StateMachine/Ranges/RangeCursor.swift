/// A range that is answered in parts, so that it costs the same memory however large it is. All parts show the revision of
/// the first. Between them no view is held: a compaction past that revision ends the range with `compacted`.
public struct RangeCursor: Sendable {
    /// Unsorted and without filters. Its key moves on.
    package private(set) var query: RangeQuery
    /// Records that the limit still admits.
    private var left: Int64
    /// The number of keys in the whole range; nil before the first part.
    private var count: Int64?
    /// The store's revision at the first part; nil before it. The answer's header must name this one, because a client
    /// watches from there, and would miss the writes between the parts.
    package private(set) var headerRevision: Int64?

    public init(_ query: RangeQuery) {
        precondition(!query.isFiltered && query.sortOrder != .descend, "only a plain range comes in parts")
        self.query = query
        left = query.limit > 0 ? query.limit : .max
    }

    /// Calls `body` with the next records, until they come to `bytes` or more.
    ///
    /// - Returns: what the whole range comes to, with its last part; nil when there is another.
    public mutating func next<Reader>(
        from view: StoreView<Reader>, bytes: Int, _ body: ([UInt8]) throws -> Void
    ) throws -> Result<RangeExtent?, StoreError> {
        switch try total(view) {
        case .failure(let error): return .failure(error)
        case .success(let count):
            if query.countOnly { return .success(RangeExtent(count: count)) }
            do {
                if try !advance(view, bytes, body) { return .success(nil) }
            } catch let error as StoreError {
                return .failure(error)
            }
            return .success(RangeExtent(more: query.limit > 0 && count > query.limit, count: count))
        }
    }

    /// Counts the range once, and holds on to the revision.
    private mutating func total<Reader>(_ view: StoreView<Reader>) throws -> Result<Int64, StoreError> {
        if let count {
            let error = RangeRead.check(query.revision, current: view.revision, compacted: view.compactedRevision)
            return error.map { .failure($0) } ?? .success(count)
        }
        var counting = query
        counting.countOnly = true
        let extent = try view.visit(counting) { _ in }
        if case .success(let extent) = extent { count = extent.count }
        headerRevision = view.revision
        if query.revision <= 0 { query.revision = view.revision }
        return extent.map(\.count)
    }

    /// - Returns: whether the range is at its end.
    private mutating func advance<Reader>(
        _ view: StoreView<Reader>, _ bytes: Int, _ body: ([UInt8]) throws -> Void
    ) throws -> Bool {
        var taken = 0
        var next: [UInt8]?
        var left = left
        let revision = query.revision
        try view.read.index.visit(KeyRange(key: query.key, rangeEnd: query.rangeEnd)) { key, entry in
            guard let found = entry.newest(atOrBelow: revision), !found.isTombstone else { return true }
            if left == 0 { return false }
            if taken >= bytes {
                next = key
                return false
            }
            let cached = found.revision == entry.revision ? entry.record : nil
            guard let record = try cached ?? view.history.record(at: found.revision, tombstone: false) else {
                throw StoreError.compacted
            }
            let answered = query.keysOnly ? try KeyValueRecord.withoutValue(record) : record
            try body(answered)
            taken += answered.count
            left -= 1
            return true
        }
        self.left = left
        guard let next else { return true }
        query.key = next
        return false
    }
}
