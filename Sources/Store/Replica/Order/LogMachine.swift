/// A single action of the log stage.
public enum LogStep<Snapshot> {
    /// Write one record and sync it.
    case write(HardState?, [Entry])
    /// Have the apply stage replace the state, and wait until the new state is durable.
    case installState(SnapshotMetadata, Snapshot?)
    /// Empty the log so that it begins after the snapshot, then write one record and sync it.
    case reset(SnapshotMetadata, HardState, [Entry])
    /// The next steps may give the apply stage work. Claim that stage unless more appends wait; see ``StageRunner``.
    case claimApply
    /// Give committed entries to the apply stage.
    case apply([Entry])
    /// Send messages to peers.
    case send([Message])
    /// Give consensus a receipt.
    case report(StageReceipt)
    /// Run the apply stage if it was claimed.
    case runApply
    /// Record beside the log how far it is synced. The record may lag, so nobody waits for it.
    case writeWitness
    /// Drop the entries up to this index.
    case truncate(upTo: LogIndex)
}

/// Turns appends into the steps of the log stage. Appends that wait together share one synced write.
///
/// The driver asks for a step only when the previous step is complete. All promises about durability rest on that rule:
/// a vote or an acknowledgement is a step behind the write that it depends on. (Raft dissertation, 3.8.)
public struct LogMachine<Snapshot> {
    private let id: MemberID
    /// Groups of appends that have no steps yet. A snapshot is always a group of its own.
    private var groups: [LogAppend<Snapshot>] = []
    /// The steps of the current group; those before `position` were handed out.
    private var steps: [LogStep<Snapshot>] = []
    private var position = 0
    /// The newest hard state, written or not.
    private var hardState: HardState
    private var isHardStateWritten = true
    private var endsInEntries = false
    /// The bytes of payload in the last of `groups`.
    private var gatheredBytes = 0

    /// A group takes no more appends at this size. A larger write saves no time, and its first entries could be applied
    /// while the rest is written.
    public static var groupBytes: Int { 2 << 20 }

    /// - Parameter hardState: the hard state that the log holds.
    public init(id: MemberID, hardState: HardState) {
        self.id = id
        self.hardState = hardState
    }

    /// The steps of the current group that are still to come.
    public var comingSteps: ArraySlice<LogStep<Snapshot>> { steps[position...] }

    /// Whether the log holds the newest hard state and ends in a record without entries.
    public var isAtRest: Bool { isHardStateWritten && !endsInEntries }

    /// Adds an append behind all earlier ones.
    public mutating func enqueue(_ append: LogAppend<Snapshot>) {
        let bytes = append.entries.reduce(0) { $0 + $1.payload.count }
        // No write may move across a snapshot, in either direction.
        if append.snapshot == nil, let last = groups.indices.last, groups[last].snapshot == nil,
            bytes == 0 || gatheredBytes < Self.groupBytes
        {
            groups[last].merge(append)
            gatheredBytes += bytes
        } else {
            groups.append(append)
            gatheredBytes = bytes
        }
    }

    /// Writes the hard state alone, so that an idle log ends in a record whose loss costs nothing.
    /// Does nothing while appends wait.
    public mutating func comeToRest() {
        guard !isAtRest, groups.isEmpty else { return }
        var append = LogAppend<Snapshot>()
        append.hardState = hardState
        append.mustSync = true
        enqueue(append)
    }

    /// The next step; nil if nothing is left to do.
    public mutating func nextStep() -> LogStep<Snapshot>? {
        while position == steps.count {
            steps.removeAll(keepingCapacity: true)
            position = 0
            if groups.isEmpty { return nil }
            let group = groups.removeFirst()
            if let snapshot = group.snapshot {
                planInstallation(of: snapshot.metadata, snapshot.data, group)
            } else {
                planWrite(group)
            }
            if let index = group.truncateUpTo { steps.append(.truncate(upTo: index)) }
        }
        position += 1
        return steps[position - 1]
    }

    private mutating func planWrite(_ group: LogAppend<Snapshot>) {
        if let newer = group.hardState {
            hardState = newer
            isHardStateWritten = false
        }
        if group.mustSync {
            steps.append(.write(isHardStateWritten ? nil : hardState, group.entries))
            isHardStateWritten = true
            endsInEntries = !group.entries.isEmpty
        }
        if !(group.entries.isEmpty && group.messages.isEmpty && group.committed.isEmpty) {
            // While more is to be written, the apply stage works on its own thread.
            if groups.isEmpty { steps.append(.claimApply) }
            planRelease(of: group.committed)
            planAcknowledgements(of: group)
            if groups.isEmpty { steps.append(.runApply) }
        }
        if group.mustSync { steps.append(.writeWitness) }
    }

    private mutating func planInstallation(
        of metadata: SnapshotMetadata, _ data: Snapshot?, _ group: LogAppend<Snapshot>
    ) {
        // Write the term first, because a start refuses a log whose term is older than the snapshot's. Hold the commit
        // index back: until the reset it would cover entries of the old log that may never have been committed.
        let former = hardState.commit
        let committed = group.committed.last?.last?.index ?? former
        hardState = group.hardState ?? hardState
        steps.append(.write(HardState(term: hardState.term, vote: hardState.vote, commit: max(former, committed)), []))
        steps.append(.writeWitness)
        // These entries precede the snapshot and waited only for the hard state.
        planRelease(of: group.committed)
        // Replace the state before the log. After a crash in between, the next start sees the newer state and resets
        // the log. The other order would leave neither a log nor a state.
        steps.append(.installState(metadata, data))
        steps.append(.reset(metadata, hardState, group.entries))
        isHardStateWritten = true
        endsInEntries = !group.entries.isEmpty
        steps.append(.report(.snapshotInstalled(metadata.index)))
        planAcknowledgements(of: group)
    }

    private mutating func planRelease(of committed: [[Entry]]) {
        if committed.isEmpty { return }
        for entries in committed { steps.append(.apply(entries)) }
        // The receipt goes last, because it lets consensus send later entries straight to the apply stage.
        steps.append(.report(.commitsReleased(committed.count)))
    }

    private mutating func planAcknowledgements(of group: LogAppend<Snapshot>) {
        let toPeers = group.messages.filter { $0.to != id }
        if !toPeers.isEmpty { steps.append(.send(toPeers)) }
        let votes = group.messages.count(where: \.grantsVote)
        if votes > 0 { steps.append(.report(.votesSaved(votes))) }
        let toSelf = group.messages.filter { $0.to == id }
        let last = group.entries.last
        if last != nil || !toSelf.isEmpty {
            steps.append(
                .report(.appended(term: last?.term ?? .zero, index: last?.index ?? .zero, messagesToSelf: toSelf)))
        }
    }
}

extension Message {
    var grantsVote: Bool { kind == .voteResponse && !reject }
}
