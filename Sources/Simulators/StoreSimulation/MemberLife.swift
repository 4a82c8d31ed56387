/// The events that a member's three threads send each other.
enum ConsensusEvent {
    case messages([Message])
    case proposal(ProposedEntry)
    case withdrawn(RequestID)
    case read(WaitingRead)
    case snapshotReceived(Message, StateImage)
    case snapshotReported(MemberID, succeeded: Bool)
    case unreachable(MemberID)
    case transferLeadership(MemberID)
    case membershipProposal(MembershipProposal)
    case receipt(StageReceipt)
}

enum ApplyEvent {
    case committed([Entry])
    case reads(after: LogIndex, [WaitingRead])
    case serializableRead(WaitingRead)
    case watch(WatchOperation)
    /// For watches that are far behind.
    case historyRead(WatchCatchUpPart)
    case leadership(LeaderView)
    case leadershipConfirmed(at: LogIndex)
    case sendSnapshot(Message)
    case install(SnapshotMetadata, StateImage?)
    case leaseTurn
}

/// A read on its way through a member.
struct WaitingRead {
    enum Asker {
        case client(ClientAddress)
        /// Another member, for the request it knows by the token.
        case member(Int, token: UInt64)
    }
    var question: ReadQuestion
    var asker: Asker
}

/// A member from a start to a crash: the real machines, and the edges that `MemberRuntime` would put around them.
///
/// The three threads are mailboxes with turns on the agenda: whatever arrived before a turn is handled in it, as one
/// batch, and nothing else interleaves with the turn. Crashes fall between turns, while a sync or a flush is under way, or
/// between any two steps of a snapshot's installation.
final class MemberLife {
    enum Thread: UInt8 { case consensus, log, apply, loop }

    /// The kind of step that the log stage waits for.
    enum LogPhase { case idle, syncing, installing, resetting }

    let place: Int
    let number: Int
    let id: MemberID
    unowned let cluster: SimulatedCluster
    let startedAt: Int64
    /// The time from which the consensus thread resends proposals that a leader may have lost. It starts when the cluster's
    /// version has sessions.
    var repeatsProposalsSince = Int64.max
    /// The protocol version of its program.
    let version: ProtocolVersion
    /// The whole process stands still.
    var pausedUntil: Int64 = 0

    // Consensus thread.
    var consensus: ConsensusMachine
    var consensusMail: [ConsensusEvent] = []
    var isConsensusAwake = false
    var stalledUntil: Int64 = 0
    /// The clock at the last tick.
    var lastTick: Int64?
    /// The counter for read tokens. Each life of a member has its own range, so that a late answer to an earlier life
    /// matches no read of this one.
    var nextToken: UInt64
    var waitingReads: [UInt64: WaitingRead] = [:]
    /// Until a leader is known.
    var parked: [ReadToken] = []
    /// Reads that were parked until a leader became known. They are retried after the current effects.
    var retriedReads: [ReadToken] = []
    var askedOfLeader: [UInt64: WaitingRead] = [:]
    /// The commit index last told.
    var knownCommit: LogIndex
    var order = EffectOrder()
    var witness = VerdictWitness()

    // Log thread.
    var log: LogMachine<StateImage>
    var isLogAwake = false
    var logPhase = LogPhase.idle
    /// The write under way holds a vote for another member.
    var isSyncingVote = false

    // Event loop.
    var inline = InlineWork()

    // Apply thread.
    var apply: ApplyMachine<SimulatedHistory>
    var applyMail: [ApplyEvent] = []
    var isApplyAwake = false
    var applyStuckUntil: Int64 = 0
    var readGate = ReadGate<WaitingRead>()
    var watchers: [WatchID: WatchOwner] = [:]
    var progress = ProgressRequests<WatchID>()
    var leaseTurns = 0
    var isReadingHistory = false
    /// Their clients are answered when the lease's checkpoint is cleared.
    var heldRenewals: [RequestID: (asker: WaitingRead.Asker, reply: ClientReply)] = [:]
    var isLeader = false
    var leadingTerm = Term.zero
    var flushing: StateImage?
    var lastFlushed: LogIndex
    var internalRequests: UInt64 = 0
    /// This member was removed. It stays for some elections, since the others may not know yet that they can do without it.
    var leavesAt: Int64?
    /// When this member proposed to raise the alarm for space.
    var alarmRaisedAt: Int64?
    /// When this member last published its attributes, such as its protocol version.
    var publishedAt: Int64?
    var guardedWatches: [GuardedWatch] = []
    var nextLoginTurn: Int64 = 0

    // For the census.
    let startApplied: LogIndex
    var hasCaughtUp = false
    var hasInstalled = false

    /// Starts from what the disk holds, with the same checks as `Storage`'s.
    init(place: Int, number: Int, cluster: SimulatedCluster) throws {
        self.place = place
        self.number = number
        self.cluster = cluster
        id = cluster.ids[place]
        startedAt = cluster.now
        version = cluster.programs.version(of: id)
        nextToken = UInt64(number) << 32
        var disk = cluster.disks[place]
        guard cluster.now >= disk.fullUntil else { throw MemberStop.diskFull }
        if try disk.log.open() { cluster.census.count(.tornWritesDropped) }
        let image = disk.state
        guard disk.log.base.index <= image.applied else {
            throw Violation("the log begins at \(disk.log.base.index), past the state's \(image.applied)")
        }
        if disk.log.term(at: image.applied) != image.term {
            guard image.isInstalled else {
                throw Violation("the log ends before what is applied: \(disk.log.lastIndex) before \(image.applied)")
            }
            disk.log.write(.reset(to: image.applied, term: image.term))
            disk.log.sync()
            cluster.census.count(.interruptedInstallsFinished)
        }
        var hardState = disk.log.hardState
        let commit = hardState.commit
        hardState.commit = commit <= disk.log.lastIndex ? max(image.applied, commit) : image.applied
        if hardState.commit > image.applied { cluster.census.count(.stateRollbacks) }
        apply = try ApplyMachine(
            id: id, history: SimulatedHistory(image.history, on: disk.surface), applied: image.applied,
            term: image.term,
            configuration: image.configuration, speaking: version)
        apply.nearWatchRevisions = cluster.swarm.nearWatchRevisions
        apply.leaseCheckpointInterval = cluster.swarm.leaseCheckpointInterval
        // A member that joins later knows no members until its leader sends a snapshot.
        if apply.members.isEmpty, let founders = cluster.founders(with: id) {
            apply.bootstrap(founders)
            disk.state.history = apply.store.history.content
            disk.state.configuration = apply.configuration
        }
        cluster.disks[place] = disk
        log = LogMachine(id: id, hardState: hardState)
        knownCommit = hardState.commit
        startApplied = image.applied
        lastFlushed = image.applied
        var configuration = cluster.configuration(of: place, life: number)
        configuration.clusterVersion = apply.clusterVersion
        if apply.clusterVersion >= .sessions { repeatsProposalsSince = startedAt }
        consensus = try ConsensusMachine(
            configuration,
            initial: InitialState(
                hardState: hardState, configuration: apply.configuration, base: disk.log.base,
                entries: disk.log.entries,
                applied: image.applied), startCount: UInt64(number) << 32)
        if apply.removedMembers.contains(id) { leave() }
    }

    func leave() { leavesAt = cluster.now + 5 * cluster.swarm.electionTimeout }

    // MARK: Mail

    func post(_ event: ConsensusEvent) {
        consensusMail.append(event)
        if !isConsensusAwake { isConsensusAwake = wake(.consensus) }
    }

    func post(_ receipt: StageReceipt) { post(.receipt(receipt)) }

    func post(_ append: LogAppend<StateImage>) {
        log.enqueue(append)
        if !isLogAwake, !inline.willRun(.log) { isLogAwake = wake(.log) }
    }

    func post(_ event: ApplyEvent) {
        applyMail.append(event)
        if !isApplyAwake, !inline.willRun(.apply) { isApplyAwake = wake(.apply) }
    }

    func wake(_ thread: Thread) -> Bool {
        let delay = cluster.swarm.wakeDelay
        var time = cluster.now + (delay > 0 ? cluster.random.below(delay) : 0)
        if thread == .consensus { time = max(time, stalledUntil) }
        if thread == .apply { time = max(time, applyStuckUntil) }
        cluster.agenda.schedule(.turn(place: place, life: number, thread), at: time)
        return true
    }

    func turn(_ thread: Thread) throws {
        switch thread {
        case .consensus:
            isConsensusAwake = false
            consensusTurn()
        case .log:
            isLogAwake = false
            try logTurn()
        case .apply:
            isApplyAwake = false
            try applyTurn()
        case .loop:
            try loopTurn()
        }
    }

    /// This member's monotonic clock, in nanoseconds.
    var clock: Int64 { cluster.clocks[place].read(at: cluster.now) }
}
