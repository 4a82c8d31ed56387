/// The ordered index of all keys: a B+ tree whose inner nodes count the live keys below them, so that counting a range
/// costs O(log n) where a scan would visit it.
///
/// It is a value: copying it is O(1), and a mutation copies only the nodes on its path that another copy still shares.
/// Deleted keys stay, as not live, until `compact` drops them.
///
/// The newest records live in the entries themselves, which makes the index the cache of values too, shared with every
/// copy: `cachedBytes` says how much they take and `evict` sheds them in key order.
struct KeyIndex: Sendable {
    private var root = IndexNode(leaf: true)
    /// Keys, deleted ones included.
    private(set) var count = 0
    /// The memory that the records held in entries take.
    private(set) var cachedBytes = 0
    /// About what the records of all revisions take in a file, cached or not.
    private(set) var storedBytes: Int {
        get { root.storedBytes }
        set {
            IndexNode.makeUnique(&root)
            root.storedBytes = newValue
        }
    }

    var liveCount: Int { root.liveCount }

    /// The state that a change replaced.
    struct Effect {
        /// The key's revision before this transaction's, if it lived; see `KeyEntry.previous(of:)`.
        var previous: Revision?
        /// The record at `previous`, if it was cached.
        var previousRecord: [UInt8]?

        init() {}

        init(_ entry: KeyEntry, before revision: Revision) {
            if entry.modMain < revision.main {
                guard entry.isLive else { return }
                previous = entry.revision
                previousRecord = entry.record
            } else {
                previous = entry.previous(of: revision.main)
            }
        }
    }

    func entry(_ key: [UInt8]) -> KeyEntry? {
        var node = root
        var known = 0
        while !node.isLeaf {
            let child = node.child(of: key, known: known)
            known = child.known
            node = node.children[child.index]
        }
        let (position, found) = node.lowerBound(key, known: known)
        return found ? node.entries[position] : nil
    }

    /// Makes `revision` the key's newest and remembers the record that `encode(createRevision, version)` makes for it.
    mutating func put(
        _ key: [UInt8], at revision: Revision, encode: (_ createRevision: Int64, _ version: Int64) -> [UInt8]
    ) -> Effect {
        var effect = Effect()
        var cached = 0
        var added = 0
        var stored = 0
        upsert(key) {
            added = 1
            let created = KeyEntry(created: revision, record: encode(revision.main, 1))
            cached = created.recordMemory
            stored = created.size.storedBytes
            return created
        } change: { entry in
            effect = Effect(entry, before: revision)
            entry.put(at: revision)
            let record = encode(entry.createRevision, entry.version)
            entry.size = RecordSize(recordBytes: record.count)
            stored = entry.size.storedBytes
            cached = KeyEntry.memory(of: record) - entry.recordMemory
            entry.record = record
        }
        count += added
        cachedBytes += cached
        storedBytes += stored
        return effect
    }

    /// Marks a key as deleted, and returns its state before this transaction. The key must be live.
    mutating func delete(_ key: [UInt8], at revision: Revision) -> Effect {
        var effect = Effect()
        var freed = 0
        let size = RecordSize(recordBytes: KeyValueRecord.deletionBytes(of: key))
        change(key) { entry in
            effect = Effect(entry, before: revision)
            freed = entry.recordMemory
            entry.delete(at: revision)
            entry.size = size
        }
        cachedBytes -= freed
        storedBytes += size.storedBytes
        return effect
    }

    /// Adds a record found in the history at start; the revisions of a key come in ascending order.
    mutating func restore(
        _ key: [UInt8], at revision: Revision, createRevision: Int64, version: Int64, tombstone: Bool, recordBytes: Int
    ) {
        var added = 0
        let size = RecordSize(recordBytes: recordBytes)
        func describe(_ entry: inout KeyEntry) {
            if !tombstone {
                // Take these numbers from the record. Counting the key's records would be wrong if a compaction has removed
                // earlier ones.
                entry.createRevision = createRevision
                entry.version = version
            }
            entry.size = size
        }
        upsert(key) {
            added = 1
            var entry = KeyEntry(created: revision, record: nil)
            if tombstone { entry.markDeleted() }
            describe(&entry)
            return entry
        } change: { entry in
            if tombstone { entry.delete(at: revision) } else { entry.put(at: revision) }
            describe(&entry)
        }
        count += added
        storedBytes += size.storedBytes
    }

    /// Puts a record that a reader fetched from the history back into the cache, if it still is the key's newest.
    mutating func remember(_ record: [UInt8], of key: [UInt8], modRevision: Int64) {
        guard let current = entry(key), current.isLive, current.record == nil, current.modMain == modRevision else {
            return
        }
        change(key) { $0.record = record }
        cachedBytes += KeyEntry.memory(of: record)
    }

    /// Drops the key's oldest revisions, or the key altogether when all are named.
    mutating func removeOldest(_ removed: Int, of key: [UInt8]) {
        guard let current = entry(key) else { return }
        current.visitOldest(removed) { storedBytes -= $0.size.storedBytes }
        if removed < current.revisionCount {
            change(key) { $0.removeOldest(removed) }
            return
        }
        precondition(!current.isLive, "compaction never drops a live key")
        IndexNode.makeUnique(&root)
        root.remove(key)
        let stored = storedBytes
        while !root.isLeaf, root.children.count == 1 { root = root.children[0] }
        storedBytes = stored
        count -= 1
    }

    /// Drops cached records of the leaf that holds `cursor` (all keys at or after it) whose revision is at most
    /// `mainRevision`; answers where the next leaf begins, nil after the last.
    mutating func evict(at cursor: [UInt8], writtenBefore mainRevision: Int64) -> [UInt8]? {
        IndexNode.makeUnique(&root)
        var node = root
        var next: [UInt8]?
        while !node.isLeaf {
            let index = node.childIndex(of: cursor)
            if index < node.keys.count { next = node.keys[index] }
            IndexNode.makeUnique(&node.children[index])
            node = node.children[index]
        }
        cachedBytes -= node.dropRecords(writtenBefore: mainRevision)
        return next
    }

    private mutating func upsert(_ key: [UInt8], create: () -> KeyEntry, change: (inout KeyEntry) -> Void) {
        IndexNode.makeUnique(&root)
        if let split = root.upsert(key, create: create, change: change) { root = IndexNode(over: root, split) }
    }

    /// Changes the entry of a key that is in the index.
    private mutating func change(_ key: [UInt8], _ body: (inout KeyEntry) -> Void) {
        upsert(key, create: { preconditionFailure("the key was looked up before") }, change: body)
    }

    /// The number of live keys in the range, from the counts in the nodes.
    func countLive(in range: KeyRange) -> Int {
        switch range.end {
        case .single: entry(range.key)?.isLive == true ? 1 : 0
        case .before(let last): max(0, root.liveRank(of: last) - root.liveRank(of: range.key))
        case .unbounded: root.liveCount - root.liveRank(of: range.key)
        }
    }

    /// Calls `body` with each key of the range in order, deleted ones included, until it answers false.
    ///
    /// Without `needsDeleted`, subtrees that have only deleted keys are skipped. Otherwise finding the first key of a queue
    /// would pass every key that was taken from it since the last compaction.
    func visit(_ range: KeyRange, needsDeleted: Bool = true, _ body: (_ key: [UInt8], _ entry: KeyEntry) throws -> Bool)
        rethrows
    {
        if case .single = range.end {
            if let entry = entry(range.key) { _ = try body(range.key, entry) }
            return
        }
        try visitLeaves(range, needsDeleted: needsDeleted) { leaf, positions in
            try positions.allSatisfy { try body(leaf.keys[$0], leaf.entries[$0]) }
        }
    }

    /// Lends `body` the entries of the range in order, one leaf at a time, until it answers false. Deleted keys may be
    /// among them.
    func visitEntries(_ range: KeyRange, _ body: (UnsafeBufferPointer<KeyEntry>) throws -> Bool) rethrows {
        try visitLeaves(range, needsDeleted: false) { leaf, positions in
            try leaf.entries.withUnsafeBufferPointer { try body(UnsafeBufferPointer(rebasing: $0[positions])) }
        }
    }

    private func visitLeaves(
        _ range: KeyRange, needsDeleted: Bool, _ body: (_ leaf: IndexNode, _ positions: Range<Int>) throws -> Bool
    ) rethrows {
        if range.isEmpty { return }
        let last: [UInt8]? =
            switch range.end {
            case .single: range.key + [0]
            case .before(let last): last
            case .unbounded: nil
            }
        _ = try root.visitLeaves(from: range.key, before: last, needsDeleted: needsDeleted, body)
    }
}
