/// Fetches the records of puts from the history; nil for one that compaction removed.
typealias RecordSource = (_ revisions: [Revision]) throws -> [[UInt8]?]

/// A range's result, apart from its records.
public struct RangeExtent: Sendable, Equatable {
    /// The limit cut records off.
    public var more = false
    /// The number of keys in the range, whatever the limit and the filters.
    public var count: Int64 = 0

    public init(more: Bool = false, count: Int64 = 0) {
        self.more = more
        self.count = count
    }
}

/// A read of an index: what `Store`, its views and transactions share.
struct RangeRead: Sendable {
    let index: KeyIndex
    /// The revision a read of revision 0 is answered at.
    let currentRevision: Int64
    let compactedRevision: Int64
    /// The read's budget, in keys visited; see `Effort`.
    var effort = Int.max

    /// A record that qualifies, not yet fetched if the cache does not have it.
    private struct Candidate {
        var revision: Revision
        var createRevision: Int64
        var version: Int64
        var record: [UInt8]?
    }

    static func check(_ revision: Int64, current: Int64, compacted: Int64) -> StoreError? {
        if revision > current { return .futureRevision }
        if revision > 0, revision < compacted { return .compacted }
        return nil
    }

    func callAsFunction(_ query: RangeQuery, _ source: RecordSource) throws -> Result<RangeResult, StoreError> {
        switch lookUp(query) {
        case .answered(let result): return .success(result)
        case .uncached(let revision): return KeyLookup.result(with: try source([revision])[0], at: currentRevision)
        case nil: break
        }
        if isPlain(query) { return try readPlain(query, source) }
        var result = RangeResult(revision: currentRevision)
        switch try visit(query, source, { result.kvs.append($0) }) {
        case .failure(let error): return .failure(error)
        case .success(let extent):
            result.more = extent.more
            result.count = extent.count
            return .success(result)
        }
    }

    /// Calls `emit` with the answer's records in their order. Unless they are sorted, each is fetched when its turn comes, so that
    /// what is in memory at once is the caller's choice.
    func visit(
        _ query: RangeQuery, _ source: RecordSource, _ emit: ([UInt8]) throws -> Void
    ) throws -> Result<RangeExtent, StoreError> {
        if let error = Self.check(query.revision, current: currentRevision, compacted: compactedRevision) {
            return .failure(error)
        }
        do {
            return .success(try visitChecked(query, source, emit))
        } catch let error as StoreError {
            return .failure(error)
        }
    }

    func isAtNewest(_ query: RangeQuery) -> Bool { query.revision <= 0 || query.revision == currentRevision }

    private func visitChecked(
        _ query: RangeQuery, _ source: RecordSource, _ emit: ([UInt8]) throws -> Void
    ) throws -> RangeExtent {
        let range = KeyRange(key: query.key, rangeEnd: query.rangeEnd)
        let isAtNewest = isAtNewest(query)
        var extent = RangeExtent()
        if isAtNewest { extent.count = Int64(index.countLive(in: range)) }
        if isAtNewest, query.countOnly { return extent }

        let sorting = Sorting(query)
        let limit = query.limit > 0 ? query.limit : .max
        // `room` is the number of records to collect. A sorted read needs the whole range, and applies the limit after
        // sorting. The exception is etcd's: with a sort target but no order and no filter, only `limit + 1` records are
        // sorted.
        let needsAll = sorting != nil && (query.sortOrder != .none || query.isFiltered)
        let room = sorting == nil ? limit : needsAll || limit == .max ? .max : limit + 1
        var effort = Effort(left: effort)
        if isAtNewest { try effort.check(query.isFiltered ? extent.count : min(extent.count, room)) }
        func fetch(_ revisions: [Revision]) throws -> [[UInt8]?] {
            try effort.spend(Effort.ofColdRecord * revisions.count)
            return try source(revisions)
        }

        var taken: Int64 = 0
        var outgoing = Outgoing(keysOnly: query.keysOnly)
        var candidates: [Candidate] = []
        try index.visit(range, needsDeleted: !isAtNewest) { _, entry in
            try effort.spend(1)
            var candidate: Candidate
            var size = entry.size
            if isAtNewest {
                guard entry.isLive else { return true }
                candidate = Candidate(
                    revision: entry.revision, createRevision: entry.createRevision, version: entry.version,
                    record: entry.record)
            } else {
                guard let found = entry.newest(atOrBelow: query.revision), !found.isTombstone else { return true }
                size = found.size
                extent.count += 1
                if query.countOnly { return true }
                if taken == room, extent.more || !query.isFiltered {
                    extent.more = true
                    return true
                }
                // Only filters and sorting need the fields that require reading the record.
                candidate =
                    query.isFiltered || sorting != nil
                    ? try Self.candidate(found.revision, of: entry, fetch)
                    : Candidate(
                        revision: found.revision, createRevision: 0, version: 0,
                        record: found.revision == entry.revision ? entry.record : nil)
            }
            guard query.admits(createRevision: candidate.createRevision, modRevision: candidate.revision.main) else {
                return true
            }
            if taken == room {
                extent.more = true
                return !isAtNewest
            }
            taken += 1
            if !query.keysOnly || candidate.record == nil { try effort.spend(Effort.ofCopying(size)) }
            if sorting == nil {
                try outgoing.append(candidate, fetch, emit)
            } else {
                candidates.append(candidate)
            }
            return true
        }
        guard let sorting else {
            try outgoing.leave(fetch, emit)
            return extent
        }
        try sort(&candidates, by: sorting, fetch)
        if candidates.count > limit {
            candidates.removeSubrange(Int(limit)...)
            extent.more = true
        }
        for candidate in candidates { try outgoing.append(candidate, fetch, emit) }
        try outgoing.leave(fetch, emit)
        return extent
    }

    /// Records on their way out, in order. Records that are not in the cache are fetched together.
    private struct Outgoing {
        /// Limits the number of records in memory at once.
        private static let capacity = 256

        let keysOnly: Bool
        private var records: [[UInt8]] = []
        private var missing: [Revision] = []
        private var places: [Int] = []

        init(keysOnly: Bool) { self.keysOnly = keysOnly }

        /// Adds a record. If the buffer is full, the earlier records are emitted first.
        mutating func append(
            _ candidate: Candidate, _ source: RecordSource, _ emit: ([UInt8]) throws -> Void
        ) throws {
            if records.count == Self.capacity { try leave(source, emit) }
            if candidate.record == nil {
                missing.append(candidate.revision)
                places.append(records.count)
            }
            records.append(candidate.record ?? [])
        }

        mutating func leave(_ source: RecordSource, _ emit: ([UInt8]) throws -> Void) throws {
            if !missing.isEmpty {
                for (place, record) in zip(places, try source(missing)) {
                    guard let record else { throw StoreError.compacted }
                    records[place] = record
                }
            }
            for record in records { try emit(keysOnly ? KeyValueRecord.withoutValue(record) : record) }
            records.removeAll(keepingCapacity: true)
            missing.removeAll(keepingCapacity: true)
            places.removeAll(keepingCapacity: true)
        }
    }

    private static func candidate(_ revision: Revision, of entry: KeyEntry, _ source: RecordSource) throws -> Candidate
    {
        if revision == entry.revision {
            return Candidate(
                revision: revision, createRevision: entry.createRevision, version: entry.version, record: entry.record)
        }
        guard let record = try source([revision])[0] else { throw StoreError.compacted }
        let layout = try KeyValueLayout(record)
        return Candidate(
            revision: revision, createRevision: layout.createRevision, version: layout.version, record: record)
    }

    /// An order other than that of the keys.
    private struct Sorting: Equatable {
        var target: RangeQuery.SortTarget
        var descending: Bool

        init?(_ query: RangeQuery) {
            // etcd: records come in ascending key order anyway, and a target without an order means ascending.
            if query.sortTarget == .key, query.sortOrder != .descend { return nil }
            target = query.sortTarget
            descending = query.sortOrder == .descend
        }
    }

    private func sort(_ candidates: inout [Candidate], by sorting: Sorting, _ source: RecordSource) throws {
        func arrange<Key: Comparable>(_ key: (Candidate) -> Key) {
            // Stable, and equal ones stay in key order in either direction.
            candidates.sort { sorting.descending ? key($0) > key($1) : key($0) < key($1) }
        }
        switch sorting.target {
        case .key: candidates.reverse()
        case .version: arrange(\.version)
        case .createRevision: arrange(\.createRevision)
        case .modRevision: arrange(\.revision.main)
        case .value:
            var keyed: [(value: ArraySlice<UInt8>, candidate: Candidate)] = []
            for candidate in candidates {
                guard let record = try candidate.record ?? source([candidate.revision])[0] else {
                    throw StoreError.compacted
                }
                var known = candidate
                known.record = record
                keyed.append((record[try KeyValueLayout(record).value], known))
            }
            keyed.sort { a, b in
                sorting.descending
                    ? b.value.lexicographicallyPrecedes(a.value) : a.value.lexicographicallyPrecedes(b.value)
            }
            candidates = keyed.map(\.candidate)
        }
    }
}
