import ByteCoding

/// Names a group of reads that wait for one confirmed index. The driver chooses the value.
public struct ReadToken: Hashable, Sendable {
    public var rawValue: UInt64
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// The work that ``ConsensusMachine`` asks for. ``EffectOrder`` decides the order in which it is done.
public struct ConsensusEffects: Sendable {
    /// Term, vote and commit index; durable with `entriesToAppend`.
    public var hardState: HardState?
    /// Install this snapshot in the state and the log before the entries are written. Then call
    /// ``ConsensusMachine/snapshotInstalled(index:)``.
    public var snapshotToInstall: SnapshotMetadata?
    public var entriesToAppend: [Entry] = []
    /// Entries, term or vote changed (or a commit index that must survive before it is applied): the write is synced
    /// before `messagesAfterAppend` leave. Otherwise only the commit index moved, and it may ride with a later write.
    public var mustSync = false
    /// These messages may leave before the entries are durable. (Dissertation, 10.2.1.)
    public var messages: [Message] = []
    /// These messages leave when the entries and the hard state are durable. Some may be addressed to this member.
    public var messagesAfterAppend: [Message] = []
    /// The entries to apply. They come in log order, each exactly once, and are durable in the local log.
    public var committed: [Entry] = []
    /// `committed` holds a membership change. Neither it nor later entries are applied before this and all earlier hard
    /// states are durable, or a restarted member could campaign with the old majority. (etcd-io/raft issues 456 and
    /// 469.)
    public var commitMustBeDurableBeforeApply = false
    /// Messages to followers that need the state. The transport sends the state along with each message.
    public var snapshotsToSend: [Message] = []
    /// Reads that may be answered once the index is applied.
    public var confirmedReads: [ConfirmedReads] = []
    /// A majority has confirmed that this member leads, so a renewal could be answered once this index is applied.
    public var confirmedLeadership: LogIndex?
    /// Set when this leader begins to hand the lead over because it is sick.
    public var resignation: (reason: Sickness, successor: MemberID)?
    /// Reads that must go to the leader, because this member does not lead.
    public var redirectedReads: [(token: ReadToken, leader: MemberID)] = []
    /// Proposals that did not enter the log and never will. Their clients get the refusal now.
    public var refusedProposals: [(requestID: RequestID, reason: RefusalReason)] = []
    /// How many proposals were made once more, because a leader may have lost them.
    public var proposedAgain = 0
    /// Set when the leader, the term or this member's role changed.
    public var leadership: LeaderView?
    /// See `RaftNode.soleReadIndex`. Publish it before the messages leave, because they may let another member learn of
    /// newer commits or take the lead.
    public var soleReadIndex: LogIndex?
    /// Entries up to here are no longer needed on disk.
    public var truncateLogUpTo: LogIndex?

    public init() {}

    /// Whether the log stage has something to do.
    public var needsAppend: Bool {
        hardState != nil || snapshotToInstall != nil || !entriesToAppend.isEmpty || !messagesAfterAppend.isEmpty
            || truncateLogUpTo != nil || commitMustBeDurableBeforeApply
    }
}

public struct ConfirmedReads: Sendable {
    public var index: LogIndex
    public var tokens: [ReadToken]
}

public enum RefusalReason: Sendable, Equatable {
    /// More is waiting to be committed than the member allows (`etcdserver: too many requests`).
    case tooManyRequests
    /// It may have been applied: this member got the state without the entries that led to it.
    case outcomeUnknown
    /// The proposal changed nothing, because the cluster took this run for an earlier one. Later proposals will pass.
    case sessionOutdated
}

/// The leader and the term, as this member knows them.
public struct LeaderView: Sendable, Equatable {
    public var term: Term
    public var leader: MemberID
    public var isLeader: Bool
    public init(term: Term, leader: MemberID, isLeader: Bool) {
        self.term = term
        self.leader = leader
        self.isLeader = isLeader
    }
}

/// Runs consensus for one member: events come in and effects go out. The driver uses it on one thread at a time.
///
/// It wraps the Raft node. It also gathers reads into ReadIndex rounds, holds proposals while there is no leader,
/// repeats proposals that a leader may have lost, decides when the log is cut, and finds sick members.
public struct ConsensusMachine: Sendable {
    public struct Configuration: Sendable {
        public var raft: RaftConfiguration
        /// The log is cut only when it has grown by this many entries past the last cut (`--snapshot-count`).
        public var snapshotCount: UInt64 = 100_000
        /// Entries kept behind the flushed state, so that a follower that is a little late needs no snapshot.
        public var catchUpEntries: UInt64 = 5_000
        /// Bytes of payload past which the log is cut at the flushed state, whatever their number.
        public var catchUpBytes: Int = 64 << 20
        /// A ReadIndex round without an answer is asked again after so many ticks.
        public var readRetryTicks: Int = 5
        /// The cluster's version as the state records it; see ``ConsensusMachine/clusterSpeaks(_:)``.
        public var clusterVersion = ProtocolVersion.first
        /// The checks that this member makes while it leads.
        public var membershipRules = MembershipRules()
        public init(raft: RaftConfiguration) { self.raft = raft }
    }

    private struct ReadRound {
        var context: [UInt8]
        var followerSafe: [ReadToken]
        var leaderOnly: [ReadToken]
        var confirmsLeadership: Bool
        var ticks = 0
    }

    let configuration: Configuration
    var node: RaftNode
    var effects = ConsensusEffects()
    /// The proposals that wait for a leader.
    var heldProposals: [ProposedEntry] = []
    var session: ProposalSession
    /// Whether the cluster understands session stamps, which make it safe to repeat a proposal.
    var usesSession: Bool
    /// The last entry that was handed out as committed, or is in the state.
    var lastCommitted: LogIndex
    var ticks = 0
    /// The changes of the members that this leader has not judged yet, oldest first.
    var waitingChanges: [MembershipRequest] = []
    var contacts = FollowerContacts()
    var health: HealthState
    /// The next round is to end in ``ConsensusEffects/confirmedLeadership``.
    private var needsConfirmation = false
    /// The votes that this member has granted, also to itself, and that are not durable yet.
    private var unsavedVotes = 0
    private var waitingReads: [ReadToken] = []
    private var waitingLeaderReads: [ReadToken] = []
    private var round: ReadRound?
    private var nextRound: UInt64
    var known: LeaderView
    /// The last cut of the log: no entry at or below it is in memory.
    private var logBase: LogIndex
    /// The bytes of payload that were appended since the last cut.
    private var bytesSinceCut: Int

    /// - Parameter startCount: distinguishes this run's read rounds and proposals from those of earlier runs of the
    ///   same member; a number higher than any used before (the start's time, say).
    public init(_ configuration: Configuration, initial: InitialState, startCount: UInt64) throws {
        self.configuration = configuration
        node = try RaftNode(configuration.raft, initial)
        health = HealthState(electionTicks: configuration.raft.electionTimeoutTicks)
        nextRound = startCount
        session = ProposalSession(number: startCount)
        usesSession = configuration.clusterVersion >= .sessions
        lastCommitted = initial.applied
        logBase = initial.base.index
        bytesSinceCut = initial.entries.reduce(0) { $0 + $1.payload.count }
        known = LeaderView(term: initial.hardState.term, leader: .none, isLeader: false)
    }

    public var status: RaftStatus { node.status }
    public var leadership: LeaderView { known }

    // MARK: Events

    /// Reports that a heartbeat interval has passed.
    /// - Parameter missed: the further intervals that have passed since the last tick, because the process stood still.
    ///   They count against this member's health, and start no election.
    public mutating func tick(missed: Int = 0) {
        ticks += 1
        let electionTicks = configuration.raft.electionTimeoutTicks
        checkHealth(intervals: 1 + min(missed, electionTicks))
        noteLeadership()
        if known.isLeader, health.applyAskedAt == nil, ticks.isMultiple(of: max(1, electionTicks / 3)) {
            // A round that begins now needs no messages of its own: it goes with this tick's heartbeats.
            needsConfirmation = true
            startReadRound()
        }
        node.isSavingVote = unsavedVotes > 0
        node.tick()
        if known.isLeader, node.currentRole != .leader { askForElectionIfDeaf() }
        if var current = round {
            current.ticks += 1
            if current.ticks >= configuration.readRetryTicks {
                current.ticks = 0
                node.readIndex(context: current.context)
            }
            round = current
        }
        noteLeadership()
        proposeAgainWhatIsLate()
        // Proposals may have been held during a transfer of leadership that has failed since.
        submitHeldProposals()
    }

    /// Handles messages from peers, and this member's own messages that waited for the disk. Malformed messages are
    /// dropped, because a peer's mistake must not stop this member.
    /// - Returns: how many messages were refused.
    @discardableResult
    public mutating func receive(_ messages: [Message]) -> Int {
        var refused = 0
        for message in messages {
            if message.kind == .propose, queueMembershipRequests(in: message) { continue }
            // The next leader may overwrite entries that this member appended while it led.
            let isDeposed = node.currentRole == .leader && message.term > node.currentTerm
            let appended = isDeposed ? node.entries(after: lastCommitted) : []
            do {
                try node.step(message)
                if message.kind == .heartbeatResponse { contacts.recordAnswer(of: message.from, atTick: ticks) }
                readHealthNote(of: message)
            } catch .proposalDropped {
                // This member cannot take the forwarded proposal. Its origin will make it again.
            } catch {
                refused += 1
            }
            if isDeposed, node.currentRole != .leader { takeBack(appended) }
        }
        noteLeadership()
        return refused
    }

    /// Asks for an index that is not older than any write acknowledged before now. (Dissertation, 6.4.)
    /// - Parameter onLeader: the reads concern what only the leader knows (leases' remaining time).
    public mutating func read(_ token: ReadToken, onLeader: Bool = false) {
        if onLeader {
            guard known.isLeader else {
                effects.redirectedReads.append((token, known.leader))
                return
            }
            waitingLeaderReads.append(token)
        } else {
            waitingReads.append(token)
        }
    }

    /// The local log is durable up to this entry, which had this term.
    public mutating func appended(term: Term, index: LogIndex) {
        node.appended(term: term, index: index)
    }

    public mutating func votesSaved(_ count: Int) { unsavedVotes -= count }

    public mutating func snapshotInstalled(index: LogIndex) {
        node.snapshotInstalled(index: index)
        logBase = max(logBase, index)
        lastCommitted = max(lastCommitted, index)
    }

    public mutating func applied(upTo index: LogIndex) {
        node.applied(upTo: index)
    }

    /// The apply stage has taken the last confirmation of the leadership.
    public mutating func applyStageResponded() { health.applyAskedAt = nil }

    /// A membership change was applied to the state; the node follows.
    public mutating func applyConfChange(_ change: ConfChangeV2) {
        _ = node.applyConfChange(change)
        contacts.track(followers, fromTick: ticks)
        noteLeadership()
    }

    public mutating func reportUnreachable(_ member: MemberID) { node.reportUnreachable(member) }
    /// Reports that a member's process has ended. If it led, an election starts before the usual timeout.
    public mutating func reportGone(_ member: MemberID) {
        guard known.leader == member, configuration.raft.preVote else { return }
        node.leaderIsGone(campaignWithin: max(1, configuration.raft.electionTimeoutTicks / 3))
        noteLeadership()
    }
    public mutating func reportSnapshot(to member: MemberID, succeeded: Bool) {
        node.reportSnapshot(member, succeeded: succeeded)
    }
    public mutating func transferLeadership(to member: MemberID) { node.transferLeadership(to: member) }
    public mutating func campaign() throws(RaftError) { try node.campaign() }

    /// Keeps no entries behind the next flush. A member that is far behind holds none that another could need.
    public mutating func cutLogAtNextFlush() { bytesSinceCut = max(bytesSinceCut, configuration.catchUpBytes + 1) }

    /// The state up to `flushed` survives a crash, so the log need not repeat it; cuts the log when it has grown
    /// enough.
    public mutating func stateFlushed(upTo flushed: LogIndex, configuration state: ConfState) {
        // The report of what was applied may still be on its way.
        let index = min(flushed, node.appliedIndex)
        guard index > logBase else { return }
        let grown = index.rawValue - logBase.rawValue
        // Large entries are not worth the memory: a late follower gets the state instead. A member by itself has no
        // follower.
        let isAlone = state.voters.count + state.votersOutgoing.count + state.learners.count == 1
        let keepsNone = bytesSinceCut > configuration.catchUpBytes || isAlone
        // The entries that the last cut kept do not count again. A log that was never cut has none of those.
        let kept = logBase == .zero ? 0 : configuration.catchUpEntries
        guard keepsNone || grown > max(configuration.snapshotCount + kept, configuration.catchUpEntries) else { return }
        let cut = keepsNone ? index : LogIndex(index.rawValue - configuration.catchUpEntries)
        node.compactLog(upTo: cut, configuration: state)
        logBase = cut
        bytesSinceCut = 0
        effects.truncateLogUpTo = cut
    }

    // MARK: Effects

    /// Returns the work to do now. Perform all of it before the next call, or writes could happen out of order.
    public mutating func takeEffects() -> ConsensusEffects {
        if !waitingChanges.isEmpty { judgeNextChange() }
        startReadRound()
        while node.hasReady {
            collect(node.takeReady())
            noteLeadership()
            startReadRound()
        }
        effects.soleReadIndex = node.soleReadIndex
        var taken = ConsensusEffects()
        swap(&taken, &effects)
        return taken
    }

    private mutating func collect(_ ready: Ready) {
        if let hardState = ready.hardState { effects.hardState = hardState }
        if let snapshot = ready.snapshot { effects.snapshotToInstall = snapshot }
        if ready.mustSync || ready.commitMustBeDurableBeforeApply { effects.mustSync = true }
        if ready.commitMustBeDurableBeforeApply { effects.commitMustBeDurableBeforeApply = true }
        for entry in ready.entriesToAppend { bytesSinceCut += entry.payload.count }
        effects.entriesToAppend.overwriteTail(with: ready.entriesToAppend)
        for var message in ready.messages {
            if message.kind == .heartbeat || message.kind == .heartbeatResponse { addHealthNote(to: &message) }
            if message.kind == .snapshot {
                effects.snapshotsToSend.append(message)
            } else {
                effects.messages.append(message)
            }
        }
        effects.messagesAfterAppend.append(contentsOf: ready.messagesAfterAppend)
        unsavedVotes += ready.messagesAfterAppend.count(where: \.grantsVote)
        if let last = ready.committed.last {
            lastCommitted = last.index
            session.remove(standingIn: ready.committed, of: configuration.raft.id)
        }
        if effects.committed.isEmpty {
            effects.committed = ready.committed
        } else {
            effects.committed += ready.committed
        }
        for state in ready.readStates { finishReadRound(state) }
    }

    // MARK: Reads

    /// Forgets reads whose clients have given up, as far as no round has begun for them.
    public mutating func withdrawReads(_ tokens: Set<ReadToken>) {
        waitingReads.removeAll { tokens.contains($0) }
        waitingLeaderReads.removeAll { tokens.contains($0) }
    }

    /// Starts one round for all waiting reads. Later reads wait for the next round, because this round's index may be
    /// older than a write that was acknowledged before they came.
    private mutating func startReadRound() {
        guard round == nil, known.leader != .none else { return }
        guard needsConfirmation || !waitingReads.isEmpty || !waitingLeaderReads.isEmpty else { return }
        nextRound &+= 1
        var context: [UInt8] = []
        context.reserveCapacity(16)
        context.appendLittleEndian(configuration.raft.id.rawValue)
        context.appendLittleEndian(nextRound)
        round = ReadRound(
            context: context, followerSafe: waitingReads, leaderOnly: waitingLeaderReads,
            confirmsLeadership: needsConfirmation)
        needsConfirmation = false
        waitingReads.removeAll(keepingCapacity: true)
        waitingLeaderReads.removeAll(keepingCapacity: true)
        node.readIndex(context: context)
    }

    private mutating func finishReadRound(_ state: ReadState) {
        guard let finished = round, finished.context == state.context else { return }
        round = nil
        var tokens = finished.followerSafe
        if known.isLeader {
            tokens.append(contentsOf: finished.leaderOnly)
            if finished.confirmsLeadership {
                effects.confirmedLeadership = state.index
                health.applyAskedAt = health.applyAskedAt ?? ticks
            }
        } else {
            for token in finished.leaderOnly { effects.redirectedReads.append((token, known.leader)) }
        }
        if !tokens.isEmpty {
            effects.confirmedReads.append(ConfirmedReads(index: state.index, tokens: tokens))
        }
    }

    // MARK: Leadership

    private mutating func noteLeadership() {
        let status = node.leadership
        guard status != known else { return }
        let leaderChanged = status.leader != known.leader || status.term != known.term
        if known.isLeader, !status.isLeader { takeBack(node.entries(after: lastCommitted)) }
        known = status
        effects.leadership = status
        // The origins of waiting changes repeat them to the next leader.
        waitingChanges.removeAll()
        contacts = FollowerContacts()
        contacts.track(followers, fromTick: ticks)
        restartHealthChecks()
        if !status.isLeader {
            needsConfirmation = false
            for token in waitingLeaderReads { effects.redirectedReads.append((token, status.leader)) }
            waitingLeaderReads.removeAll()
        }
        if leaderChanged, status.leader != .none {
            // The old leader will not finish the round, so ask the new one.
            if let current = round { node.readIndex(context: current.context) }
            // The old leader may have lost proposals too. Repeat them before the held ones, to keep their order.
            proposeAgain()
            submitHeldProposals()
        }
    }
}

extension RaftNode {
    fileprivate var leadership: LeaderView {
        LeaderView(term: currentTerm, leader: currentLeader, isLeader: currentRole == .leader)
    }
}
