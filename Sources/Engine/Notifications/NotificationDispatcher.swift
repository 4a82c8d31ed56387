import EtcdClient
import FairShares
import Incidents
import LaunchModel
import Logging
import Retry

/// Empties the channels' outboxes, each in its order, and sends the heartbeats. One slow receiver holds up no other.
actor NotificationDispatcher {
    /// This leader's state of one channel.
    private struct Line {
        var task: Task<Void, Never>?
        /// The revision of the channel's record. A changed channel is tried at once.
        var revision: Int64?
        var failures = 0
        /// How often the receiver has called the first message malformed.
        var rejections = 0
        var notBefore = ContinuousClock.now
        /// The messages that need no further attempt, while the `IncidentView` still has them in the outbox.
        var finished: Set<String> = []
        /// The channel's status, with the results that the `IncidentView` may not show yet.
        var status: ChannelStatus?
        /// Set if the last write about this channel has failed.
        var storeError: (any Error)?
    }

    /// Older messages, and those beyond this number, are given up.
    private static let longestWaitMilliseconds: Int64 = 3 * 86_400_000
    private static let mostQueued = 500
    /// A message that the receiver calls malformed this often is given up, so that the later ones get through.
    private static let mostRejections = 5

    private let leading: Leading
    private let sender: Sender
    private let pauses: BackOff
    private let logger: Logger
    private let places = Shares(each: 16, assured: 1)
    private var lines: [Channel.ID: Line] = [:]

    init(_ leading: Leading, sender: Sender, unit: Duration, logger: Logger) {
        self.leading = leading
        self.sender = sender
        self.logger = logger
        pauses = BackOff(first: unit / 4, longest: unit * 15)
    }

    /// Starts the work that is due for each channel that has none under way.
    ///
    /// - Throws: after that, the store's error if a message could not be taken out of its outbox.
    func dispatch(_ book: IncidentView, in situation: DeliveryContext) throws {
        let ids = Set(book.channels.keys).union(book.outbox.keys)
        lines = lines.filter { ids.contains($0.key) || $0.value.task != nil }
        // A channel that was removed or replaced must not get the rest of its backlog.
        for (id, line) in lines where line.revision != book.channelRevisions[id] { line.task?.cancel() }
        for id in ids where lines[id]?.task == nil {
            let (queue, revision) = (book.queue(of: id), book.channelRevisions[id])
            var line =
                lines[id].flatMap { $0.revision == revision ? $0 : nil }
                ?? Line(revision: revision, status: book.statuses[id])
            line.finished.formIntersection(queue.map(\.delivery.id))
            if queue.isEmpty { line.storeError = nil }
            let channel = book.channels[id]
            let beats = channel?.kind == .heartbeat && situation.isAlive
            let isDue =
                (line.notBefore <= .now && (beats || !queue.isEmpty)) || queue.contains { $0.delivery.event == .test }
            // A newer release may have written a channel that this one cannot read.
            if isDue || queue.count > Self.mostQueued, channel != nil || revision == nil,
                let place = places.take(for: id.owner)
            {
                let job = channel.map {
                    Job(id: id, channel: $0, page: situation.page(for: $0), ownPlaces: situation.ownPlaces)
                }
                line.task = Task {
                    defer { place.hold() }
                    if let job { await work(job, on: queue, beats: beats) } else { await discard(outboxOf: id) }
                    lines[id]?.task = nil
                }
            }
            lines[id] = line
        }
        // Throw only if messages could not be removed from an outbox. A failed write of a channel's status delays no
        // message, and may not be retried for minutes, so it does not fail the round.
        let stuck = lines.values.filter { $0.revision == nil || !$0.finished.isEmpty }
        if let error = stuck.compactMap(\.storeError).first { throw error }
    }

    func stop() async {
        let tasks = lines.values.compactMap(\.task)
        for task in tasks { task.cancel() }
        for task in tasks { await task.value }
    }

    private func work(_ job: Job, on queue: [IncidentView.Queued], beats: Bool) async {
        let id = job.id
        var messages = queue.filter { $0.delivery.event != .test }
        if let test = queue.first(where: { $0.delivery.event == .test }) { await send(test, job) }
        let now = Timestamp.now.milliseconds
        let old = messages.prefix { now - $0.delivery.time.milliseconds > Self.longestWaitMilliseconds }.count
        let surplus = Array(messages.prefix(min(100, max(old, messages.count - Self.mostQueued))))
        if !surplus.isEmpty {
            messages.removeFirst(surplus.count)
            let fresh = surplus.count { lines[id]?.finished.insert($0.delivery.id).inserted == true }
            await record(id, removing: surplus) { $0.dropped &+= fresh }
        }
        for message in messages where lines[id]?.notBefore ?? .now <= .now && !Task.isCancelled {
            await send(message, job)
        }
        guard beats, lines[id]?.notBefore ?? .now <= .now else { return }
        let failure = await sender.beat(job)
        guard !Task.isCancelled else { return }
        let interval = Duration.seconds(max(1, Int32(clamping: job.channel.everySeconds ?? 60)))
        lines[id]?.notBefore = .now + (failure == nil ? interval : min(interval, pauses.first))
        if failure?.text != lines[id]?.status?.failure {
            await record(id, removing: []) { note(failure, of: id, in: &$0) }
        }
    }

    private func send(_ message: IncidentView.Queued, _ job: Job) async {
        let (id, delivery) = (job.id, message.delivery)
        guard lines[id]?.finished.contains(delivery.id) == false else {
            return await record(id, removing: [message]) { _ in }
        }
        let failure = await sender.send(delivery, job)
        guard !Task.isCancelled, var line = lines[id] else { return }
        let isTest = delivery.event == .test
        line.failures = failure == nil ? 0 : line.failures + (isTest ? 0 : 1)
        if !isTest, failure?.isAboutMessage == true { line.rejections += 1 }
        let isGivenUp = !isTest && failure != nil && line.rejections >= Self.mostRejections
        let isOver = failure == nil || isTest || isGivenUp
        if isOver { line.finished.insert(delivery.id) }
        if isOver, !isTest { (line.failures, line.rejections) = (0, 0) }
        if failure == nil { line.notBefore = .now }
        if !isOver { line.notBefore = .now + pauses.pause(afterDoublings: line.failures - 1) }
        lines[id] = line
        // After a failed write the stored status is behind, and only another write shows that the store works again.
        guard isOver || failure?.text != line.status?.failure || line.storeError != nil else { return }
        await record(id, removing: isOver ? [message] : []) { status in
            note(failure, of: id, in: &status)
            if failure == nil { status.deliveredAt = .now }
            if isGivenUp { status.dropped &+= 1 }
            if isTest { (status.test, status.testFailure) = (delivery.id, failure?.text) }
        }
    }

    private func note(_ failure: SendFailure?, of id: Channel.ID, in status: inout ChannelStatus) {
        if let failure, failure.text != status.failure {
            logger.warning("a channel fails", metadata: ["channel": "\(id)", "reason": "\(failure.text)"])
        }
        status.failure = failure?.text
        status.failingSince = failure == nil ? nil : status.failingSince ?? .now
    }

    /// Takes messages out of the outbox, and writes the status. If that fails, the next round finds them finished.
    private func record(
        _ id: Channel.ID, removing messages: [IncidentView.Queued], _ change: (inout ChannelStatus) -> Void
    ) async {
        var status = lines[id]?.status ?? ChannelStatus()
        change(&status)
        lines[id]?.status = status
        // A person may have replaced the test message meanwhile.
        let unchanged = messages.prefix(1).map { Transaction.Compare.modRevision(.key($0.key), .equal, $0.modRevision) }
        await commit(
            messages.map { .delete(.key($0.key)) } + [.put(IncidentKeys.status(id), status.json)], if: unchanged, id,
            at: lines[id]?.revision ?? 0)
    }

    /// Deletes the messages of a channel that is gone.
    private func discard(outboxOf id: Channel.ID) async {
        await commit([.delete(.prefix(IncidentKeys.outbox(id)))], if: [], id, at: 0)
    }

    private func commit(
        _ writes: [Transaction.Operation], if holds: [Transaction.Compare], _ id: Channel.ID, at revision: Int64
    ) async {
        let change = Transaction.if(
            [leading.condition, .modRevision(.key(IncidentKeys.channel(id)), .equal, revision)] + holds)
        do {
            _ = try await leading.client.commit(change.then(writes), timeout: .seconds(5), mayRepeat: true)
            lines[id]?.storeError = nil
        } catch { lines[id]?.storeError = error }
    }
}
