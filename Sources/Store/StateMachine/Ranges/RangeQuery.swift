/// A read of a key or a range, with all options of etcd's `RangeRequest`.
public struct RangeQuery: Sendable, Equatable {
    public enum SortOrder: UInt8, Sendable { case none, ascend, descend }
    public enum SortTarget: UInt8, Sendable { case key, version, createRevision, modRevision, value }

    public var key: [UInt8]
    /// See `KeyRange.init(key:rangeEnd:)`.
    public var rangeEnd: [UInt8]
    /// The most records answered; 0 for no limit.
    public var limit: Int64
    /// The revision to read at; 0 or less for the newest.
    public var revision: Int64
    public var sortOrder: SortOrder
    public var sortTarget: SortTarget
    /// May be answered from a member's own state. For the caller; the store answers the same either way.
    public var serializable: Bool
    public var keysOnly: Bool
    public var countOnly: Bool
    /// Bounds on the records' revisions; 0 for none. They do not change `count`.
    public var minModRevision: Int64
    public var maxModRevision: Int64
    public var minCreateRevision: Int64
    public var maxCreateRevision: Int64

    public init(
        key: [UInt8], rangeEnd: [UInt8] = [], limit: Int64 = 0, revision: Int64 = 0, sortOrder: SortOrder = .none,
        sortTarget: SortTarget = .key, serializable: Bool = false, keysOnly: Bool = false, countOnly: Bool = false,
        minModRevision: Int64 = 0, maxModRevision: Int64 = 0, minCreateRevision: Int64 = 0,
        maxCreateRevision: Int64 = 0
    ) {
        self.key = key
        self.rangeEnd = rangeEnd
        self.limit = limit
        self.revision = revision
        self.sortOrder = sortOrder
        self.sortTarget = sortTarget
        self.serializable = serializable
        self.keysOnly = keysOnly
        self.countOnly = countOnly
        self.minModRevision = minModRevision
        self.maxModRevision = maxModRevision
        self.minCreateRevision = minCreateRevision
        self.maxCreateRevision = maxCreateRevision
    }

    public var isFiltered: Bool {
        minModRevision != 0 || maxModRevision != 0 || minCreateRevision != 0 || maxCreateRevision != 0
    }

    func admits(createRevision: Int64, modRevision: Int64) -> Bool {
        (minModRevision == 0 || modRevision >= minModRevision) && (maxModRevision == 0 || modRevision <= maxModRevision)
            && (minCreateRevision == 0 || createRevision >= minCreateRevision)
            && (maxCreateRevision == 0 || createRevision <= maxCreateRevision)
    }
}

public struct RangeResult: Sendable, Equatable {
    /// The store's revision at the read, for the answer's header.
    public var revision: Int64
    /// Encoded `mvccpb.KeyValue`s, ready to be copied into an answer.
    public var kvs: [[UInt8]]
    /// The limit cut records off.
    public var more: Bool
    /// The number of keys in the range, whatever the limit and the filters.
    public var count: Int64

    public init(revision: Int64, kvs: [[UInt8]] = [], more: Bool = false, count: Int64 = 0) {
        self.revision = revision
        self.kvs = kvs
        self.more = more
        self.count = count
    }
}
