import Prometheus
import Replica

/// The API's interface to a member. Any event loop may call it; answers come back through a ``LoopOutlet``.
package final class MemberPort: Sendable {
    package let clusterID: UInt64
    package let memberID: MemberID
    package let configuration: MemberConfiguration
    package let metrics = Metrics()
    package let quota: SpaceQuota
    package let authenticator: Authenticator
    /// The count from which each loop numbers its calls.
    package let firstCallCount: UInt64

    let board: StatusBoard
    let pipeline: Pipeline
    let calm = LowLoadDetector()

    /// Requests wait in the port until a ``LocalMember`` starts with it.
    package init(_ start: Bootstrap, _ configuration: MemberConfiguration, _ authenticator: Authenticator) {
        self.authenticator = authenticator
        clusterID = start.identity.clusterID
        memberID = start.identity.memberID
        self.configuration = configuration
        quota = SpaceQuota(limit: configuration.spaceQuotaBytes)
        firstCallCount = CallID.firstCount(run: start.run)
        board = StatusBoard(
            MemberStatus(
                leadership: LeaderView(term: start.initial.hardState.term, leader: .none, isLeader: false),
                committed: start.initial.hardState.commit, applied: start.machine.applied,
                revision: start.machine.store.revision))
        pipeline = Pipeline(
            access: AccessBoard(
                start.machine.store.auth, tokens: authenticator.tokens,
                logEndAtStart: start.initial.entries.last?.index ?? .zero))
        board.setMembers(start.machine.members, own: memberID)
    }

    /// The status as the stages last published it.
    package var status: MemberStatus { board.current }

    package var overview: MemberOverview { board.overview.withLock { $0 } }
    package var access: AccessBoard { pipeline.access }
    package var isLearner: Bool { board.isLearner.load(ordering: .relaxed) }

    /// Brings the sizes in ``status`` up to date, unless the apply stage is busy. They are otherwise up to half a
    /// second old.
    package func measureSize() { pipeline.apply.withIdleWorker { driver -> Void? in driver.measureSize() } }

    /// Has `addition` add further figures whenever `/metrics` is read.
    package func addToMetrics(_ addition: @escaping @Sendable (inout MetricsPage, MemberOverview) -> Void) {
        // The metrics must not hold the port, which holds them. A weak reference would slow its retain in each request.
        metrics.addition.withLock { [board] in $0 = { page in addition(&page, board.overview.withLock { $0 }) } }
    }

    // MARK: Writes

    /// Records that calls arrived, which decides whether the member is calm.
    /// - Parameter connection: the connection of the only open call; nil if there are several calls.
    package func recordCalls(from connection: ObjectIdentifier?) {
        calm.recordCalls(from: connection, now: monotonicNanoseconds())
    }

    /// Whether an event loop may run a write inline and wait for the disk.
    package var isCalm: Bool { calm.prevails(now: monotonicNanoseconds()) }

    /// Starts proposals on their way into the log. With `inline` their answers may be delivered before this returns.
    package func propose(_ proposals: consuming [ProposedEntry], inline: Bool) {
        pipeline.submit(.proposals(consume proposals), isCalm: inline)
    }

    /// Proposes a change of the members. The call gets the members after it, or an error.
    package func changeMembers(_ change: MemberListChange, by caller: Caller, for call: CallID) {
        let proposal = MembershipProposal(requestID: call.requestID, caller: caller, changes: [change])
        pipeline.consensus.enqueue(.membershipChange(proposal))
    }

    /// Drops proposals that nobody waits for any more, unless they are in the log already.
    package func withdraw(_ requests: Set<RequestID>) { pipeline.consensus.enqueue(.withdrawn(requests)) }

    /// Hands the lead to another voter. The call gets an answer only if that member cannot lead.
    package func moveLeader(to member: MemberID, for call: CallID) {
        pipeline.consensus.enqueue(.moveLeader(to: member, call))
    }

    // MARK: Reads

    /// Answers a small read from memory on the calling thread; nil if the read must go by ``read(_:_:fromLoop:)``.
    package func readAtOnce(_ query: RangeQuery, by caller: Caller) -> Result<RangeResult, StoreError>? {
        pipeline.apply.withIdleWorker { $0.answerAtOnce(query, by: caller) }
    }

    /// Starts reads, which are answered to the given loop.
    package func read(_ items: [ReadItem], _ mode: ReadMode, fromLoop loop: Int) {
        let batch = ReadBatch(origin: .loop(loop), items: items)
        switch mode {
        case .linearizable: pipeline.consensus.runOrEnqueue(.reads(batch))
        case .serializable: pipeline.apply.enqueue(.serializableReads(batch))
        case .afterCompaction: pipeline.apply.enqueue(.afterCompaction(batch))
        case .onLeader: pipeline.consensus.runOrEnqueue(.leaderRead(batch))
        }
    }

    /// Creates, ends or steers watches.
    package func watch(_ operation: WatchOperation) { pipeline.apply.enqueue(.watch(operation)) }
}

/// Says when and where a read is answered.
package enum ReadMode: Sendable {
    /// The read sees every write that was acknowledged before it.
    case linearizable
    /// The read sees this member's state as it is.
    case serializable
    /// The leader answers the read.
    case onLeader
    /// The read waits until no compaction has records left to remove.
    case afterCompaction
}

extension MemberConfiguration {
    /// A request that has not been answered by then never will be: etcd's five seconds for the disk and
    /// two elections.
    package var requestTimeoutMilliseconds: Int { 5_000 + 2 * electionTimeoutMilliseconds }
    /// The longest message taken from a client: as in etcd, the request's limit and space for what is around it.
    package var maxReceiveBytes: Int { maxRequestBytes + 512 << 10 }
}
