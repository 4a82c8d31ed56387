import Logging
import Raft
import Storage
import Synchronization
import Transport

/// Runs a leader's transfers, each on a thread of its own. It belongs to the apply stage, and only `stop` waits.
package struct StateSender {
    /// The parts of the member that all transfers use.
    final class Context: Sendable {
        let transport: PeerTransport
        let consensus: Consensus
        let logger: Logger
        private let readCount: @Sendable () -> UInt64
        private let pacer: Mutex<Pacer>

        init(
            transport: PeerTransport, consensus: Consensus, rate: TransferRate,
            readCount: @escaping @Sendable () -> UInt64, logger: Logger
        ) {
            self.readCount = readCount
            self.transport = transport
            self.consensus = consensus
            self.logger = logger
            pacer = Mutex(Pacer(rate))
        }

        func book(_ bytes: Int) -> Instant { pacer.withLock { $0.book(bytes, now: .now) } }

        /// Reports to the pacer how busy the clients are.
        func observeClients(_ status: RaftStatus) {
            let sample = ClientLoad.Sample(
                calls: status.lastIndex.rawValue &+ readCount(), hasUncommittedWrites: status.lastIndex > status.commit)
            pacer.withLock { $0.clients.observe(sample, now: .now) }
        }
    }

    /// Calls into the consensus stage, from any thread.
    package struct Consensus: Sendable {
        let askStatus: @Sendable (@escaping @Sendable (RaftStatus) -> Void) -> Void
        let reportEnd: @Sendable (MemberID) -> Void

        /// - Parameter reportEnd: says that nothing is on its way to the member, so that Raft asks again if need be.
        package init(
            askStatus: @escaping @Sendable (@escaping @Sendable (RaftStatus) -> Void) -> Void,
            reportEnd: @escaping @Sendable (MemberID) -> Void
        ) {
            self.askStatus = askStatus
            self.reportEnd = reportEnd
        }
    }

    private let context: Context
    private var transfers: [(follower: MemberID, inbox: CatchUpInbox, thread: WorkerThread)] = []

    /// - Parameter readCount: returns how many calls the member has answered without a log entry.
    package init(
        transport: PeerTransport, consensus: Consensus, rate: TransferRate, readCount: @escaping @Sendable () -> UInt64,
        logger: Logger
    ) {
        context = Context(transport: transport, consensus: consensus, rate: rate, readCount: readCount, logger: logger)
    }

    /// Answers Raft's request for a snapshot, unless a transfer to that follower is under way.
    /// - Precondition: `cancelAll` is called before any entry that was committed after the request's term.
    package mutating func begin(_ request: Message, state: StateDatabase, estimatedBytes: Int) {
        if isSending(to: request.to) { return }
        // A follower ignores a snapshot that stands for no entry.
        guard state.applied.index > .zero else { return context.consensus.reportEnd(request.to) }
        let inbox = CatchUpInbox()
        let snapshot = OutgoingSnapshot(state.makeSnapshot(), estimatedBytes: UInt64(clamping: estimatedBytes))
        let thread = WorkerThread(name: "catch-up") { [context, path = state.files.path] in
            CatchUp(request, snapshot: snapshot, statePath: path, inbox: inbox, context: context).run()
            inbox.markThreadDone()
        }
        transfers.append((request.to, inbox, thread))
    }

    /// Whether a transfer to the member is under way.
    package func isSending(to member: MemberID) -> Bool {
        transfers.contains { $0.follower == member && $0.inbox.isOpen }
    }

    /// Passes applied entries on to the transfers. Call it with every entry, in order.
    package mutating func applied(_ entries: [Entry]) {
        if transfers.isEmpty { return }
        for transfer in transfers { transfer.inbox.add(entries) }
        for place in transfers.indices.reversed() where transfers[place].inbox.isThreadDone {
            transfers.remove(at: place).thread.join()
        }
    }

    /// A follower has rejected an append that follows `index`.
    package func appendRejected(by follower: MemberID, at index: LogIndex) {
        for transfer in transfers where transfer.follower == follower {
            transfer.inbox.post { $0.rejectedIndex = max($0.rejectedIndex, index) }
        }
    }

    /// Ends all transfers, because the term or the leader has changed.
    package func cancelAll() { for transfer in transfers { transfer.inbox.close(.cancelled) } }

    /// Ends all transfers and waits for their threads.
    package mutating func stop() {
        cancelAll()
        while let transfer = transfers.popLast() { transfer.thread.join() }
    }
}
