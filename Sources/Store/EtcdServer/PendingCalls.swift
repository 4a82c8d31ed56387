import GRPC
import Replica
import TrustService

/// A call that waits for an answer from the member.
struct PendingCall {
    /// The facts about a request that are needed again with its answer.
    enum Detail: Equatable {
        case plain
        /// The write has reserved space under the quota.
        case reservedRoom
        /// The write found no space, so the alarm was proposed in its place.
        case spaceAlarm
        /// The compaction is answered only when its records are gone.
        case physicalCompaction
        /// The request is about this lease.
        case lease(Int64)
    }

    var call: RPCCall
    var detail: Detail
    /// The time from which the timeout counts; `.max` for none.
    var startedAt: Int64
    /// The bytes that its proposal holds until the answer; 0 for a read.
    var proposedBytes: Int
}

/// The requests of one event loop to the member. It gathers them into batches and remembers which call waits for which.
final class PendingCalls {
    let loop: Int
    let member: MemberPort
    let access: LoopAccess
    /// Nil in an open cluster.
    let authority: TrustAuthority?
    /// The leader as this loop last heard of it.
    private(set) var leadership: LeaderView
    /// Whether this loop sends its clients to the other members.
    var isSick = false
    /// True while this loop runs a write through the stages itself.
    private(set) var isWritingInline = false

    /// Copied from `member`, because each watch event needs them and a call across modules shows in its cost.
    private let ids: (cluster: UInt64, member: UInt64)
    private var waiting = CallTable<PendingCall>()
    private var nextCount: UInt64
    private var proposals: [ProposedEntry] = []
    private var linearizableReads: [ReadItem] = []
    private var serializableReads: [ReadItem] = []
    private var leaderReads: [ReadItem] = []
    private var proposedBytes = 0
    private var lastWatchNumber: UInt64 = 0
    private var leaderlessSince: Int64?
    private var leaderSince: Int64?

    /// Past this many bytes of waiting proposals the answer is `too many requests`.
    private static let maximumProposedBytes = 128 << 20

    init(loop: Int, member: MemberPort, authority: TrustAuthority?) {
        self.authority = authority
        self.loop = loop
        self.member = member
        access = LoopAccess(member)
        ids = (member.clusterID, member.memberID.rawValue)
        nextCount = member.firstCallCount
        leadership = member.status.leadership
        leaderlessSince = leadership.leader == .none ? monotonicNanoseconds() : nil
    }

    var isEmpty: Bool { waiting.isEmpty }

    /// Whether reads for the leader wait for ``submit()``.
    var hasLeaderReads: Bool { !leaderReads.isEmpty }

    func header(revision: Int64) -> ResponseHeader {
        ResponseHeader(
            clusterID: ids.cluster, memberID: ids.member, revision: revision,
            term: leadership.term.rawValue)
    }

    /// A number for a watch stream or a watch's creation that no other service on this loop has. It is never 0.
    func nextWatchNumber() -> UInt64 {
        lastWatchNumber += 1
        return lastWatchNumber
    }

    // MARK: Requests

    /// Throws for a request that is too large, or that comes while too much waits.
    func refuseIfTooMuch(_ requestBytes: Int) throws(GRPCStatus) {
        guard requestBytes <= member.configuration.maxRequestBytes else { throw .requestTooLarge }
        guard proposedBytes + requestBytes <= Self.maximumProposedBytes else { throw .tooManyRequests }
    }

    /// Adds a command to the next batch for the log, unless the call's author may not give it.
    func propose(
        _ command: StoreCommand, for call: RPCCall, requestBytes: Int, _ detail: PendingCall.Detail = .plain
    ) throws(GRPCStatus) {
        let caller = access.caller(of: call)
        try access.check(.command(command), by: caller)
        try propose(.store(command), by: caller, for: call, requestBytes: requestBytes, detail)
    }

    /// Adds a command to the next batch for the log. The caller is judged when the command is applied.
    func propose(
        _ command: ReplicatedCommand, by caller: Caller, for call: RPCCall, requestBytes: Int,
        _ detail: PendingCall.Detail = .plain
    ) throws(GRPCStatus) {
        try refuseIfTooMuch(requestBytes)
        // An empty request is a proposal too, and 0 would mark it as a read.
        let id = register(call, detail, proposedBytes: max(1, requestBytes))
        member.metrics.proposalsPending.add(1, ordering: .relaxed)
        append(command, by: caller, as: id, commandBytes: requestBytes)
    }

    /// Proposes a change of the members.
    func propose(_ change: MemberListChange, for call: RPCCall, requestBytes: Int) throws(GRPCStatus) {
        try refuseIfTooMuch(requestBytes)
        member.metrics.proposalsPending.add(1, ordering: .relaxed)
        let id = register(call, proposedBytes: max(1, requestBytes))
        member.changeMembers(change, by: access.caller(of: call), for: id)
    }

    /// Adds a command of the member itself, whose outcome no call waits for.
    func proposeWithoutCall(_ command: StoreCommand) {
        append(.store(command), by: .member, as: nextCallID(), commandBytes: 0)
    }

    private func append(_ command: ReplicatedCommand, by caller: Caller, as id: CallID, commandBytes: Int) {
        let proposal = Proposal(origin: member.memberID, requestID: id.requestID, caller: caller, command: command)
        proposals.append(ProposedEntry(requestID: id.requestID, payload: proposal.encoded(commandBytes: commandBytes)))
    }

    /// Adds a read to the next batch. Its caller is judged when it is answered.
    /// - Parameter caller: nil for the call's author.
    func read(
        _ operation: ReadOperation, for call: RPCCall, _ mode: ReadMode = .linearizable,
        _ detail: PendingCall.Detail = .plain, as caller: Caller? = nil
    ) {
        let caller = caller ?? access.caller(of: call)
        append(ReadItem(call: register(call, detail), operation: operation, caller: caller), mode)
    }

    /// Adds a read that belongs to no call. Its answer comes under the returned id.
    func readWithoutCall(_ operation: ReadOperation, _ mode: ReadMode) -> CallID {
        let id = nextCallID()
        append(ReadItem(call: id, operation: operation), mode)
        return id
    }

    private func append(_ item: ReadItem, _ mode: ReadMode) {
        switch mode {
        case .linearizable: linearizableReads.append(item)
        case .serializable: serializableReads.append(item)
        case .onLeader: leaderReads.append(item)
        case .afterCompaction:
            liftTimeout(of: item.call)
            member.read([item], mode, fromLoop: loop)
        }
    }

    /// Lets a call wait for an answer under a new id.
    func register(_ call: RPCCall, _ detail: PendingCall.Detail = .plain, proposedBytes bytes: Int = 0) -> CallID {
        let id = nextCallID()
        waiting.insert(
            PendingCall(call: call, detail: detail, startedAt: monotonicNanoseconds(), proposedBytes: bytes), for: id)
        proposedBytes += bytes
        return id
    }

    private func nextCallID() -> CallID {
        nextCount &+= 1
        return CallID(loop: loop, count: nextCount)
    }

    /// Gives the batches to the member. Each is emptied first, because an inline answer may cause new requests.
    func submit() {
        if !proposals.isEmpty {
            isWritingInline = member.isCalm
            member.propose(proposals.takeBatch(), inline: isWritingInline)
            isWritingInline = false
        }
        if !linearizableReads.isEmpty {
            member.read(linearizableReads.takeBatch(), .linearizable, fromLoop: loop)
        }
        if !serializableReads.isEmpty {
            member.read(serializableReads.takeBatch(), .serializable, fromLoop: loop)
        }
        if !leaderReads.isEmpty { member.read(leaderReads.takeBatch(), .onLeader, fromLoop: loop) }
    }

    // MARK: Answers

    /// Ends the wait under this id; nil if no call waits there.
    func remove(_ id: CallID) -> PendingCall? {
        guard let call = waiting.remove(id) else { return nil }
        proposedBytes -= call.proposedBytes
        if call.proposedBytes > 0 { member.metrics.proposalsPending.subtract(1, ordering: .relaxed) }
        return call
    }

    /// Lets a call wait as long as its answer takes.
    func liftTimeout(of id: CallID) {
        guard var call = waiting.remove(id) else { return }
        call.startedAt = .max
        waiting.insert(call, for: id)
    }

    /// Ends the wait of the matching calls, and takes their proposals back.
    func withdraw(where matches: (PendingCall) -> Bool) -> [PendingCall] {
        let leaving = waiting.entries(where: matches)
        let requests = Set(leaving.filter { $0.value.proposedBytes > 0 }.map(\.key.requestID))
        if !requests.isEmpty {
            member.metrics.proposalsFailed.add(UInt64(requests.count), ordering: .relaxed)
            member.withdraw(requests)
        }
        return leaving.compactMap { remove($0.key) }
    }

    /// Ends the wait of all calls. Their proposals stay on their way.
    func removeAll() -> [PendingCall] { waiting.entries { _ in true }.compactMap { remove($0.key) } }

    // MARK: The leader

    var electionNanoseconds: Int64 { Int64(member.configuration.electionTimeoutMilliseconds) * 1_000_000 }

    func setLeader(_ new: LeaderView) {
        let now = monotonicNanoseconds()
        if new.leader != .none, new.leader != leadership.leader { leaderSince = now }
        leaderlessSince = new.leader == .none ? leaderlessSince ?? now : nil
        leadership = new
    }

    /// Whether no leader has been known for three election timeouts. etcd then ends the calls that require one.
    func isLeaderless(now: Int64) -> Bool { leaderlessSince.map { now - $0 > 3 * electionNanoseconds } ?? false }

    /// The error for a call that waited too long. Like etcd, it blames the former leader for a proposal that was made
    /// within two election timeouts before the present leader came.
    func timeoutStatus(of call: PendingCall) -> GRPCStatus {
        guard call.proposedBytes > 0, let leaderSince else { return .timedOut }
        return (leaderSince - 2 * electionNanoseconds..<leaderSince).contains(call.startedAt)
            ? .timedOutWithLeader : .timedOut
    }
}

extension Array {
    /// Moves the elements out, and leaves space for as many. Batches are much alike, and growing would copy them.
    fileprivate mutating func takeBatch() -> [Element] {
        var next: [Element] = []
        next.reserveCapacity(Swift.min(count, 256))
        return exchange(&self, with: next)
    }
}
