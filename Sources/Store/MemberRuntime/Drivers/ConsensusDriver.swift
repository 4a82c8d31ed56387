import GRPC
import Logging
import MemberIdentity
import NIOCore
import Replica
import Storage
import Transport

/// The input of the consensus stage.
enum ConsensusEvent: Sendable {
    /// Messages from a peer. The load counts all bytes that came with them, and is released with this event.
    case messages([Message], Backlog.Load)
    case proposals([ProposedEntry])
    case membershipChange(MembershipProposal)
    case withdrawn(Set<RequestID>)
    case reads(ReadBatch)
    /// Reads that the leader must answer. A follower forwards them one by one.
    case leaderRead(ReadBatch)
    case peerResponse(request: UInt64, body: [UInt8])
    case receipt(StageReceipt)
    case snapshotReceived(Message, SnapshotReceiver)
    case snapshotReported(MemberID, succeeded: Bool)
    case cutLogAtNextFlush
    case unreachable(MemberID)
    case reachable(MemberID)
    /// Nothing listens at the member's address any more.
    case gone(MemberID)
    case status(@Sendable (RaftStatus) -> Void)
    /// Hands the lead to the follower with the longest log. The callback learns at once whether there is one.
    case handOver(@Sendable (Bool) -> Void)
    /// Hands the lead to the given member. Consensus answers the call only if that member cannot lead.
    case moveLeader(to: MemberID, CallID)
    case stop

    /// Moves the proposals out, so that they have one owner and are stamped in place. A `switch` would keep the event
    /// alive, and each payload would be copied twice.
    fileprivate mutating func takeProposals() -> [ProposedEntry]? {
        guard case .proposals(let proposals) = self else { return nil }
        self = .proposals([])
        return proposals
    }
}

/// The consensus stage: gives events to the machine and hands its effects on. A turn never blocks, so any thread may
/// run it. The stage's own thread wakes up for the ticks.
final class ConsensusDriver: TurnWorker, EffectPerformer {
    private let workplace: StageWorker<ConsensusDriver>
    private let logging: StageWorker<LogDriver>
    private let applying: StageWorker<ApplyDriver>
    private let transport: PeerTransport
    private let outlet: any LoopOutlet
    private let board: StatusBoard
    private let metrics: Metrics
    private let logger: Logger
    private let fail: @Sendable (any Error) -> Void
    private let id: MemberID
    private let tickNanoseconds: Int64

    private var machine: ConsensusMachine
    private var order = EffectOrder()
    private var health: HealthReporter
    private var watchdog: LoopWatchdog
    private let peerLoop: any EventLoop
    private var ticks = 0
    /// The tick at which a follower last forwarded a request whose answer needs the new commit index.
    private var lastWaitingTick = 0
    private var nextTick: Int64 = 0
    private var lastTick: Int64 = 0
    /// Tokens start at a random number, so that an answer to an earlier run cannot match a read of this run.
    private var nextToken = UInt64.random(in: 0..<1 << 62)
    private var waitingReads: [ReadToken: WaitingRead] = [:]
    /// The tick at which each read was forwarded to the leader. The answer comes back under the read's token.
    private var askedOfLeader: [ReadToken: Int] = [:]
    /// An answer counts as lost after this many ticks.
    private static let askAgainTicks = 10
    /// The reads that wait for a leader or for another attempt.
    private var parked: [ReadToken] = []
    /// The parked reads that are tried again at the end of this turn.
    private var retriedReads: [ReadToken] = []
    /// After this many ticks a read's client has given up.
    private let patienceTicks: Int

    private struct WaitingRead {
        var batch: ReadBatch
        var sinceTick: Int
    }

    init(
        machine: ConsensusMachine, id: MemberID, tickMilliseconds: Int, requestTimeoutMilliseconds: Int,
        pipeline: Pipeline, transport: PeerTransport, peerLoop: any EventLoop, loops: [any EventLoop],
        outlet: any LoopOutlet, board: StatusBoard, metrics: Metrics,
        logger: Logger, fail: @escaping @Sendable (any Error) -> Void
    ) {
        patienceTicks = requestTimeoutMilliseconds / tickMilliseconds + 10
        self.machine = machine
        self.id = id
        self.tickNanoseconds = Int64(tickMilliseconds) * 1_000_000
        workplace = pipeline.consensus
        logging = pipeline.log
        applying = pipeline.apply
        self.transport = transport
        self.peerLoop = peerLoop
        health = HealthReporter(outlet: outlet, board: board, logger: logger)
        watchdog = LoopWatchdog(pipeline, loops: loops)
        self.outlet = outlet
        self.board = board
        self.metrics = metrics
        self.logger = logger
        self.fail = fail
    }

    /// Runs the consensus thread until the stage stops.
    func run() {
        lastTick = monotonicNanoseconds()
        nextTick = lastTick + tickNanoseconds
        // The only voter need not wait for an election timeout.
        if machine.status.configuration.voters == [id] { try? machine.campaign() }
        workplace.run(self)
    }

    func turn(_ events: inout [ConsensusEvent]) -> Int64? {
        for index in events.indices {
            if case .stop = events[index] { return nil }
            if let proposals = events[index].takeProposals() {
                machine.propose(proposals)
            } else {
                handle(exchange(&events[index], with: .stop))
            }
        }
        let now = monotonicNanoseconds()
        if now >= nextTick {
            tickMachine(missed: Int((now - nextTick) / tickNanoseconds))
            countLateHeartbeats(now: now)
            ticks += 1
            publishOverview()
            retryParkedReads()
            if ticks.isMultiple(of: ConsensusDriver.askAgainTicks) { forgetOldReads() }
            // After a pause of the process the missed ticks are not made up: they would only
            // start elections that nobody needs.
            nextTick = (now - nextTick >= tickNanoseconds ? now : nextTick) + tickNanoseconds
        }
        performEffects()
        if !retriedReads.isEmpty {
            for token in retriedReads where waitingReads[token] != nil { machine.read(token, onLeader: true) }
            retriedReads.removeAll()
            performEffects()
        }
        return nextTick
    }

    private func tickMachine(missed: Int) {
        let stall = watchdog.tick()
        var sickness = machine.sickness
        if let stall, stall.loop === peerLoop {
            // The event loop of the peer connections hangs, so no message can arrive. Skip Raft's tick, or the silence would
            // start an election. No leader can tell this member that it is sick, so it decides that itself. With fewer than
            // three voters it does not: the others have no quorum without it, so its clients may as well wait.
            if stall.ticks >= machine.ticksUntilSick, machine.status.configuration.voters.count > 2 {
                sickness = .lagging
            }
        } else {
            machine.tick(missed: missed)
        }
        health.report(own: sickness, hungLoop: (stall?.ticks ?? 0) >= machine.ticksUntilSick ? stall?.loop : nil)
        health.report(followers: machine.sickVoters, isLeader: machine.leadership.isLeader)
    }

    /// A leader sends a heartbeat to each follower at every tick. As in etcd, one is late after more than two
    /// intervals.
    private func countLateHeartbeats(now: Int64) {
        defer { lastTick = now }
        guard now - lastTick > 2 * tickNanoseconds, machine.leadership.isLeader else { return }
        metrics.lateHeartbeats.add(UInt64(machine.status.progress.count { $0.id != id }), ordering: .relaxed)
    }

    private func handle(_ event: ConsensusEvent) {
        switch event {
        case .messages(let messages, _):
            if messages.contains(where: \.kind.canBePassedOn) { lastWaitingTick = ticks }
            let refused = machine.receive(messages)
            if refused > 0 {
                logger.debug("refused messages from a peer", metadata: ["count": "\(refused)"])
                stopIfEntriesWereLost(messages)
            }
        case .membershipChange(let proposal):
            machine.proposeMembershipChange(proposal)
        case .withdrawn(let requests):
            machine.withdraw(requests)
        case .reads(let batch):
            machine.read(remember(batch))
        case .leaderRead(let batch):
            machine.read(remember(batch), onLeader: true)
        case .peerResponse(let request, let body):
            handleLeaderAnswer(ReadToken(request), body)
        case .receipt(let receipt):
            order.deliver(receipt, to: &machine)
        case .snapshotReceived(let message, let snapshot):
            // Perform earlier effects first, so that the next effects say whether Raft wants this very snapshot.
            performEffects()
            machine.receive([message])
            performEffects(snapshot: snapshot)
        case .snapshotReported(let member, let succeeded):
            machine.reportSnapshot(to: member, succeeded: succeeded)
        case .cutLogAtNextFlush:
            machine.cutLogAtNextFlush()
        case .unreachable(let member):
            machine.reportUnreachable(member)
        case .reachable(let member):
            machine.reportReachable(member)
        case .gone(let member):
            machine.reportGone(member)
        case .status(let answer):
            answer(machine.status)
        case .handOver(let answer):
            let heir = machine.successor
            if let heir { machine.transferLeadership(to: heir) }
            answer(heir != nil)
        case .moveLeader(let member, let call):
            if machine.status.configuration.voters.contains(member) {
                machine.transferLeadership(to: member)
            } else {
                let answer = LoopAnswer(call: call, body: .failed(.badTransferee), revision: board.current.revision)
                outlet.deliver(LoopBatch(answers: [answer]), toLoop: call.loop)
            }
        case .proposals, .stop:
            break
        }
    }

    /// Stops this member if its log has lost acknowledged entries. A heartbeat's commit index never exceeds what this member
    /// has acknowledged, so a commit index past the end of the log proves the loss.
    private func stopIfEntriesWereLost(_ messages: [Message]) {
        let status = machine.status
        let proof = messages.first {
            $0.kind == .heartbeat && $0.from == status.leader && $0.term == status.term && $0.commit > status.lastIndex
                && status.configuration.voters.contains($0.from)
        }
        if let proof { fail(MemberError.olderCopy(acknowledged: proof.commit, held: status.lastIndex)) }
    }

    private func publishOverview() {
        let leadership = machine.leadership
        let tick = Duration.nanoseconds(tickNanoseconds)
        let silence = machine.silentTicks.mapValues { tick * $0 }
        let sick = machine.sickVoters.map { ($0.id, (sickness: $0.sickness, duration: tick * $0.ticks)) }
        board.overview.withLock {
            $0.isLeader = leadership.isLeader
            $0.term = leadership.term.rawValue
            $0.silence = silence
            $0.sickVoters = Dictionary(uniqueKeysWithValues: sick)
        }
    }

    // MARK: Effects

    private func performEffects(snapshot: SnapshotReceiver? = nil) {
        order.perform(machine.takeEffects(), snapshot: snapshot, by: self)
    }

    func publishStatus(_ effects: ConsensusEffects) {
        board.soleReadIndex = effects.soleReadIndex
        if let leadership = effects.leadership { leaderChanged(leadership) }
        if let index = effects.snapshotToInstall?.index ?? effects.committed.last?.index {
            board.update { $0.committed = index }
        }
        if let (reason, successor) = effects.resignation { health.reportResignation(reason, successor: successor) }
        if effects.proposedAgain > 0 {
            logger.info(
                "proposed again what a leader may have lost", metadata: ["proposals": "\(effects.proposedAgain)"])
        }
    }

    func send(_ messages: [Message], beforeSync: Bool) {
        let departure: Departure =
            if beforeSync, logging.isClaimedByCaller {
                // This thread is about to wait for the disk.
                .atOnce
            } else if ticks > lastWaitingTick + 1, messages.allSatisfy(\.isOnlyNewsOfCommit) {
                .whenConvenient
            } else {
                .soon
            }
        transport.send(messages.map { ($0.to, .raft($0)) }, departure)
    }

    func sendSnapshot(with message: Message) { applying.enqueue(.sendSnapshot(message)) }

    func enqueueCommitted(_ entries: [Entry]) { applying.enqueue(.committed(entries)) }

    func enqueueAppend(_ append: LogJob.Append) { logging.enqueue(.append(append)) }

    func enqueueReads(_ reads: ConfirmedReads) {
        let batches = reads.tokens.compactMap { waitingReads.removeValue(forKey: $0)?.batch }
        applying.enqueue(.reads(after: reads.index, batches))
    }

    func enqueueConfirmedLeadership(at index: LogIndex) { applying.enqueue(.leadershipConfirmed(at: index)) }

    private func leaderChanged(_ leadership: LeaderView) {
        let before = board.update { status -> LeaderView in
            defer { status.setLeader(leadership) }
            return status.leadership
        }
        if leadership.leader != before.leader || leadership.term != before.term {
            logger.info(
                leadership.leader == .none ? "no leader" : "leader elected",
                metadata: [
                    "term": "\(leadership.term.rawValue)",
                    "leader": "\(leadership.leader.hexText)",
                ])
        }
        publishOverview()
        applying.enqueue(.leadership(leadership))
        for loop in 0..<outlet.loopCount { outlet.deliver(LoopBatch(leadership: leadership), toLoop: loop) }
        if leadership.leader != .none {
            // Ask the new leader, because the old one may be gone. Reads and renewals are safe to repeat.
            parked += askedOfLeader.keys.sorted { $0.rawValue < $1.rawValue }
            askedOfLeader.removeAll()
            retriedReads += parked
            parked.removeAll()
        }
    }

    func refuse(_ proposals: [(requestID: RequestID, reason: RefusalReason)]) {
        var batches = [LoopBatch](repeating: LoopBatch(), count: outlet.loopCount)
        let revision = board.current.revision
        for (request, reason) in proposals {
            let call = CallID(request)
            guard call.loop < batches.count else { continue }
            batches[call.loop].answers.append(
                LoopAnswer(call: call, body: .failed(GRPCStatus(reason)), revision: revision))
        }
        outlet.flush(&batches)
    }

    // MARK: Reads that the leader answers

    private func remember(_ batch: ReadBatch) -> ReadToken {
        nextToken += 1
        let token = ReadToken(nextToken)
        waitingReads[token] = WaitingRead(batch: batch, sinceTick: ticks)
        return token
    }

    /// Retries the reads whose answers were lost, and those that a former leader declined.
    private func retryParkedReads() {
        for (token, asked) in askedOfLeader where ticks - asked >= ConsensusDriver.askAgainTicks {
            askedOfLeader[token] = nil
            parked.append(token)
        }
        guard machine.leadership.leader != .none, !parked.isEmpty else { return }
        retriedReads += parked
        parked.removeAll()
    }

    /// Drops reads whose clients have given up, because they would pile up while there is no leader.
    private func forgetOldReads() {
        let old = Set(waitingReads.filter { ticks - $0.value.sinceTick > patienceTicks }.keys)
        guard !old.isEmpty else { return }
        for token in old {
            let batch = waitingReads.removeValue(forKey: token)?.batch
            if let item = batch?.items.first, !item.operation.needsLeader {
                metrics.unconfirmedReads.add(1, ordering: .relaxed)
            }
            askedOfLeader[token] = nil
        }
        parked.removeAll { old.contains($0) }
        machine.withdrawReads(old)
    }

    func redirect(_ token: ReadToken, to leader: MemberID) {
        guard let batch = waitingReads[token]?.batch else { return }
        if case .peer(let member, let request) = batch.origin {
            waitingReads[token] = nil
            transport.send([(member, .response(id: request, body: LeaderAnswer.notLeader.encoded()))])
        } else if leader == .none || leader == id {
            parked.append(token)
        } else if batch.items.count > 1, let waiting = waitingReads.removeValue(forKey: token) {
            // The peer protocol has one question in each request.
            for item in batch.items {
                let single = remember(ReadBatch(origin: batch.origin, items: [item]))
                waitingReads[single]?.sinceTick = waiting.sinceTick
                redirect(single, to: leader)
            }
        } else if let item = batch.items.first, let question = LeaderQuestion(item.operation, by: item.caller) {
            askedOfLeader[token] = ticks
            transport.send([(leader, .request(id: token.rawValue, body: question.encoded()))])
        }
    }

    private func handleLeaderAnswer(_ token: ReadToken, _ body: [UInt8]) {
        guard askedOfLeader.removeValue(forKey: token) != nil, let batch = waitingReads[token]?.batch,
            let item = batch.items.first, case .loop(let loop) = batch.origin
        else { return }
        switch LeaderAnswer(decoding: body) {
        case .answer(let answer, let revision):
            waitingReads[token] = nil
            outlet.deliver(
                LoopBatch(answers: [LoopAnswer(call: item.call, body: answer, revision: revision)]), toLoop: loop)
        case .notLeader, nil:
            // That member has lost the lead. A later tick asks the new leader.
            parked.append(token)
        }
    }
}

extension Message {
    /// Whether this is an append without entries. It carries only a commit index, as the next append will too.
    fileprivate var isOnlyNewsOfCommit: Bool { kind == .append && entries.isEmpty }
}
