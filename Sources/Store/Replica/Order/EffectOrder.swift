/// Performs the single effects of consensus: with sockets and threads in a member, in virtual time in the simulator.
/// ``EffectOrder`` decides the order of the calls. No call may wait for the disk.
public protocol EffectPerformer {
    /// The data of a snapshot that was received and is not installed yet.
    associatedtype Snapshot

    /// Makes the member's new status (leader, commit index, sole read index) known within the process.
    func publishStatus(_ effects: ConsensusEffects)
    /// Sends messages to peers.
    /// - Parameter beforeSync: true if a synced write follows, which must not delay the messages.
    func send(_ messages: [Message], beforeSync: Bool)
    /// Has the apply stage send the state along with this message.
    func sendSnapshot(with message: Message)
    /// Gives committed entries to the apply stage.
    func enqueueCommitted(_ entries: [Entry])
    /// Gives an append to the log stage.
    func enqueueAppend(_ append: LogAppend<Snapshot>)
    /// Gives confirmed reads to the apply stage.
    func enqueueReads(_ reads: ConfirmedReads)
    /// Gives the apply stage ``ConsensusEffects/confirmedLeadership``.
    func enqueueConfirmedLeadership(at index: LogIndex)
    /// Passes a read on to the leader, or keeps it until there is a leader.
    func redirect(_ token: ReadToken, to leader: MemberID)
    /// Tells clients that their proposals will never enter the log.
    func refuse(_ proposals: [(requestID: RequestID, reason: RefusalReason)])
}

/// Decides which effects of consensus happen at once, which wait for the log, and in what order.
/// It belongs to the consensus stage; ``LogMachine`` orders the effects that wait.
public struct EffectOrder: Sendable {
    /// The number of committed batches that travel to the apply stage by way of the log stage.
    private var commitsBehindSync = 0

    public init() {}

    /// Performs all of `effects`.
    /// - Parameter snapshot: the data of the snapshot whose message caused these effects, if any.
    public mutating func perform<Performer: EffectPerformer>(
        _ effects: ConsensusEffects, snapshot: Performer.Snapshot? = nil, by performer: Performer
    ) {
        // The status goes first: a peer that gets the messages may commit more, which outdates the sole read index.
        performer.publishStatus(effects)
        // A leader may write to its disk while its followers write to theirs. (Raft dissertation, 10.2.1.)
        if !effects.messages.isEmpty { performer.send(effects.messages, beforeSync: effects.mustSync) }
        for message in effects.snapshotsToSend { performer.sendSnapshot(with: message) }

        // Committed entries go before the append, because its snapshot replaces the state that they apply to.
        var committedAfterSync: [[Entry]] = []
        if !effects.committed.isEmpty {
            // While one batch waits for a sync, later batches take the same way so that they cannot overtake it.
            if effects.commitMustBeDurableBeforeApply || commitsBehindSync > 0 {
                commitsBehindSync += 1
                committedAfterSync = [effects.committed]
            } else {
                performer.enqueueCommitted(effects.committed)
            }
        }
        if effects.needsAppend || !committedAfterSync.isEmpty {
            var append = LogAppend<Performer.Snapshot>()
            append.hardState = effects.hardState
            append.snapshot = effects.snapshotToInstall.map { ($0, snapshot) }
            append.entries = effects.entriesToAppend
            append.mustSync = effects.mustSync
            append.messages = effects.messagesAfterAppend
            append.committed = committedAfterSync
            append.truncateUpTo = effects.truncateLogUpTo
            performer.enqueueAppend(append)
        }

        for reads in effects.confirmedReads { performer.enqueueReads(reads) }
        if let index = effects.confirmedLeadership { performer.enqueueConfirmedLeadership(at: index) }
        for (token, leader) in effects.redirectedReads { performer.redirect(token, to: leader) }
        if !effects.refusedProposals.isEmpty { performer.refuse(effects.refusedProposals) }
    }

    /// Tells consensus what a later stage has finished.
    /// - Returns: how many of the member's messages to itself consensus refused.
    @discardableResult
    public mutating func deliver(_ receipt: StageReceipt, to machine: inout ConsensusMachine) -> Int {
        switch receipt {
        case .appended(let term, let index, let messagesToSelf):
            if index > .zero { machine.appended(term: term, index: index) }
            return machine.receive(messagesToSelf)
        case .votesSaved(let count): machine.votesSaved(count)
        case .commitsReleased(let count): commitsBehindSync -= count
        case .snapshotInstalled(let index): machine.snapshotInstalled(index: index)
        case .membershipChanged(let change): machine.applyConfChange(change)
        case .clusterVersion(let version): machine.clusterSpeaks(version)
        case .outdated(let proposals): machine.proposalsOutdated(proposals)
        case .applied(let index): machine.applied(upTo: index)
        case .responsive: machine.applyStageResponded()
        case .stateReplaced(let record): machine.stateReplaced(ownSession: record)
        case .flushed(let index, let configuration): machine.stateFlushed(upTo: index, configuration: configuration)
        }
        return 0
    }
}
