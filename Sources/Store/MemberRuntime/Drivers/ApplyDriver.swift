import GRPC
import Logging
import MemberIdentity
import Replica
import Snapshots
import Storage
import Transport

/// The input of the apply stage.
enum ApplyEvent: Sendable {
    case committed([Entry])
    /// Answered once everything up to the index is applied.
    case reads(after: LogIndex, [ReadBatch])
    /// These reads are answered from the current state.
    case serializableReads(ReadBatch)
    /// Answered once no compaction has records left to remove.
    case afterCompaction(ReadBatch)
    case watch(WatchOperation)
    /// A reader thread has read a part of the history for watches that are far behind.
    case historyRead(WatchCatchUpPart)
    case largeReadDone
    /// Records for the cache, which another thread has fetched for reads of single keys.
    case recordsFetched([[UInt8]])
    case hash(HashEvent)
    /// Asks for a view of the whole state. The answer is nil if there is no state yet, or after a failure.
    case snapshotSource(Mailbox<SnapshotSource<StateReader>?>)
    /// An event loop has worked off its backlog of watch events.
    case trafficEased
    case leadership(LeaderView)
    case leadershipConfirmed(at: LogIndex)
    /// A peer says that this member was removed.
    case removed
    case sendSnapshot(Message)
    /// A follower lacks this entry. A transfer to it learns from that what to send again.
    case appendRejected(by: MemberID, at: LogIndex)
    /// Flushes the state and has the log cut there. The log stage waits for it.
    case settle(Completion)
    case install(SnapshotMetadata, SnapshotReceiver?, Completion)
    case stop
}

/// The apply stage: applies committed entries as one write batch, answers reads, feeds the watches and times the
/// leases. An event loop may run a turn only if ``isLong(_:)`` is false.
final class ApplyDriver: TurnWorker {
    let workplace: StageWorker<ApplyDriver>
    let consensus: StageWorker<ConsensusDriver>
    let transport: PeerTransport
    let outlet: any LoopOutlet
    let board: StatusBoard
    let metrics: Metrics
    let logger: Logger
    let id: MemberID
    private let flushThread: FlushThread
    private let flushPolicy: FlushPolicy
    let electionTimeoutNanoseconds: Int64
    private let onPublished: @Sendable (RequestID) -> Void
    private let onPublicationDue: @Sendable () -> Void
    private let onMembers: @Sendable ([MemberAttributes], _ removed: [MemberID]) -> Void
    let fail: @Sendable (any Error) -> Void

    var machine: ApplyMachine<StateDatabase>
    var outbound: [LoopBatch]
    private(set) var stateSender: StateSender
    let readers = ReaderThreads()
    private var nextLeaseTurn: Int64 = 0
    private var nextProgress: Int64 = 0
    private var appliedAtLastLook = LogIndex.zero
    private var lastFlushRequest = monotonicNanoseconds()
    private(set) var hasFailed = false

    // Access.
    let access: AccessBoard
    /// A copy of the store's flag, which every read tests.
    var loginsAreOn: Bool
    /// Logged whenever logins come to be on: why they do not keep everybody out. Set it before the thread starts.
    var peerPortWarning: String? {
        didSet { if loginsAreOn { warnOfPeerPort() } }
    }
    /// True while the state's files may grant more than the applied state does.
    private var hasUnflushedRights = false

    // Reads.
    var readGate = ReadGate<ReadBatch>()
    var waitingCompactions: [ReadBatch] = []
    var largeReads: [(item: ReadItem, loop: Int)] = []
    var largeReadsUnderWay = 0
    var fetchesUnderWay = 0

    var hashes = HashWork()

    // Watches.
    var watchPlaces: [WatchID: WatchPlace] = [:]
    var watchesByPlace: [WatchPlace: Set<WatchID>] = [:]
    var progress = ProgressRequests<WatchPlace>()
    var traffic: [LoopTraffic]
    var isReadingHistory = false

    // Leases.
    var heldRenewals: [RequestID: HeldRenewal] = [:]
    var isLeader = false
    var term = Term.zero
    var nextInternalCount: UInt64

    /// The time at which this member stops after its removal. It stays for a while because the others may still need
    /// it: the last of two voters needs the other's vote to learn that it is alone.
    private var leavesAt: Int64?
    let quota: SpaceQuota
    private var compactions: CompactionSchedule
    /// True if the schedule is the platform's default, which compacts only while the store carries a platform.
    private let compactsForPlatform: Bool
    /// The store's revision when the size was last measured.
    private var measuredRevision: Int64

    /// The interval between checks for expired leases, as in etcd.
    private static let leaseInterval: Int64 = 500_000_000
    /// The interval while many leases expire.
    private static let busyLeaseInterval: Int64 = 50_000_000
    /// The interval at which a lease's remaining time is saved for the next leader. This is etcd's default.
    private static let leaseCheckpointInterval: Int64 = 300_000_000_000
    /// The interval of progress notices to quiet watches, in nanoseconds. Set it before the thread starts.
    var progressInterval: Int64 = 600_000_000_000
    /// Set its limit before the thread starts.
    var slowApplies = SlowApplyWarning()

    init(
        machine: ApplyMachine<StateDatabase>, id: MemberID, firstInternalCount: UInt64, flushPolicy: FlushPolicy,
        electionTimeoutMilliseconds: Int, onPublished: @escaping @Sendable (RequestID) -> Void,
        onPublicationDue: @escaping @Sendable () -> Void = {},
        onMembers: @escaping @Sendable ([MemberAttributes], _ removed: [MemberID]) -> Void, pipeline: Pipeline,
        transport: PeerTransport,
        outlet: any LoopOutlet, flushThread: FlushThread, board: StatusBoard, metrics: Metrics, logger: Logger,
        quota: SpaceQuota = SpaceQuota(limit: nil), autoCompaction: AutoCompaction = .off,
        boundsPlatformHistory: Bool = false, catchUpRate: TransferRate = .unlimited,
        fail: @escaping @Sendable (any Error) -> Void
    ) {
        self.machine = machine
        loginsAreOn = machine.store.auth.isEnabled
        self.flushPolicy = flushPolicy
        self.electionTimeoutNanoseconds = Int64(electionTimeoutMilliseconds) * 1_000_000
        self.onPublished = onPublished
        self.onPublicationDue = onPublicationDue
        self.id = id
        self.nextInternalCount = firstInternalCount
        self.onMembers = onMembers
        workplace = pipeline.apply
        access = pipeline.access
        consensus = pipeline.consensus
        self.transport = transport
        self.outlet = outlet
        self.flushThread = flushThread
        self.board = board
        self.metrics = metrics
        self.quota = quota
        measuredRevision = machine.store.revision
        compactsForPlatform = autoCompaction == .off && boundsPlatformHistory
        compactions = CompactionSchedule(
            compactsForPlatform ? .ofPlatform : autoCompaction, now: monotonicNanoseconds(),
            revision: machine.store.revision)
        self.logger = logger
        self.fail = fail
        stateSender = StateSender(
            transport: transport,
            consensus: StateSender.Consensus(
                askStatus: { pipeline.consensus.enqueue(.status($0)) },
                reportEnd: { pipeline.consensus.enqueue(.snapshotReported($0, succeeded: false)) }),
            rate: catchUpRate,
            readCount: { metrics.reads.load(ordering: .relaxed) &+ metrics.leasesRenewed.load(ordering: .relaxed) },
            logger: logger)
        outbound = Array(repeating: LoopBatch(), count: outlet.loopCount)
        self.machine.leaseCheckpointInterval = ApplyDriver.leaseCheckpointInterval
        traffic = (0..<outlet.loopCount).map { _ in LoopTraffic(pipeline.apply) }
    }

    /// Runs the apply thread until the stage stops.
    func run() {
        let now = monotonicNanoseconds()
        nextLeaseTurn = now + ApplyDriver.leaseInterval
        nextProgress = now + progressInterval
        measureSize()
        readers.start()
        workplace.run(self)
        stateSender.stop()
        machine.store.history.files.stopCompacting()
        readers.stop()
    }

    func turn(_ events: inout [ApplyEvent]) -> Int64? {
        if hasFailed { return refuse(events) }
        do {
            return try work(events)
        } catch {
            hasFailed = true
            fail(error)
            return refuse(events)
        }
    }

    /// Only committed entries and snapshots can make a turn long. Reads, catching up and compaction go in short steps.
    func isLong(_ events: [ApplyEvent]) -> Bool {
        var entryCount = 0
        return events.contains { event in
            switch event {
            case .committed(let entries):
                entryCount += entries.count
                return entryCount > 64 || !entries.allSatisfy(\.isBrief)
            case .install, .settle: return true
            default: return false
            }
        }
    }

    private func work(_ events: [ApplyEvent]) throws -> Int64? {
        var committed: [Entry] = []
        for event in events {
            if case .committed(let entries) = event {
                if committed.isEmpty { committed = entries } else { committed += entries }
                continue
            }
            try apply(&committed)
            if case .stop = event {
                sendOutbound()
                return nil
            }
            try handle(event)
        }
        try apply(&committed)
        try answerWaitingReads()
        try catchUpWatches()
        startLargeReads()
        try removeCompacted()
        if machine.hasLeasesToStart { machine.startLeases() }
        try answerWaitingCompactions()
        let now = self.now()
        if now >= nextProgress {
            nextProgress = now + progressInterval
            notifyQuietWatches()
        }
        if now >= compactions.nextTurn { compactAutomatically(now: now) }
        if now >= nextLeaseTurn {
            let hasMore = proposeLeaseCommands(now: now)
            nextLeaseTurn = now + (hasMore ? ApplyDriver.busyLeaseInterval : ApplyDriver.leaseInterval)
            measureSize()
            let revision = machine.store.hasRepairKeys ? machine.store.revision : nil
            let hasOrder = revision != nil && machine.store.hasSecuringOrder
            board.overview.withLock {
                $0.revisionWithRepairKeys = revision
                $0.hasSecuringOrder = hasOrder
            }
            if let version = machine.versionToRaise { proposeAsLeader([.protocolVersion(version)]) }
            if hasUnflushedRights { flushRights() }
            flushIfIdle()
            if machine.publicationIsDue { onPublicationDue() }
            tendCorruptionChecks(now: now)
        }
        sendOutbound()
        if let leavesAt, now >= leavesAt { throw MemberError.removed }
        // A watch that is catching up must not wait for the next event.
        let isBusy = canCatchUp || machine.store.isCompacting || machine.hasLeasesToStart
        return isBusy ? 0 : min(nextLeaseTurn, nextProgress, compactions.nextTurn)
    }

    /// Drops events after a failure. It still fails installations, because the log thread waits for their result.
    private func refuse(_ events: [ApplyEvent]) -> Int64? {
        for event in events {
            if case .install(_, _, let completion) = event { completion.finish(false) }
            if case .settle(let completion) = event { completion.finish(false) }
            if case .snapshotSource(let reply) = event { reply.enqueue(nil) }
            if case .stop = event { return nil }
        }
        return .max
    }

    private func handle(_ event: ApplyEvent) throws {
        switch event {
        case .committed, .stop:
            break
        case .reads(let index, let batches):
            for batch in readGate.admit(batches, confirmedAt: index, applied: machine.applied) { try answer(batch) }
        case .serializableReads(let batch):
            try answer(batch)
        case .afterCompaction(let batch):
            waitingCompactions.append(batch)
        case .watch(let operation):
            handle(operation)
        case .historyRead(let part):
            isReadingHistory = false
            deliver(machine.finishCatchUp(part))
            answerProgress()
        case .largeReadDone:
            largeReadsUnderWay -= 1
        case .recordsFetched(let records):
            fetchesUnderWay -= 1
            try machine.remember(records)
        case .hash(let event):
            handle(event)
        case .snapshotSource(let reply):
            reply.enqueue(machine.applied == .zero ? nil : SnapshotSource(machine.store.history.reader(), of: machine))
        case .trafficEased:
            break
        case .leadership(let leadership):
            stateSender.cancelAll()
            leaderChanged(leadership)
        case .leadershipConfirmed(let index):
            machine.leadershipConfirmed(at: index)
            consensus.report(.responsive)
        case .removed:
            // A peer has reported this member's removal, so it does not need this member to learn of it. Stay only long
            // enough for the answers that are under way.
            leave(afterElectionTimeouts: 1)
        case .sendSnapshot(let message):
            sendSnapshot(message)
        case .appendRejected(let follower, let index):
            stateSender.appendRejected(by: follower, at: index)
        case .settle(let completion):
            consensus.enqueue(.cutLogAtNextFlush)
            requestFlush()
            flushThread.waitUntilIdle()
            completion.finish(true)
        case .install(let metadata, let staged, let completion):
            do {
                try install(metadata, staged)
                completion.finish(true)
            } catch {
                completion.finish(false)
                throw error
            }
            try stopIfQuarantined()
        }
    }

    // MARK: Commands

    private func apply(_ committed: inout [Entry]) throws {
        guard !committed.isEmpty else { return }
        let start = monotonicNanoseconds()
        let applied = try machine.apply(committed)
        stateSender.applied(committed)
        committed = []
        // Publish before answering, so that a client finds its own write in `Status`, `/metrics` and the health pages.
        metrics.count(applied.counts)
        publishContents()
        if !applied.published.isEmpty || !applied.membershipChanges.isEmpty { publishMembers() }
        if applied.changedAuth || applied.changedRoster { publishAccess() }
        // A machine keeps the revocations in a file of its own, so a change of the roster needs no flush.
        if applied.changedAuth { hasUnflushedRights = loginsAreOn }
        if !applied.logins.isEmpty { access.learn(applied.logins) }
        for answer in applied.answers {
            let call = CallID(answer.requestID)
            guard call.loop < outbound.count else {
                internalCommandApplied(answer.requestID)
                continue
            }
            let body: LoopAnswer.Body =
                switch answer.outcome {
                case .command(let outcome): .command(outcome)
                case .refused(let error): .refused(error)
                case .auth: .authChanged
                case .loggedIn(let login): .loggedIn(login.index)
                case .membership(.success(let members)): .members(members)
                case .membership(.failure(let error)): .membersUnchanged(error)
                }
            if outbound[call.loop].answers.isEmpty {
                outbound[call.loop].answers.reserveCapacity(applied.answers.count)
            }
            outbound[call.loop].answers.append(LoopAnswer(call: call, body: body, revision: answer.revision))
        }
        deliver(applied.deliveries, isLive: true)
        report(applied.endedWatches)
        // Answer before the database write: the entries are durable in the log, and any new read waits for this turn.
        sendOutbound()
        try commit()
        let end = monotonicNanoseconds()
        metrics.recordApplied(applied.counts, nanoseconds: end - start)
        if slowApplies.isDue(start: start, end: end) {
            logger.warning("apply request took too long", metadata: ["took": "\((end - start) / 1000)µs"])
        }
        for request in applied.ownPublications { onPublished(request) }
        if applied.clusterVersion != nil { refuseOlderPeers() }
        applied.sendReceipts(upTo: machine.applied) { consensus.report($0) }
        if applied.removed.contains(id) { leave(afterElectionTimeouts: 5) }
        try stopIfQuarantined()
        updateHashes(after: applied)
    }

    /// From this error on, the stage answers no read and sends no state. Consensus runs on to hand the lead over.
    private func stopIfQuarantined() throws {
        guard machine.isQuarantined else { return }
        stateSender.cancelAll()
        throw MemberError.quarantined(member: id.hexText)
    }

    private func publishMembers() {
        if isLeader { countPromotions(since: board.overview.withLock { $0.members }) }
        board.setMembers(machine.members, own: id)
        onMembers(machine.members, machine.removedMembers)
    }

    private func leave(afterElectionTimeouts count: Int64) {
        if leavesAt == nil { logger.warning("this member was removed from the cluster and will stop") }
        leavesAt = min(leavesAt ?? .max, now() + count * electionTimeoutNanoseconds)
    }

    /// Hands the batch to the state's database, with the index that it brings the state to.
    func commit() throws {
        let start = monotonicNanoseconds()
        try machine.commit { try $0.commit(applied: $1, term: $2, configuration: $3) }
        metrics.stateCommits.observe(nanoseconds: monotonicNanoseconds() - start)
        publishProgress()
        if machine.store.history.needsFlush {
            let bytes = machine.store.history.bytesSinceFlush
            requestFlush(pace: FlushPace(bytes: bytes, nanoseconds: start - lastFlushRequest))
        }
    }

    private func requestFlush(pace: FlushPace? = nil) {
        lastFlushRequest = monotonicNanoseconds()
        machine.store.history.flushStarted()
        flushThread.request(machine.store.history.flusher, pace: pace)
    }

    /// After a burst of writes, a flush frees the write buffer and lets the log be cut.
    private func flushIfIdle() {
        if machine.applied == appliedAtLastLook, machine.store.history.gainsByIdleFlush { requestFlush() }
        appliedAtLastLook = machine.applied
    }

    /// After a crash the member serves from the state's files until it has replayed its log. They must not be so old
    /// that they lack logins or a revocation.
    private func flushRights() {
        hasUnflushedRights = false
        requestFlush()
    }

    private func publishProgress() {
        let applied = machine.applied
        board.update { $0.applied = applied }
    }

    private func publishContents() {
        let (revision, keys) = (machine.store.revision, machine.store.keyCount)
        // The health pages read these. Another member's quarantine must not take this one out of service.
        let alarms = machine.store.alarms.filter { !$0.isQuarantine }
        let changesAlarms = board.update { status -> Bool in
            status.revision = revision
            status.keys = keys
            defer { status.alarms = alarms }
            return status.alarms != alarms
        }
        // A client makes space just before it clears an alarm. Those changes must not raise the alarm again.
        if changesAlarms {
            measuredRevision = revision
            measureSize()
        }
    }

    func measureSize() {
        let size = machine.store.history.files.size
        let inUse = min(size, machine.store.storedBytes)
        let (keys, compacted) = (machine.store.keyCount, machine.store.compactedRevision)
        board.update {
            $0.databaseBytes = Int64(size)
            $0.databaseBytesInUse = Int64(inUse)
            $0.keys = keys
            $0.compactedRevision = compacted
        }
        publishFigures()
        quota.update(used: Int64(size))
        // This check also covers writes through other members. A cleared alarm returns only after the next write.
        if let limit = quota.limit, machine.store.revision != measuredRevision,
            let alarm = machine.alarm(forSize: size, quota: Int(clamping: limit))
        {
            logger.warning("out of space", metadata: ["bytes": "\(size)", "quota": "\(limit)"])
            propose([.store(alarm)])
        }
        measuredRevision = machine.store.revision
    }

    private func compactAutomatically(now: Int64) {
        let (revision, compacted) = (machine.store.revision, machine.store.compactedRevision)
        guard let target = compactions.turn(now: now, revision: revision, compacted: compacted, isLeader: isLeader),
            !compactsForPlatform || machine.store.carriesPlatform
        else { return }
        logger.info("compacting", metadata: ["revision": "\(target)", "current": "\(revision)"])
        proposeAsLeader([.store(.compact(CompactCommand(revision: target)))])
    }

    /// Refuses peers that do not speak the cluster's version, because they could not read the log from here on.
    private func refuseOlderPeers() {
        let version = machine.clusterVersion
        logger.info("the cluster speaks a newer protocol", metadata: ["version": "\(version)"])
        transport.refuseVersions(below: version.rawValue)
    }

    // MARK: Snapshots

    private func sendSnapshot(_ request: Message) {
        // Ignore a request from an earlier term. A change of the leadership can reach this stage before an older request,
        // just as it arrives before the entries that were committed after it (`EffectOrder`).
        guard isLeader, request.term == term else { return }
        stateSender.begin(request, state: machine.store.history, estimatedBytes: machine.store.storedBytes)
    }

    private func install(_ metadata: SnapshotMetadata, _ staged: SnapshotReceiver?) throws {
        guard let staged, staged.mark?.index == metadata.index else {
            throw MemberError.snapshotNotInstalled(metadata.index)
        }
        logger.info("installing a snapshot", metadata: ["index": "\(metadata.index.rawValue)"])
        metrics.isInstalling.store(true, ordering: .relaxed)
        defer { metrics.isInstalling.store(false, ordering: .relaxed) }
        flushThread.waitUntilIdle()
        machine.store.history.files.stopCompacting()
        let state = try StateDatabase(staged.install(), policy: flushPolicy, earlyIndex: staged.takeIndex())
        let spoken = machine.clusterVersion
        let forbidden = try machine.replaceState(
            state, applied: metadata.index, term: metadata.term, configuration: metadata.configuration)
        publishAccess()
        report(forbidden)
        publishMembers()
        // The snapshot may hold this run's publication, whose entry will then never be applied here.
        onPublicationDue()
        if machine.clusterVersion > spoken {
            refuseOlderPeers()
            consensus.report(.clusterVersion(machine.clusterVersion))
        }
        consensus.report(.stateReplaced(ownSession: machine.session(of: id)))
        publishContents()
        publishProgress()
        machine.leadershipChanged(isLeader: isLeader, now: now(), electionTimeout: electionTimeoutNanoseconds)
    }
}
