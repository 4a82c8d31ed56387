/// A key's entry in the index: its newest revision, and the older ones. 40 bytes, of which there are as many as keys.
struct KeyEntry: Sendable {
    /// The newest record, while the cache has space for it.
    var record: [UInt8]?
    var older: OlderRevisions?
    // Revisions and versions have 48 bits, which last for ninety years of 100,000 changes a second. The spare bits of
    // the first two numbers hold the sub revision, and whether the newest revision is a deletion. Those of the third
    // hold the record's size.
    private var modAndSub: UInt64
    private var createAndSub: UInt64
    private var versionAndSize: UInt64

    private static let mask: UInt64 = 1 << 48 - 1
    /// The highest main revision.
    static let maxRevision = Int64(mask)

    init(created revision: Revision, record: [UInt8]?) {
        self.record = record
        older = nil
        modAndSub = 0
        createAndSub = UInt64(revision.main)
        versionAndSize = 1
        set(revision, isDeletion: false)
        size = RecordSize(recordBytes: record?.count ?? 0)
    }

    private mutating func set(_ revision: Revision, isDeletion: Bool) {
        precondition(revision.main <= Self.maxRevision, "the store is at its last revision")
        let tag = UInt64(truncatingIfNeeded: revision.sub) << 1 | (isDeletion ? 1 : 0)
        modAndSub = UInt64(revision.main) | (tag >> 16) << 48
        createAndSub = createAndSub & Self.mask | tag << 48
    }

    var modMain: Int64 { Int64(modAndSub & Self.mask) }
    var createRevision: Int64 {
        get { Int64(createAndSub & Self.mask) }
        set { createAndSub = createAndSub & ~Self.mask | UInt64(newValue) }
    }
    var revision: Revision { Revision(main: modMain, sub: Int64((modAndSub >> 48) << 15 | (createAndSub >> 49))) }
    var isLive: Bool { createAndSub & 1 << 48 == 0 }
    /// Puts since the key was created; 0 after a deletion.
    var version: Int64 {
        get { Int64(versionAndSize & Self.mask) }
        set { versionAndSize = versionAndSize & ~Self.mask | UInt64(newValue) & Self.mask }
    }
    /// The size of the newest revision's record, cached or not.
    var size: RecordSize {
        get { RecordSize(bits: UInt16(versionAndSize >> 48)) }
        set { versionAndSize = versionAndSize & Self.mask | UInt64(newValue.bits) << 48 }
    }
    var newest: OlderRevision { OlderRevision(revision, tombstone: !isLive, size: size) }

    /// Bytes of memory that a record takes: an array has 32 beside its elements.
    static func memory(of record: [UInt8]) -> Int { 32 + record.count }
    var recordMemory: Int { record.map(Self.memory) ?? 0 }
    var revisionCount: Int { 1 + (older?.count ?? 0) }

    /// The key's state as of a main revision: nil when it had none yet (or compaction dropped it).
    func newest(atOrBelow main: Int64) -> OlderRevision? {
        if modMain <= main { return newest }
        return older?.newest(atOrBelow: main)
    }

    /// The live revision before main revision `main`, whose value an event's `prev_kv` shows.
    func previous(of main: Int64) -> Revision? {
        guard let before = newest(atOrBelow: main - 1), !before.isTombstone else { return nil }
        return before.revision
    }

    private mutating func retire() {
        let retired = newest
        if older == nil { older = OlderRevisions(retired) } else { older?.append(retired) }
    }

    /// The entry after a put; `createRevision` and `version` continue, or begin again after a deletion.
    mutating func put(at new: Revision) {
        let wasLive = isLive
        retire()
        set(new, isDeletion: false)
        createRevision = wasLive ? createRevision : new.main
        version = wasLive ? version + 1 : 1
    }

    mutating func delete(at new: Revision) {
        retire()
        set(new, isDeletion: true)
        createRevision = 0
        version = 0
        record = nil
    }

    /// For an entry whose only known revision is a deletion.
    mutating func markDeleted() {
        set(revision, isDeletion: true)
        createRevision = 0
        version = 0
    }

    /// Drops the oldest revisions; at least the newest stays.
    mutating func removeOldest(_ count: Int) {
        guard count > 0, let olderCount = older?.count else { return }
        if count == olderCount { older = nil } else { older?.removeFirst(count) }
    }
}
