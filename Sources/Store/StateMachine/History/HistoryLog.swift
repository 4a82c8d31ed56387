/// The store's revision: `main` counts the transactions that changed something, `sub` the
/// changes within one. The empty store is at main revision 1, as in etcd.
public struct Revision: Hashable, Comparable, Sendable {
    public var main: Int64
    public var sub: Int64
    @inlinable public init(main: Int64, sub: Int64 = 0) {
        self.main = main
        self.sub = sub
    }
    @inlinable public static func < (a: Revision, b: Revision) -> Bool {
        a.main != b.main ? a.main < b.main : a.sub < b.sub
    }
}

/// Reads of the stored history, safe from any thread. Sees what had been committed when it was made, neither more nor less:
/// what a compaction removes meanwhile is still there for it.
public protocol HistoryReader: Sendable {
    /// The encoded `mvccpb.KeyValue` stored at a revision; nil when there is none (compacted).
    func record(at revision: Revision, tombstone: Bool) throws -> [UInt8]?
    /// The records of several puts, in the order of `revisions`. A history on a disk reads those that lie together in one go.
    func records(at revisions: [Revision]) throws -> [[UInt8]?]
    /// Calls `body` with each stored record with `first <= revision <= last`, in order, until it answers false.
    /// The bytes are borrowed for the duration of the call.
    func scan(
        from first: Revision, through last: Revision,
        _ body: (_ revision: Revision, _ tombstone: Bool, _ record: UnsafeRawBufferPointer) throws -> Bool
    ) throws
}

/// The store's backend: the history of all events by revision, and a small table of notes (leases, compaction marks).
/// Two real implementations: RocksDB (`Storage`) and memory (tests, simulator).
///
/// Writes gather in a batch that its owner (the apply machine's driver) commits together with the applied index.
/// Reads through the log itself see the uncommitted batch. Errors thrown are the disk's and fatal for the member.
public protocol HistoryLog {
    associatedtype Reader: HistoryReader
    func reader() -> Reader
    mutating func append(_ revision: Revision, tombstone: Bool, record: [UInt8])
    func record(at revision: Revision, tombstone: Bool) throws -> [UInt8]?
    /// See `HistoryReader.records(at:)`.
    func records(at revisions: [Revision]) throws -> [[UInt8]?]
    func scan(
        from first: Revision, through last: Revision,
        _ body: (_ revision: Revision, _ tombstone: Bool, _ record: UnsafeRawBufferPointer) throws -> Bool
    ) throws
    /// Indexes all records. Call it before anything is written, so that a history on a disk can read ahead.
    func makeIndex() throws -> HistoryIndex
    mutating func remove(_ revision: Revision, tombstone: Bool)
    /// A nil value removes the note.
    mutating func setNote(_ key: [UInt8], _ value: [UInt8]?)
    func readNote(_ key: [UInt8]) throws -> [UInt8]?
    func scanNotes(prefix: [UInt8], _ body: (_ key: [UInt8], _ value: [UInt8]) throws -> Bool) throws
}

extension HistoryReader {
    public func records(at revisions: [Revision]) throws -> [[UInt8]?] {
        try revisions.map { try record(at: $0, tombstone: false) }
    }
}

extension HistoryLog {
    public func makeIndex() throws -> HistoryIndex {
        var index = HistoryIndex()
        try scan(from: Revision(main: 0), through: Revision(main: .max, sub: .max)) { revision, tombstone, record in
            try index.add(RecordSummary(record, at: revision, tombstone: tombstone), of: record)
            return true
        }
        return index
    }

    public func records(at revisions: [Revision]) throws -> [[UInt8]?] {
        try revisions.map { try record(at: $0, tombstone: false) }
    }
}
