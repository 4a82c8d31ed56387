/// A shorter path for the usual range. It retains each record once, and never touches the keys.
extension RangeRead {
    /// Whether the query asks for whole records as they are now, in the order of their keys.
    func isPlain(_ query: RangeQuery) -> Bool {
        isAtNewest(query) && query.sortTarget == .key && query.sortOrder != .descend && !query.isFiltered
            && !query.keysOnly && !query.countOnly
    }

    /// Answers a plain query as `visit` would. A read that exceeds its effort does so before it fetches a record.
    func readPlain(_ query: RangeQuery, _ source: RecordSource) throws -> Result<RangeResult, StoreError> {
        let range = KeyRange(key: query.key, rangeEnd: query.rangeEnd)
        let count = index.countLive(in: range)
        let wanted = query.limit > 0 ? min(count, Int(clamping: query.limit)) : count
        var effort = Effort(left: effort)
        try effort.check(Int64(wanted))

        var records: [[UInt8]] = []
        records.reserveCapacity(wanted)
        var missing: [(place: Int, revision: Revision)] = []
        try index.visitEntries(range) { entries in
            let (visited, cost) = Self.plan(taking: wanted - records.count, of: entries)
            try effort.spend(cost)
            for position in 0..<visited where entries[position].isLive {
                if let record = entries[position].record {
                    records.append(record)
                } else {
                    missing.append((records.count, entries[position].revision))
                    records.append([])
                }
            }
            return records.count < wanted
        }
        if !missing.isEmpty {
            for (gap, record) in zip(missing, try source(missing.map(\.revision))) {
                guard let record else { return .failure(.compacted) }
                records[gap.place] = record
            }
        }
        return .success(RangeResult(revision: currentRevision, kvs: records, more: count > wanted, count: Int64(count)))
    }

    /// Returns how many of the entries hold the next `wanted` live keys, and the effort of reading them.
    private static func plan(taking wanted: Int, of entries: UnsafeBufferPointer<KeyEntry>) -> (count: Int, cost: Int) {
        var (count, live, cost) = (0, 0, 0)
        while count < entries.count, live < wanted {
            if entries[count].isLive {
                live += 1
                // Read the size from the record, although the entry has it too, because that prefetches the record. These
                // plain loads overlap their cache misses. The later retains are atomic, and would each wait for their own.
                if let bytes = entries[count].record?.count {
                    cost += Effort.ofCopying(RecordSize(recordBytes: bytes))
                } else {
                    cost += Effort.ofCopying(entries[count].size) + Effort.ofColdRecord
                }
            }
            count += 1
        }
        return (count, cost + count)
    }
}
