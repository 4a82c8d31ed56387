/// A request to the log stage: the data to write, and the effects that wait until the data is durable.
public struct LogAppend<Snapshot> {
    /// The term, vote and commit index, if any of them changed.
    public var hardState: HardState?
    /// A snapshot to install before `entries` are written.
    public var snapshot: (metadata: SnapshotMetadata, data: Snapshot?)?
    /// These entries replace all that the log holds from their first index on.
    public var entries: [Entry] = []
    /// False if only the commit index moved. It can wait for the next write, because a restart learns it again.
    public var mustSync = false
    /// These messages leave when the write is durable.
    public var messages: [Message] = []
    /// These batches are applied when the write is durable; see ``ConsensusEffects/commitMustBeDurableBeforeApply``.
    public var committed: [[Entry]] = []
    /// The log may drop its entries up to this index.
    public var truncateUpTo: LogIndex?

    public init() {}

    /// Adds a later append, so that one sync serves both. Neither may hold a snapshot.
    mutating func merge(_ later: LogAppend) {
        if let newer = later.hardState { hardState = newer }
        mustSync = mustSync || later.mustSync
        entries.overwriteTail(with: later.entries)
        messages.append(contentsOf: later.messages)
        committed.append(contentsOf: later.committed)
        if let index = later.truncateUpTo { truncateUpTo = index }
    }
}

extension LogAppend: Sendable where Snapshot: Sendable {}

extension [Entry] {
    /// Appends entries as a log does: a new leader's entries replace those from the same index on.
    mutating func overwriteTail(with later: [Entry]) {
        guard let first = later.first else { return }
        while let last, last.index >= first.index { removeLast() }
        if isEmpty { self = later } else { append(contentsOf: later) }
    }
}
