import Logging
import Raft
import Storage
import Transport

/// Performs the steps of a `CatchUpPlan` for one follower, on a thread of its own.
final class CatchUp {
    private let request: Message
    private let snapshot: OutgoingSnapshot
    private let inbox: CatchUpInbox
    private let context: StateSender.Context
    private let spool: EntrySpool
    private var logger: Logger
    private var plan: CatchUpPlan
    private var lines = ProgressLines(now: .now)
    private var isSendingSnapshot = false
    /// The weight of entries that may leave outside the bandwidth limit. It grows with new writes, which every follower
    /// gets unpaced. So the backlog shrinks at the limit's rate, however fast clients write.
    private var allowance = 0
    private var nextPacedAppend = Instant.now
    private var unsettledWeight = 0

    /// The follower is asked to settle after entries of this weight; see `Message.asksToSettle`.
    private static let settleWeight = 16 << 20

    init(
        _ request: Message, snapshot: OutgoingSnapshot, statePath: String, inbox: CatchUpInbox,
        context: StateSender.Context
    ) {
        self.request = request
        self.snapshot = snapshot
        self.inbox = inbox
        self.context = context
        spool = EntrySpool(after: snapshot.mark, beside: statePath)
        plan = CatchUpPlan(follower: request.to, term: request.term, snapshotIndex: snapshot.mark.index, now: .now)
        logger = context.logger
        logger[metadataKey: "to"] = "\(request.to)"
        logger[metadataKey: "index"] = "\(snapshot.mark.index)"
    }

    func run() {
        let start = Instant.now
        do {
            askStatus()
            // The first turns come quickly, because the snapshot waits for a probe and its answer.
            var pause = Duration.microseconds(500)
            repeat {
                try inbox.sleep(until: .now + pause)
                pause = min(pause * 2, .milliseconds(plan.isInstalled ? 5 : 20))
            } while try turn()
            logger.info("a follower has caught up", metadata: ["seconds": "\((.now - start).components.seconds)"])
        } catch {
            logger.warning("gave up a transfer to a follower", metadata: ["reason": "\(error)"])
        }
        // Close first: a request that was dropped because this transfer was open is repeated after the report.
        inbox.close(.cancelled)
        snapshot.release()
        context.consensus.reportEnd(request.to)
    }

    private func askStatus() {
        context.consensus.askStatus { [inbox] status in inbox.post { $0.status = status } }
    }

    /// - Returns: false when the follower has caught up.
    private func turn() throws -> Bool {
        let news = try inbox.drain()
        try spool.append(news.entries)
        plan.rejected(at: news.rejectedIndex)
        plan.snapshotReached(byte: snapshot.readBytes, now: .now)
        if let delivery = news.delivery { endAttempt(delivery) }
        if plan.isInstalled {
            allowance += news.entriesWeight
            snapshot.release()
        }
        if lines.isDue(now: .now) { logProgress() }
        guard let status = news.status else { return true }
        askStatus()
        context.observeClients(status)
        while true {
            switch try plan.nextStep(status, spooled: spool.lastIndex, now: .now) {
            case .wait: return true
            case .finish: return false
            case .probe(let index):
                if let term = try spool.read(after: index)?.term { sendAppend([], after: index, term: term) }
            case .sendSnapshot: beginAttempt()
            case .sendEntries(let index):
                guard try sendEntries(after: index) else { return true }
            }
        }
    }

    private func logProgress() {
        if isSendingSnapshot {
            logger.info(
                "sent part of a snapshot",
                metadata: ProgressLines.fields(bytes: snapshot.readBytes, of: snapshot.offer.estimatedBytes))
        } else if plan.isInstalled {
            logger.info(
                "sending the entries that follow a snapshot",
                metadata: ["acknowledged": "\(plan.match)", "last": "\(spool.lastIndex)"])
        }
    }

    // MARK: The snapshot

    private func beginAttempt() {
        logger.info("sending a snapshot", metadata: ["estimated-bytes": "\(snapshot.offer.estimatedBytes)"])
        (isSendingSnapshot, lines) = (true, ProgressLines(now: .now))
        let mark = snapshot.mark
        var message = request
        message.snapshot = SnapshotMetadata(index: mark.index, term: mark.term, configuration: mark.configuration)
        let resumption = SnapshotResumption(offer: snapshot.offer.encoded) { [snapshot, logger] position in
            try snapshot.resume(at: position)
            logger.info("resuming a snapshot", metadata: ["bytes": "\(snapshot.readBytes)"])
        }
        context.transport.sendSnapshot(
            to: request.to, message: message, resumption: resumption,
            chunks: { [snapshot, inbox, context] in
                guard let chunk = try snapshot.nextChunk() else { return nil }
                try inbox.sleep(until: context.book(chunk.count))
                return chunk
            }, completion: { [inbox] result in inbox.post { $0.delivery = result } })
    }

    private func endAttempt(_ delivery: Result<Void, any Error>) {
        isSendingSnapshot = false
        switch delivery {
        case .success:
            logger.info("sent a snapshot", metadata: ["bytes": "\(snapshot.readBytes)"])
            plan.snapshotEnded(isDelivered: true, now: .now)
            snapshot.release()
        case .failure(let error):
            logger.warning("a snapshot was not delivered", metadata: ["error": "\(error)"])
            plan.snapshotEnded(isDelivered: false, now: .now)
            snapshot.rewind()
        }
    }

    // MARK: The entries after it

    /// - Returns: false if nothing may be sent now.
    private func sendEntries(after index: LogIndex) throws -> Bool {
        let isPaced = allowance < EntrySpool.blockWeight
        if isPaced, .now < nextPacedAppend { return false }
        guard let (term, entries) = try spool.read(after: index), let last = entries.last else { return false }
        let weight = EntrySpool.weight(of: entries)
        if isPaced { nextPacedAppend = context.book(weight) } else { allowance -= weight }
        sendAppend(entries, after: index, term: term)
        plan.sentEntries(through: last.index)
        return true
    }

    /// The spool holds only entries that were committed while this member led in the request's term, or before. So Raft
    /// could have sent this very message, had it kept its log, and the message is safe however late it arrives.
    private func sendAppend(_ entries: [Entry], after index: LogIndex, term: Term) {
        var message = Message(
            kind: .append, to: request.to, from: request.from, term: request.term, logTerm: term, index: index,
            entries: entries, commit: entries.last?.index ?? index)
        unsettledWeight += EntrySpool.weight(of: entries)
        if unsettledWeight >= Self.settleWeight {
            message.context = Message.settleContext
            unsettledWeight = 0
        }
        context.transport.send([(request.to, .raft(message))])
    }
}
