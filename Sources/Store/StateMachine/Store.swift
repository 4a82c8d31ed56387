/// A member's keys, revisions, leases and users. It applies commands and answers reads, and keeps its records in `History`.
public struct Store<History: HistoryLog> {
    public var history: History
    var core: StoreCore
    /// The users and roles. The store does not consult them itself: its owner asks ``refusal(of:by:)`` first.
    public private(set) var auth: AuthState

    /// Rebuilds the index, the leases and the marks from what the history holds.
    ///
    /// - Parameter cacheBytes: the most memory that the newest records may take. Writes alone fill a quarter of it.
    /// - Throws: what the history throws; `CodecError` for a record that is none.
    public init(history: History, cacheBytes: Int = 64 << 20) throws {
        self.history = history
        auth = try AuthState(notesOf: history)
        core = StoreCore()
        core.cache = RecordCache(limit: cacheBytes)
        try core.rebuild(from: history)
        try rebuildRoster()
    }

    /// Becomes the store of another history. The old index goes first, so that a scan can use its memory.
    /// After an error the store must not be used.
    public mutating func replaceHistory(with history: History) throws {
        let cacheBytes = core.cache.limit
        core = StoreCore()
        self = try Store(history: history, cacheBytes: cacheBytes)
    }

    /// The newest main revision; 1 for an empty store.
    public var revision: Int64 { core.revision }

    /// Reads below it are refused; -1 when never compacted.
    public var compactedRevision: Int64 { core.compactedRevision }

    /// About what is in use of the history's files: its records without those that a compaction has removed, the leases, and a page of other
    /// notes.
    public var storedBytes: Int { core.index.storedBytes + core.leases.count * StoreNote.leaseBytes + 4096 }

    /// The number of keys that live now.
    public var keyCount: Int { core.index.liveCount }

    /// The leases. Time passes for them through this, on the leader; what the log decides (grants, revocations,
    /// checkpoints, attached keys) comes through `apply` alone.
    public var leases: LeaseTable {
        _read { yield core.leases }
        _modify { yield &core.leases }
    }

    /// The active alarms, by kind, then by member.
    public var alarms: [Alarm] { core.alarms.active }

    /// Applies a command. The static rules (`StoreCommand.validate`) were checked before it was proposed.
    public mutating func apply(_ command: StoreCommand) throws -> CommandOutcome {
        let first = core.events.count
        let outcome = try Self.apply(command, &core, history)
        for index in first..<core.events.count {
            history.append(
                core.events[index].revision, tombstone: core.events[index].isDelete, record: core.events[index].record)
        }
        writeNotes()
        return outcome
    }

    /// Applies an auth command. It leaves the store's revision alone, and no alarm forbids it.
    /// - Returns: nil, or why the command changed nothing.
    public mutating func apply(auth command: AuthCommand) -> AuthError? {
        let (wasEnabled, formerRevision) = (auth.isEnabled, auth.revision)
        var changes = AuthState.Changes()
        if let error = auth.apply(command, &changes) { return error }
        if auth.isEnabled != wasEnabled || auth.revision != formerRevision { auth.record(changes, in: &history) }
        return nil
    }

    /// Reads the ``Roster`` from the keys, or drops it if logins are off. Call it when logins were switched.
    public mutating func rebuildRoster() throws {
        auth.roster = auth.isEnabled ? try Roster(of: core) { [history] in try history.records(at: $0) } : Roster()
    }

    /// Brings the ``Roster`` up to date. While logins are on, call it after each command and before ``takeEvents()``.
    public mutating func updateRoster() throws -> Roster.Change { try auth.roster.follow(core.events) }

    /// Decides a request by the present users, roles and leases; nil if it is permitted.
    public func refusal(of request: AccessRequest, by caller: Caller) -> AuthError? {
        auth.isEnabled ? auth.refusal(of: request, by: caller, leases: core.leases) : nil
    }

    // This is a static function so that the closure can borrow the history while the core is mutated.
    private static func apply(_ command: StoreCommand, _ core: inout StoreCore, _ history: History) throws
        -> CommandOutcome
    {
        try core.apply(command) { try history.records(at: $0) }
    }

    private mutating func writeNotes() {
        if core.notes.isEmpty { return }
        for (key, value) in core.notes { history.setNote(key, value) }
        core.notes.removeAll(keepingCapacity: true)
    }

    /// The changes applied since this was last called, in order of revision. They are kept until taken.
    public mutating func takeEvents() -> [StoreEvent] {
        let taken = core.events
        core.events = []
        // Batches are much alike, and growing step by step would copy the events each time.
        if taken.count > 1 { core.events.reserveCapacity(min(taken.count, 1024)) }
        return taken
    }

    /// Answers a read. Its revision is that of the last applied command.
    public func range(_ query: RangeQuery) throws -> Result<RangeResult, StoreError> {
        try core.read(at: core.revision)(query) { try history.records(at: $0) }
    }

    /// Answers a read, unless that takes more `Effort`: then nil, and a view answers it on another thread.
    /// Records that were read from the history stay in the cache.
    public mutating func range(_ query: RangeQuery, effort: Int) throws -> Result<RangeResult, StoreError>? {
        let (result, fetched) = try brieflyRead(query, effort)
        if !fetched.isEmpty { try core.remember(fetched) }
        return result
    }

    /// Answers a read from memory, unless that takes more `Effort`, or the history: then nil.
    public func rangeFromMemory(_ query: RangeQuery, effort: Int) -> Result<RangeResult, StoreError>? {
        var read = core.read(at: core.revision)
        read.effort = effort
        return try? read(query) { _ in throw Effort.Exceeded() }
    }

    /// Looks up one key as it is now, without the history. Returns nil for any other query.
    public func lookUp(_ query: RangeQuery) -> KeyLookup? { core.read(at: core.revision).lookUp(query) }

    // This is a separate function so that its reference to the index is released before the caller changes the cache, which
    // would otherwise copy the index's nodes.
    private func brieflyRead(
        _ query: RangeQuery, _ effort: Int
    ) throws -> (Result<RangeResult, StoreError>?, fetched: [[UInt8]]) {
        var read = core.read(at: core.revision)
        read.effort = effort
        var fetched: [[UInt8]] = []
        do {
            let result = try read(query) { revisions in
                let records = try history.records(at: revisions)
                // A large read must not evict the records that other clients read singly.
                if revisions.count <= 16 || core.cache.canGrow { fetched += records.compactMap(\.self) }
                return records
            }
            return (result, fetched)
        } catch is Effort.Exceeded {
            return (nil, [])
        }
    }

    /// About how many keys a transaction that only reads would look at.
    public func keysRead(by transaction: TransactionCommand) -> Int { core.index.keysRead(by: transaction) }

    /// Answers a transaction that writes nothing (`TransactionCommand.isReadOnly`), without a log entry.
    public func readTransaction(_ transaction: TransactionCommand) throws -> Result<TransactionResult, StoreError> {
        try read(transaction, within: nil)
    }

    /// Answers a read-only transaction, or returns nil if that takes more than `effort`. A view then answers it on another
    /// thread.
    public func readTransaction(
        _ transaction: TransactionCommand, effort: Int
    ) throws -> Result<TransactionResult, StoreError>? {
        guard keysRead(by: transaction) <= effort else { return nil }
        do {
            return try read(transaction, within: Effort(left: effort))
        } catch is Effort.Exceeded {
            return nil
        }
    }

    private func read(
        _ transaction: TransactionCommand, within effort: Effort?
    ) throws -> Result<TransactionResult, StoreError> {
        precondition(transaction.isReadOnly, "a transaction that writes goes through the log")
        var copy = core
        var write = StoreCore.Write(begin: core.revision, effort: effort)
        return try copy.transact(transaction, &write) { try history.records(at: $0) }
    }

    /// A view of the store as it is now, for reads from any thread. Take it after the history's batch was committed: the view
    /// reads what was committed, also when a compaction removes it meanwhile. Making one is cheap, keeping it is not: while it lives, the first change to each index node copies
    /// that node, so hold a view for a batch of reads and let it go.
    public func view() -> StoreView<History.Reader> {
        StoreView(read: core.read(at: core.revision), history: history.reader())
    }

    /// Puts records that a read brought from the history into the cache, as far as they still are their keys' newest.
    public mutating func remember(_ records: [[UInt8]]) throws { try core.remember(records) }

    /// True while a compaction has records left to remove.
    public var isCompacting: Bool { core.compaction.cursor != nil }

    /// Removes a slice of what the last compaction made unreachable: at most `budget` records. How far it has come is no part of
    /// the state that members agree on; after a restart it goes on.
    ///
    /// - Returns: true if there is more to do.
    public mutating func compactStep(budget: Int) -> Bool {
        precondition(budget > 0)
        for (revision, tombstone) in core.compactStep(budget: budget) {
            history.remove(revision, tombstone: tombstone)
        }
        writeNotes()
        return isCompacting
    }

    /// The checksum of the state at a revision (0: the newest), equal to what etcd computes for the same history.
    public func hashKV(revision: Int64 = 0) throws -> Result<HashKVResult, StoreError> {
        try core.read(at: core.revision).hashKV(revision) { try history.scan(from: $0, through: $1, $2) }
    }

    /// The record at a revision, for an event's `prev_kv`; nil when compacted.
    func record(at revision: Revision) throws -> [UInt8]? { try history.record(at: revision, tombstone: false) }
}

extension Store: Sendable where History: Sendable {}

/// The store as of one moment, readable from any thread.
public struct StoreView<Reader: HistoryReader>: Sendable {
    let read: RangeRead
    let history: Reader

    public var revision: Int64 { read.currentRevision }
    public var compactedRevision: Int64 { read.compactedRevision }

    /// As `Store.range`.
    public func range(_ query: RangeQuery) throws -> Result<RangeResult, StoreError> {
        try read(query) { try history.records(at: $0) }
    }

    /// The same read, record by record: nothing is held but what `body` keeps, unless the query sorts.
    public func visit(
        _ query: RangeQuery, _ body: ([UInt8]) throws -> Void
    ) throws -> Result<RangeExtent, StoreError> {
        try read.visit(query, { try history.records(at: $0) }, body)
    }

    /// As `Store.readTransaction`.
    public func readTransaction(_ transaction: TransactionCommand) throws -> Result<TransactionResult, StoreError> {
        precondition(transaction.isReadOnly, "a view cannot be written to")
        var core = StoreCore()
        core.index = read.index
        core.revision = read.currentRevision
        core.compactedRevision = read.compactedRevision
        var write = StoreCore.Write(begin: core.revision)
        return try core.transact(transaction, &write) { try history.records(at: $0) }
    }

    /// As `Store.hashKV`.
    public func hashKV(revision: Int64 = 0) throws -> Result<HashKVResult, StoreError> {
        try read.hashKV(revision) { try history.scan(from: $0, through: $1, $2) }
    }
}
