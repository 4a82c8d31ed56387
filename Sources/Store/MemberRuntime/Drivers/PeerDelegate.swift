import Logging
import MemberIdentity
import NIOConcurrencyHelpers
import Replica
import Storage
import Transport

/// Hands the transport's messages and reports to the stages. The event loops call it.
final class PeerDelegate: PeerTransportDelegate {
    private let pipeline: Pipeline
    private let calm: LowLoadDetector
    private var consensus: StageWorker<ConsensusDriver> { pipeline.consensus }
    private let stateDirectory: StateDirectory
    private let clusterID: ClusterID
    private let members: NIOLockedValueBox<[MemberAttributes]>
    /// The numbers under which this process asks its own peer URLs. A number is removed when its query arrives here.
    let echoes = NIOLockedValueBox<Set<MemberID>>([])
    /// Set while the member runs. The roster holds the transport, which holds this delegate.
    let roster = NIOLockedValueBox<PeerRoster?>(nil)
    private let roundTrips: RoundTrips
    private let snapshotDurations: DurationHistogram?
    let logger: Logger

    init(
        pipeline: Pipeline, calm: LowLoadDetector, stateDirectory: StateDirectory, clusterID: ClusterID,
        members: [MemberAttributes], roundTrips: RoundTrips, snapshotDurations: DurationHistogram? = nil, logger: Logger
    ) {
        self.pipeline = pipeline
        self.calm = calm
        self.stateDirectory = stateDirectory
        self.clusterID = clusterID
        self.members = NIOLockedValueBox(members)
        self.roundTrips = roundTrips
        self.snapshotDurations = snapshotDurations
        self.logger = logger
    }

    func measuredRoundTrip(to member: MemberID, nanoseconds: Int64) {
        roundTrips.observe(member, nanoseconds: nanoseconds)
    }

    /// Stores the list of members as last applied.
    func update(_ members: [MemberAttributes]) { self.members.withLockedValue { $0 = members } }

    func received(_ messages: [PeerMessage], from member: MemberID, load: Backlog.Load) {
        var steps: [Message] = []
        for message in messages {
            switch message {
            case .raft(let step):
                // A snapshot's message comes with its data (`beginSnapshot`).
                guard step.kind != .snapshot else { continue }
                if step.kind == .propose, !step.entries.allSatisfy({ $0.isApplicable || $0.isMembershipRequest }) {
                    logger.warning(
                        "refused what a member wanted in the log: no member of this version could apply it",
                        metadata: ["from": "\(member.hexText)"])
                    continue
                }
                if step.reject, step.kind == .appendResponse {
                    pipeline.apply.enqueue(.appendRejected(by: member, at: step.index))
                }
                if step.asksToSettle { pipeline.log.enqueue(.settle) }
                steps.append(step)
            case .request(let id, let body):
                if let message = HashMessage(decoding: body) {
                    pipeline.apply.enqueue(.hash(.message(message, from: member)))
                }
                guard let question = LeaderQuestion(decoding: body) else { continue }
                let item = ReadItem(
                    call: CallID(loop: CallID.internalLoop, count: 0), operation: question.operation,
                    caller: question.caller)
                consensus.enqueue(.leaderRead(ReadBatch(origin: .peer(member, request: id), items: [item])))
            case .response(let id, let body):
                consensus.enqueue(.peerResponse(request: id, body: body))
            }
        }
        // Submit this event last, even without steps, because its load also covers the events enqueued above.
        let event = ConsensusEvent.messages(steps, load)
        let now = monotonicNanoseconds()
        if steps.reduce(0, { $0 + $1.entries.count }) > 1 { calm.recordBusy(now: now) }
        pipeline.submit(event, isCalm: calm.prevails(now: now))
    }

    func peerConnected(_ member: MemberID) { consensus.enqueue(.reachable(member)) }

    func peerUnreachable(_ member: MemberID) { consensus.enqueue(.unreachable(member)) }

    func peerGone(_ member: MemberID) { consensus.enqueue(.gone(member)) }

    func removedFromCluster() { pipeline.apply.enqueue(.removed) }

    func answer(query: ClusterQuery) -> ClusterReport? {
        _ = echoes.withLockedValue { $0.remove(query.from) }
        // Members that have moved find each other through those that they both reach.
        var moves: [MemberID: MoveNotice] = [:]
        if let move = query.move, move.clusterID == clusterID.rawValue, let roster = roster.withLockedValue(\.self) {
            roster.addMove(move, of: query.from)
            moves = roster.moves
        }
        return ClusterReport(
            clusterID: clusterID.rawValue,
            members: members.withLockedValue { $0 }.map { member in
                ClusterReport.Member(
                    id: member.id, name: member.name, peerURLs: moves[member.id]?.newURLs ?? member.peerURLs,
                    clientURLs: member.clientURLs,
                    isLearner: member.isLearner,
                    // A member makes its client URLs known through the log once it takes part.
                    hasStarted: !member.clientURLs.isEmpty)
            })
    }

    func beginSnapshot(_ message: Message, from member: MemberID) -> (any SnapshotSink)? {
        do {
            let start = monotonicNanoseconds()
            return try IncomingState(message, into: stateDirectory, logger: logger) { [consensus, snapshotDurations] in
                snapshotDurations?.observe(nanoseconds: monotonicNanoseconds() - start)
                consensus.enqueue(.snapshotReceived($0, $1))
            }
        } catch {
            logger.error("cannot receive a snapshot", metadata: ["error": "\(error)"])
            return nil
        }
    }
}
