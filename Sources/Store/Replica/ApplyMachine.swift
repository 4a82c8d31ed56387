/// The outcome of applying a batch of entries; see ``ApplyMachine/apply(_:)``.
public struct AppliedBatch: Sendable {
    /// The answers to this member's proposals, in log order.
    public var answers: [Answer] = []
    /// The deliveries for the watches on this member.
    public var deliveries: [WatchDelivery] = []
    /// The watches whose callers lost their right. They are cancelled; tell their clients after `deliveries`.
    public var endedWatches: [EndedWatch] = []
    /// Whether the store's ``AuthState`` may have changed. Share the new one before the answers leave.
    public var changedAuth = false
    /// Whether its ``Roster`` has changed. Share the new state before the answers leave, too.
    public var changedRoster = false
    /// The logins of all members' clients, in log order.
    public var logins: [GrantedLogin] = []
    /// Members that made their name and client URLs known.
    public var published: [MemberID] = []
    /// The requests by which this member published itself.
    public var ownPublications: [RequestID] = []
    /// The accepted changes of the configuration. Consensus must follow only these.
    public var membershipChanges: [ConfChangeV2] = []
    /// The members that were removed. This member stops if it is among them.
    public var removed: [MemberID] = []
    /// The number of entries that were skipped because they were applied before or their origin gave them up.
    public var repeated = 0
    /// This member's proposals that were skipped because the log knows a later run of it. Consensus must be told.
    public var outdated: [OutdatedProposal] = []
    /// The cluster's new version, if it rose. Consensus and the transport must be told.
    public var clusterVersion: ProtocolVersion?
    public var counts = AppliedCounts()
    public init() {}
}

/// The answer to a proposal of this member.
public struct Answer: Sendable {
    public enum Outcome: Sendable {
        case command(CommandOutcome)
        /// The caller may not do this, or an auth command failed. Nothing has changed.
        case refused(AuthError)
        /// An auth command succeeded, and left this auth revision.
        case auth(revision: UInt64)
        indirect case loggedIn(GrantedLogin)
        /// The members after the change, or why it changed nothing.
        case membership(Result<[MemberAttributes], MembershipError>)
    }
    public var requestID: RequestID
    public var outcome: Outcome
    /// The store's revision after the command, for the answer's header.
    public var revision: Int64
}

/// Applies committed entries to the store, the watches, the leases and the list of members. The driver uses it on one
/// thread at a time, and writes the history's batch with ``commit(_:)``.
public struct ApplyMachine<History: HistoryLog> {
    public internal(set) var store: Store<History>
    public private(set) var watches: WatchHub
    /// The last entry applied.
    public private(set) var applied: LogIndex
    public private(set) var appliedTerm: Term
    private(set) var list: MemberList
    private var sessions: SessionTable
    /// The protocol version that the cluster has agreed on.
    public private(set) var clusterVersion: ProtocolVersion
    /// The newest protocol version that this member speaks.
    let spoken: ProtocolVersion
    /// True if another member may have missed this member's version, because it ran an older program at the time.
    private(set) var isForgotten = false
    /// Set while this member leads.
    var leaseTimer: LeaseTimer?
    public let id: MemberID

    /// - Parameters:
    ///   - applied: the index of the last entry that the history contains.
    ///   - spoken: the current version, unless a test imitates an older program.
    public init(
        id: MemberID, history: History, applied: LogIndex, term: Term, configuration: ConfState,
        speaking spoken: ProtocolVersion = .current
    ) throws {
        self.id = id
        self.spoken = spoken
        self.applied = applied
        self.appliedTerm = term
        list = try MemberList(history, configuration: configuration)
        sessions = try SessionTable(history)
        clusterVersion = try ProtocolVersion.ofCluster(in: history, speaking: spoken)
        store = try Store(history: history)
        watches = WatchHub(revision: store.revision)
    }

    /// The configuration after the last entry applied.
    public var configuration: ConfState { list.configuration }
    /// The members, sorted by id. Until its first snapshot arrives, a joining member has only the list that its peers
    /// reported.
    public var members: [MemberAttributes] { list.members }
    /// The ids of all removed members, sorted.
    public var removedMembers: [MemberID] { list.removed }
    /// Returns the record of the applied proposals of a member's latest run.
    public func session(of member: MemberID) -> SessionRecord? { sessions[member] }

    /// Returns the number of this member's latest run that appears in the state or in the unapplied entries of `log`.
    public func lastRun(in log: [Entry]) -> UInt64? {
        log.reduce(sessions[id]?.session) { last, entry in
            guard entry.index > applied, let head = ProposalHead(entry), head.origin == id else { return last }
            return max(last ?? 0, head.stamp.session)
        }
    }

    /// A checksum over all that members must agree on at the same index.
    /// - Parameter store: the store's digest, if the caller has it already.
    public func digest(store: UInt64? = nil) throws -> UInt64 {
        var digest = FNV1a()
        digest.add(Int64(bitPattern: try store ?? self.store.digest()))
        digest.add(Int64(clusterVersion.rawValue))
        sessions.add(to: &digest)
        return digest.value
    }

    /// Writes the founding members into an empty state.
    public mutating func bootstrap(_ founders: [MemberAttributes]) {
        precondition(applied == .zero && members.isEmpty, "a state is founded once, before anything is applied")
        list.found(founders, &store.history)
    }

    /// Writes the members of a running cluster into an empty state, so that a joining member knows whom to dial.
    public mutating func join(_ known: [MemberAttributes]) {
        precondition(applied == .zero && members.isEmpty, "only an empty state joins")
        list.join(known, &store.history)
    }

    /// Lets `body` write the history's batch together with the applied index, its term and the configuration.
    public mutating func commit(
        _ body: (_ history: inout History, LogIndex, Term, ConfState) throws -> Void
    ) rethrows {
        try body(&store.history, applied, appliedTerm, list.configuration)
    }

    /// Replaces the state with that of an installed snapshot. Watches stay and catch up from the new history.
    /// - Returns: the watches that the new state forbids. They are cancelled.
    @discardableResult
    public mutating func replaceState(
        _ history: History, applied: LogIndex, term: Term, configuration: ConfState
    ) throws -> [EndedWatch] {
        precondition(applied >= self.applied, "a snapshot at \(applied) is behind the applied \(self.applied)")
        let checkpointInterval = store.leases.checkpointInterval
        try store.replaceHistory(with: history)
        store.leases.checkpointInterval = checkpointInterval
        list = try MemberList(history, configuration: configuration)
        sessions = try SessionTable(history)
        clusterVersion = try ProtocolVersion.ofCluster(in: history, speaking: spoken)
        self.applied = applied
        appliedTerm = term
        watches.historyReplaced(upTo: store.revision)
        let forbidden = watches.endForbidden(in: store)
        for ended in forbidden { watches.cancel(ended.watch) }
        return forbidden
    }

    // MARK: Commands

    /// Applies committed entries, in order. The driver commits the history afterwards, before answers leave.
    /// - Throws: the disk's errors and entries that cannot be read; both stop the member.
    public mutating func apply(_ entries: [Entry]) throws -> AppliedBatch {
        var batch = AppliedBatch()
        batch.answers.reserveCapacity(entries.count)
        for entry in entries {
            precondition(
                entry.index.rawValue == applied.rawValue + 1,
                "entry \(entry.index.rawValue) does not follow the applied \(applied.rawValue)")
            switch entry.kind {
            case .normal:
                // A new leader's first entry carries nothing.
                if !entry.payload.isEmpty { try apply(Proposal(decoding: entry.payload), into: &batch) }
            case .confChange:
                try change(ConfChange(decoding: entry.payload).general, into: &batch)
            case .confChangeV2:
                try change(ConfChangeV2(decoding: entry.payload), into: &batch)
            }
            applied = entry.index
            appliedTerm = entry.term
        }
        sessions.record(in: &store.history)
        let events = store.takeEvents()
        batch.counts.countEvents(events)
        if !events.isEmpty { batch.deliveries = try watches.publish(events, from: store) }
        for ended in batch.endedWatches { watches.cancel(ended.watch) }
        return batch
    }

    private mutating func apply(_ proposal: Proposal, into batch: inout AppliedBatch) throws {
        guard try isNew(proposal, &batch), admits(proposal, &batch) else { return }
        switch proposal.command {
        case .store(let command):
            // The end of a lease deletes its keys one by one.
            if case .leaseRevoke(let lease) = command { batch.counts.deletes += store.leases.keyCount(of: lease.id) }
            let outcome = try store.apply(command)
            batch.counts.countDeletions(in: outcome)
            if store.auth.isEnabled { try updateRoster(&batch) }
            batch.counts.commands.countCommand(CommandCounts.Kind(command), outcome)
            answer(proposal, .command(outcome), &batch)
        case .publish(let member):
            publish(member, &batch)
            if proposal.origin == id { batch.ownPublications.append(proposal.requestID) }
        case .members:
            throw ProposalError.misplacedMembershipChange
        case .protocolVersion(let version):
            try raiseVersion(to: version, &batch)
        case .auth(let command):
            try raiseVersion(to: .logins, &batch)
            let outcome = try apply(command, into: &batch)
            answer(proposal, outcome, &batch)
        }
    }

    private mutating func raiseVersion(to version: ProtocolVersion, _ batch: inout AppliedBatch) throws {
        guard version > clusterVersion else { return }
        clusterVersion = try version.checked(bySpeakerOf: spoken)
        version.recordAsClusters(in: &store.history)
        batch.clusterVersion = version
    }

    /// Updates the roster and ends forbidden watches at once, so that no watch gets an event from after the end of its
    /// caller's assignment.
    private mutating func updateRoster(_ batch: inout AppliedBatch) throws {
        let change = try store.updateRoster()
        if change.isEmpty { return }
        batch.changedRoster = true
        batch.endedWatches += watches.endForbidden(after: change, in: store)
    }

    private mutating func apply(_ command: AuthCommand, into batch: inout AppliedBatch) throws -> Answer.Outcome {
        let wasEnabled = store.auth.isEnabled
        if let error = store.apply(auth: command) { return .refused(error) }
        if store.auth.isEnabled != wasEnabled { try store.rebuildRoster() }
        if case .login(let name, _, let token) = command {
            let caller = Caller.simpleToken(name, revision: store.auth.revision)
            let login = GrantedLogin(caller: caller, token: token, index: applied.next)
            batch.logins.append(login)
            return .loggedIn(login)
        }
        batch.changedAuth = true
        // Judge the watches now, because a later entry of this batch may write a key or give the right back.
        if command.mayTakeRights { batch.endedWatches += watches.endForbidden(in: store) }
        return .auth(revision: store.auth.revision)
    }

    /// Returns true if the proposal was not applied before and its origin still waits for it.
    private mutating func isNew(_ proposal: Proposal, _ batch: inout AppliedBatch) throws -> Bool {
        if spoken < .sessions { try proposal.checkFirstVersion() }
        guard let stamp = proposal.stamp else { return true }
        // A removed member has no session any more, so its proposals are skipped.
        let isMember = sessions.contains(proposal.origin) || list[proposal.origin] != nil
        switch isMember ? sessions.admit(stamp, from: proposal.origin) : .repeated {
        case .first: return true
        case .repeated: break
        case .outdated(let later):
            guard proposal.origin == id else { break }
            batch.outdated.append(
                OutdatedProposal(requestID: proposal.requestID, session: stamp.session, laterSession: later))
        }
        batch.repeated += 1
        return false
    }

    private mutating func publish(_ member: MemberAttributes, _ batch: inout AppliedBatch) {
        var member = member
        if spoken < .sessions { member.protocolVersion = .first }
        let former = list[member.id]
        guard list.publish(member, &store.history) else { return }
        batch.published.append(member.id)
        if member.id == id {
            isForgotten = false
        } else if let former, !former.clientURLs.isEmpty, former.protocolVersion < member.protocolVersion {
            isForgotten = true
        }
    }

    /// Judges the proposal's caller by the state just before its entry, which is the same on every member.
    private func admits(_ proposal: Proposal, _ batch: inout AppliedBatch) -> Bool {
        guard let error = refusal(of: proposal) else { return true }
        answer(proposal, .refused(error), &batch)
        return false
    }

    private func refusal(of proposal: Proposal) -> AuthError? {
        guard store.auth.isEnabled else {
            // Older programs refuse every named caller. While such a program may be a member, all members must refuse them
            // too, or their states would differ.
            return clusterVersion < .logins && !proposal.caller.isNameless ? .oldRevision : nil
        }
        switch proposal.command {
        case .store(let command): return store.refusal(of: .command(command), by: proposal.caller)
        case .auth(let command): return store.refusal(of: .auth(command), by: proposal.caller)
        case .members: return store.refusal(of: .changeMembers, by: proposal.caller)
        // No request of a client leads to these.
        case .publish, .protocolVersion: return nil
        }
    }

    private func answer(_ proposal: Proposal, _ outcome: Answer.Outcome, _ batch: inout AppliedBatch) {
        guard proposal.origin == id else { return }
        batch.answers.append(Answer(requestID: proposal.requestID, outcome: outcome, revision: store.revision))
    }

    private mutating func change(_ change: ConfChangeV2, into batch: inout AppliedBatch) throws {
        if change.leavesJoint {
            forget(try list.leaveJoint(change, &store.history), &batch)
            batch.membershipChanges.append(change)
            return
        }
        let proposal = try Proposal(decoding: change.context)
        guard case .members(let changes) = proposal.command, changes.map(\.memberChange) == change.changes else {
            throw ProposalError.misplacedMembershipChange
        }
        guard try isNew(proposal, &batch), admits(proposal, &batch) else { return }
        switch try list.apply(changes, as: change, &store.history) {
        case .success(let removed):
            forget(removed, &batch)
            batch.membershipChanges.append(change)
            answer(proposal, .membership(.success(members)), &batch)
        case .failure(let error):
            answer(proposal, .membership(.failure(error)), &batch)
        }
    }

    private mutating func forget(_ removed: [MemberID], _ batch: inout AppliedBatch) {
        for member in removed { sessions.forget(member, &store.history) }
        batch.removed += removed
        if !removed.isEmpty { isForgotten = true }
    }
}

extension ApplyMachine {
    // MARK: Watches

    /// True if ``catchUpWatches()`` has something to do.
    public var watchesNeedCatchUp: Bool {
        watches.needsCatchUp && watches.hasNearWatches(compactedRevision: store.compactedRevision)
    }

    /// A watch that is at most this many revisions behind catches up in ``catchUpWatches()``. Other watches need
    /// ``beginCatchUp()``.
    public var nearWatchRevisions: Int64 {
        get { watches.nearRevisions }
        set { watches.nearRevisions = newValue }
    }

    /// Begins a watch if its caller may read the range. It leaves out the history that the caller may not see.
    public mutating func createWatch(_ request: WatchRequest) -> Result<WatchID, StoreError> {
        if let error = store.refusal(of: .watch(request.range), by: request.caller) { return .failure(.auth(error)) }
        var request = request
        if request.startRevision > 0 {
            request.startRevision = max(request.startRevision, store.auth.firstVisibleRevision(for: request.caller))
        }
        return watches.create(request)
    }

    /// See ``WatchHub/quietWatches()``.
    public mutating func quietWatches() -> [WatchID] { watches.quietWatches() }

    public mutating func cancelWatch(_ id: WatchID) { watches.cancel(id) }

    /// Pauses the watch of a slow client. When the watch is resumed, it catches up from the history.
    public mutating func pauseWatch(_ id: WatchID) { watches.pause(id) }
    public mutating func resumeWatch(_ id: WatchID) { watches.resume(id) }

    /// Takes back a delivery of the last ``apply(_:)`` that was not sent. The watch gets it from the history later.
    public mutating func takeBack(_ id: WatchID) { watches.takeBack(id) }

    /// Delivers one part of the history to watches that are slightly behind. The history must be committed.
    public mutating func catchUpWatches() throws -> [WatchDelivery] { try watches.catchUp(from: store) }

    /// Prepares a read of the history, for another thread, on behalf of watches that are far behind; nil if there are
    /// none. Give its result to ``finishCatchUp(_:)`` before the next call. The history must be committed.
    public mutating func beginCatchUp() -> WatchCatchUp<History.Reader>? { watches.beginCatchUp(from: store) }

    public mutating func finishCatchUp(_ part: WatchCatchUpPart) -> [WatchDelivery] { watches.finish(part) }

    // MARK: Reads

    /// Answers a read. Returns nil if it would visit more than `effort` keys; a view of the store must answer it then.
    public mutating func range(_ query: RangeQuery, effort: Int) throws -> Result<RangeResult, StoreError>? {
        try store.range(query, effort: effort)
    }

    /// See `Store.rangeFromMemory`. The reads are `mutating` because a non-mutating call on a class's property would
    /// copy the whole machine.
    public mutating func rangeFromMemory(_ query: RangeQuery, effort: Int) -> Result<RangeResult, StoreError>? {
        store.rangeFromMemory(query, effort: effort)
    }

    /// See `Store.lookUp`.
    public mutating func lookUp(_ query: RangeQuery) -> KeyLookup? { store.lookUp(query) }

    /// See `Store.remember`.
    public mutating func remember(_ records: [[UInt8]]) throws { try store.remember(records) }

    // MARK: Quota

    /// Returns the command that raises the alarm if the state exceeds its quota and this member has not raised it yet.
    /// - Parameter bytes: the size of the history on this member.
    public func alarm(forSize bytes: Int, quota: Int) -> StoreCommand? {
        let alarm = Alarm(.noSpace, member: id.rawValue)
        guard bytes > quota, !store.alarms.contains(alarm) else { return nil }
        return .alarm(AlarmCommand(.activate, alarm))
    }

    // MARK: Compaction

    /// Removes a slice of what a compaction made unreachable; the driver commits it.
    public mutating func compactStep(budget: Int) { _ = store.compactStep(budget: budget) }
}
