/// The summaries and keys of many records. It has only two allocations, so sorting it counts no references.
public struct HistoryPart: Sendable, Equatable {
    private(set) var summaries: [RecordSummary] = []
    private var keys: [UInt8] = []

    /// An empty part.
    public init() {}

    /// An empty part with space for the records of `other`.
    public init(sizedLike other: HistoryPart) {
        summaries.reserveCapacity(other.summaries.count)
        keys.reserveCapacity(other.keys.count)
    }

    /// The memory that its records take.
    public var byteCount: Int { summaries.count * MemoryLayout<RecordSummary>.stride + keys.count }

    /// Appends a summary, and copies its key out of `bytes`.
    public mutating func append(_ summary: RecordSummary, of bytes: UnsafeRawBufferPointer) {
        var copy = summary
        copy.key = keys.count..<keys.count + summary.key.count
        summaries.append(copy)
        keys.append(contentsOf: summary.key(in: bytes).assumingMemoryBound(to: UInt8.self))
    }

    /// Calls `body` with each summary and its key, sorted by key. The records of one key keep their order.
    func visitInKeyOrder(_ body: (_ summary: RecordSummary, _ key: [UInt8]) -> Void) {
        keys.withUnsafeBytes { keys in
            for summary in sortedSummaries(keys) { body(summary, Array(summary.key(in: keys))) }
        }
    }

    private func sortedSummaries(_ keys: UnsafeRawBufferPointer) -> [RecordSummary] {
        // Eight bytes after the common prefix decide most comparisons, which then need not load the keys.
        let prefix = commonPrefixLength(in: keys)
        var order = summaries.indices.map {
            (digest: Self.digest(of: summaries[$0].key(in: keys), at: prefix), position: $0)
        }
        order.sort { a, b in
            if a.digest != b.digest { return a.digest < b.digest }
            let difference = compareBytes(summaries[a.position].key(in: keys), summaries[b.position].key(in: keys))
            return difference != 0 ? difference < 0 : a.position < b.position
        }
        // Copy them first: in a loop that does nothing else, the CPU waits for many cache misses at once.
        return order.map { summaries[$0.position] }
    }

    private func commonPrefixLength(in keys: UnsafeRawBufferPointer) -> Int {
        guard let first = summaries.first?.key(in: keys) else { return 0 }
        var length = first.count
        for summary in summaries {
            let key = summary.key(in: keys)
            length = min(length, key.count)
            if compareBytes(first, key, count: length) != 0 {
                length = (0..<length).first { first[$0] != key[$0] } ?? 0
            }
        }
        return length
    }

    /// Eight bytes from `offset`, as a number that orders as they do. Bytes past the key's end count as 0.
    private static func digest(of key: UnsafeRawBufferPointer, at offset: Int) -> UInt64 {
        (offset..<offset + 8).reduce(0) { $0 << 8 | ($1 < key.count ? UInt64(key[$1]) : 0) }
    }
}
