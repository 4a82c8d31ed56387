/// The numbers of a record of the history. With its key, they are all that the index and the leases are rebuilt from.
public struct RecordSummary: Sendable, Equatable {
    /// The record's place in the history.
    public let revision: Revision
    /// Whether it records a deletion.
    public let tombstone: Bool
    /// The place of the key: in the record, or among the keys of a ``HistoryPart``.
    public internal(set) var key: Range<Int>
    let createRevision: Int64
    let version: Int64
    let lease: Int64
    /// The size of the whole record.
    let byteCount: Int

    /// Reads an encoded ``KeyValueRecord``, and refuses numbers that the index cannot hold.
    public init(_ record: UnsafeRawBufferPointer, at revision: Revision, tombstone: Bool) throws(CodecError) {
        let layout = try KeyValueLayout(record)
        guard revision.main <= KeyEntry.maxRevision, layout.createRevision >= 0, layout.createRevision <= revision.main,
            0...KeyEntry.maxRevision ~= layout.version
        else { throw CodecError("the record of revision \(revision.main) has impossible revisions") }
        self.revision = revision
        self.tombstone = tombstone
        key = layout.key
        createRevision = layout.createRevision
        version = layout.version
        lease = layout.lease
        byteCount = record.count
    }

    /// The key, given the bytes that hold it.
    func key(in bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes[key])
    }
}
