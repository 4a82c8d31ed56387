/// The keys, leases and revision of a history's records. It needs no notes, so it can grow while a snapshot arrives.
public struct HistoryIndex: Sendable {
    private(set) var keys = KeyIndex()
    /// The lease that each live key names, if any.
    private(set) var leaseOfKey: [[UInt8]: Int64] = [:]
    private(set) var revision: Int64 = 1

    /// The index of an empty history.
    public init() {}

    /// Adds the history's next record. Throws, and changes nothing, if it is out of order.
    public mutating func add(_ record: RecordSummary) throws(CodecError) {
        guard record.revision.main >= revision else {
            throw CodecError("revision \(record.revision.main) follows \(revision) in the history")
        }
        keys.restore(
            record.key, at: record.revision, createRevision: record.createRevision, version: record.version,
            tombstone: record.tombstone, recordBytes: record.byteCount)
        if !record.tombstone, record.lease != 0 {
            leaseOfKey[record.key] = record.lease
        } else if !leaseOfKey.isEmpty {
            leaseOfKey[record.key] = nil
        }
        revision = record.revision.main
    }
}
