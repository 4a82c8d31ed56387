import Replica
import Synchronization

/// Publishes the member's name, client URLs and protocol version through the log, as etcd does at a start. When that
/// entry is applied here, the member has a leader and has caught up.
final class Publisher: Sendable {
    private struct State {
        /// The outcome is nil until the member is published or stopped.
        var outcome: Bool?
        var waiters: [CheckedContinuation<Bool, Never>] = []
        var count: UInt64
    }
    private let member: MemberAttributes
    private let consensus: StageWorker<ConsensusDriver>
    /// All requests of this run have a higher count than this.
    private let firstCount: UInt64
    private let state: Mutex<State>
    private let proposing = Mutex<Task<Void, Never>?>(nil)
    /// The proposal is repeated at this interval, because a leader may have lost it.
    private static let retryInterval = Duration.seconds(5)

    init(_ member: MemberAttributes, firstCount: UInt64, consensus: StageWorker<ConsensusDriver>) {
        self.member = member
        self.consensus = consensus
        self.firstCount = firstCount
        state = Mutex(State(count: firstCount))
    }

    func start() {
        // Create the task under the lock, so that `finish` always finds it to cancel.
        proposing.withLock { proposing in
            proposing = Task {
                while !Task.isCancelled {
                    propose()
                    try? await Task.sleep(for: Publisher.retryInterval)
                }
            }
        }
    }

    /// Proposes the publication, even if it succeeded before: an older program on another member may have dropped it.
    func propose() {
        let count = state.withLock { state in
            state.count += 1
            return state.count
        }
        let call = CallID(loop: CallID.publisherLoop, count: count)
        let proposal = Proposal(origin: member.id, requestID: call.requestID, command: .publish(member))
        // Withdraw the previous proposal, which may still wait for a leader.
        consensus.enqueue(.withdrawn([CallID(loop: CallID.publisherLoop, count: count - 1).requestID]))
        consensus.enqueue(.proposals([ProposedEntry(requestID: call.requestID, payload: proposal.encoded())]))
    }

    /// Reports that a publication of this member was applied. An earlier run's publication does not count, because a
    /// restart replays it before there is a leader.
    func published(by request: RequestID) {
        let before = CallID(loop: CallID.publisherLoop, count: firstCount).rawValue
        let made = state.withLock { $0.count - firstCount }
        if request.rawValue > before, request.rawValue - before <= made { finish(true) }
    }

    func stop() { finish(false) }

    private func finish(_ outcome: Bool) {
        proposing.withLock { $0?.cancel() }
        let waiters = state.withLock { state -> [CheckedContinuation<Bool, Never>] in
            guard state.outcome == nil else { return [] }
            state.outcome = outcome
            defer { state.waiters = [] }
            return state.waiters
        }
        for waiter in waiters { waiter.resume(returning: outcome) }
    }

    func whenPublished() async -> Bool {
        await withCheckedContinuation { waiter in
            let known = state.withLock { state -> Bool? in
                if state.outcome == nil { state.waiters.append(waiter) }
                return state.outcome
            }
            if let known { waiter.resume(returning: known) }
        }
    }
}
