/// The result of looking up a key's current value without reading the history.
public enum KeyLookup: Sendable, Equatable {
    case answered(RangeResult)
    /// The answer is the history's record at this revision.
    case uncached(Revision)
}

extension RangeRead {
    /// Looks up one key as it is now, which is what most reads ask for. Returns nil for any other query.
    @inline(__always)
    func lookUp(_ query: RangeQuery) -> KeyLookup? {
        guard isAtNewest(query), query.rangeEnd.isEmpty, !query.isFiltered, !query.keysOnly else { return nil }
        var result = RangeResult(revision: currentRevision)
        guard let entry = index.entry(query.key), entry.isLive else { return .answered(result) }
        result.count = 1
        if query.countOnly { return .answered(result) }
        guard let record = entry.record else { return .uncached(entry.revision) }
        result.kvs = [record]
        return .answered(result)
    }
}

extension KeyLookup {
    /// The answer to an uncached read, given the history's record and the store's revision at the lookup.
    public static func result(with record: [UInt8]?, at revision: Int64) -> Result<RangeResult, StoreError> {
        guard let record else { return .failure(.compacted) }
        return .success(RangeResult(revision: revision, kvs: [record], count: 1))
    }
}
