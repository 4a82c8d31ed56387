/// The keys, leases and revision of a history's records. It needs no notes, so it can grow while a snapshot arrives.
public struct HistoryIndex: Sendable {
    private(set) var keys = KeyIndex()
    /// The lease that each live key names, if any.
    private(set) var leaseOfKey: [[UInt8]: Int64] = [:]
    private(set) var revision: Int64 = 1

    /// The index of an empty history.
    public init() {}

    /// Adds the history's next record. Throws, and changes nothing, if it is out of order.
    public mutating func add(_ summary: RecordSummary, of record: UnsafeRawBufferPointer) throws(CodecError) {
        try advance(to: summary.revision.main)
        restore(summary, key: Array(summary.key(in: record)))
    }

    /// Adds the history's next records. Throws if they are out of order, and must not be used then.
    ///
    /// In the history's order, each record would go to another leaf of the index and miss the CPU's cache several
    /// times. Keys are independent of each other, so the order of the keys gives the same index.
    public mutating func add(_ part: HistoryPart) throws(CodecError) {
        for summary in part.summaries { try advance(to: summary.revision.main) }
        part.visitInKeyOrder { restore($0, key: $1) }
    }

    private mutating func advance(to next: Int64) throws(CodecError) {
        guard next >= revision else { throw CodecError("revision \(next) follows \(revision) in the history") }
        revision = next
    }

    private mutating func restore(_ record: RecordSummary, key: [UInt8]) {
        keys.restore(
            key, at: record.revision, createRevision: record.createRevision, version: record.version,
            tombstone: record.tombstone, recordBytes: record.byteCount)
        if !record.tombstone, record.lease != 0 {
            leaseOfKey[key] = record.lease
        } else if !leaseOfKey.isEmpty {
            leaseOfKey[key] = nil
        }
    }
}
