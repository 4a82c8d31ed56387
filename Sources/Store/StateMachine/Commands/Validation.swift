extension StoreCommand {
    /// Returns the first error that can be found without reading the state, in etcd's order, or nil. To be asked before
    /// proposing. (Reads are checked by `RangeQuery.validate`.)
    public func validate(maxTxnOps: Int) -> StoreError? {
        switch self {
        case .put(let put): put.validate()
        case .deleteRange(let delete): delete.key.isEmpty ? .emptyKey : nil
        case .transaction(let transaction): transaction.validate(maxTxnOps: maxTxnOps)
        case .leaseGrant(let grant): grant.ttl > LeaseTable.maximumTTL ? .leaseTTLTooLarge : nil
        case .compact, .leaseRevoke, .leaseCheckpoint, .alarm: nil
        }
    }
}

extension RangeQuery {
    public func validate() -> StoreError? { key.isEmpty ? .emptyKey : nil }
}

extension PutCommand {
    public func validate() -> StoreError? {
        if key.isEmpty { return .emptyKey }
        if ignoreValue, !value.isEmpty { return .valueProvided }
        if ignoreLease, lease != 0 { return .leaseProvided }
        return nil
    }
}

extension TransactionCommand {
    /// At most `maxTxnOps` compares or operations (128 by default) in each list, nested ones counting against what the outer
    /// ones leave; and no key written twice.
    public func validate(maxTxnOps: Int) -> StoreError? {
        if let error = validateOperations(atMost: maxTxnOps, depth: 1) { return error }
        return Self.writesKeysOnce(success) && Self.writesKeysOnce(failure) ? nil : .duplicateKey
    }

    private static func writesKeysOnce(_ branch: [Operation]) -> Bool {
        if branch.isEmpty { return true }
        // Most branches are a few puts and reads. Comparing their keys is cheaper than hashing them.
        if branch.count <= 8, let isDistinct = hasDistinctPuts(branch) { return isDistinct }
        var writes = WrittenKeys()
        return writes.add(branch)
    }

    /// Returns nil for a branch with a deletion or a nested transaction.
    private static func hasDistinctPuts(_ branch: [Operation]) -> Bool? {
        for index in branch.indices {
            switch branch[index] {
            case .range: break
            case .deleteRange, .transaction: return nil
            case .put(let put):
                for before in 0..<index {
                    if case .put(let earlier) = branch[before], compareBytes(earlier.key, put.key) == 0 { return false }
                }
            }
        }
        return true
    }

    private func validateOperations(atMost limit: Int, depth: Int) -> StoreError? {
        let count = max(compares.count, success.count, failure.count)
        if count > limit || depth > StoreCommand.maximumDepth { return .tooManyOperations }
        for compare in compares where compare.key.isEmpty { return .emptyKey }
        var error: StoreError?
        _ = allOperations { operation in
            error =
                switch operation {
                case .range(let query): query.validate()
                case .put(let put): put.validate()
                case .deleteRange(let delete): delete.key.isEmpty ? .emptyKey : nil
                case .transaction(let nested): nested.validateOperations(atMost: limit - count, depth: depth + 1)
                }
            return error == nil
        }
        return error
    }
}

/// The keys that a branch puts and the ranges it deletes, to find a key that is written twice.
///
/// The rule is etcd's: a put must meet no other put and no deletion of its own level or of what came before it in nested
/// transactions; the two branches of one nested transaction may put the same key.
private struct WrittenKeys {
    var puts: Set<[UInt8]> = []
    var deletions = DeletedRanges()

    /// False if a key would be written twice.
    mutating func add(_ branch: [Operation]) -> Bool {
        for case .deleteRange(let delete) in branch { deletions.insert(key: delete.key, end: delete.rangeEnd) }
        for case .transaction(let nested) in branch {
            var then = WrittenKeys()
            var otherwise = WrittenKeys()
            guard then.add(nested.success), otherwise.add(nested.failure) else { return false }
            for key in then.puts where puts.contains(key) || deletions.contains(key) { return false }
            for key in otherwise.puts where puts.contains(key) || deletions.contains(key) { return false }
            puts.formUnion(then.puts)
            puts.formUnion(otherwise.puts)
            deletions.formUnion(then.deletions)
            deletions.formUnion(otherwise.deletions)
        }
        for case .put(let put) in branch {
            if deletions.contains(put.key) || !puts.insert(put.key).inserted { return false }
        }
        return true
    }
}

/// Half-open ranges of keys, kept sorted and disjoint when asked, so that a hostile request costs no more than its sort.
private struct DeletedRanges {
    private var ranges: [(first: [UInt8], end: [UInt8])] = []
    private var isNormal = true

    mutating func insert(key: [UInt8], end: [UInt8]) {
        // An end of the single byte 0 usually means "all keys from `key` on". etcd's check for duplicates compares it as an
        // ordinary key, and so does this one: such a range counts as empty, and conflicts with no put.
        let end = end.isEmpty ? key + [0] : end
        guard compareBytes(key, end) < 0 else { return }
        ranges.append((key, end))
        isNormal = false
    }

    mutating func formUnion(_ other: DeletedRanges) {
        if other.ranges.isEmpty { return }
        ranges += other.ranges
        isNormal = false
    }

    mutating func contains(_ key: [UInt8]) -> Bool {
        normalize()
        var low = 0
        var high = ranges.count
        while low < high {
            let middle = (low + high) / 2
            if compareBytes(ranges[middle].first, key) <= 0 { low = middle + 1 } else { high = middle }
        }
        return low > 0 && compareBytes(key, ranges[low - 1].end) < 0
    }

    private mutating func normalize() {
        if isNormal { return }
        isNormal = true
        ranges.sort { compareBytes($0.first, $1.first) < 0 }
        var merged: [(first: [UInt8], end: [UInt8])] = []
        for range in ranges {
            if let last = merged.last, compareBytes(range.first, last.end) <= 0 {
                if compareBytes(last.end, range.end) < 0 { merged[merged.count - 1].end = range.end }
            } else {
                merged.append(range)
            }
        }
        ranges = merged
    }
}
