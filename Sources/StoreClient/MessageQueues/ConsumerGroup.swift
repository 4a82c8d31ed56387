import EtcdClient

/// Workers that share the messages of a queue.
///
/// ```
///   waiting ── claim ──▶ claimed ── acknowledge ──▶ done
///                         ▲   │ fail, or the visibility time ends
///                   claim │   ▼
///                         pausing ── the last try ──▶ given up ── retry ──▶ pausing
/// ```
public struct ConsumerGroup: Sendable {
    /// The group of workers that name none.
    public static let defaultName = "default"

    public let name: String
    let queue: MessageQueue
    let keys: QueueKeys.Group

    var client: EtcdClient { queue.client }

    /// Creates the group unless it exists. From then on the queue keeps each message until this group has acknowledged it.
    ///
    /// - Parameter position: the group's first message; 0 for the oldest in the log.
    public func create(from position: Int64 = 0) async throws {
        while true {
            let state = try await queue.state()
            if state.groups.contains(where: { $0.name == name }) { return }
            guard position == 0 || (state.head.first...state.head.next).contains(position) else {
                throw QueueError(.invalid, "from must be 0, or from \(state.head.first) to \(state.head.next)")
            }
            guard state.groups.count < QueueLimits.groups else {
                throw QueueError(.full, "the queue \(queue.name) has \(QueueLimits.groups) groups; delete one first")
            }
            let creation = try Transaction.if([state.noGroupIsNew] + (position == 0 ? [] : [state.headIsUnchanged]))
                .then(GroupCursor(next: position).put(at: keys.cursor))
            if try await client.commit(creation, mayRepeat: true).succeeded { return }
        }
    }

    /// Deletes the group with its claims and given-up messages, so that the queue no longer waits for it.
    public func delete() async throws {
        let deletion = Transaction.if(.exists(keys.cursor)).then(
            .delete(.key(keys.cursor)), .delete(.prefix(keys.work)))
        guard try await client.commit(deletion).succeeded else {
            throw QueueError(.notFound, "the queue \(queue.name) has no group \(name)")
        }
    }

    /// Takes a message that is due for another try, or else the oldest new one.
    ///
    /// - Returns: nil if there was none within `wait`.
    public func claim(wait: Duration = .zero, options: ClaimOptions = ClaimOptions()) async throws -> Claim? {
        try options.check()
        let deadline = ContinuousClock.now + wait
        var contention = Contention()
        while true {
            let read = try await client.read(
                .get(.key(queue.keys.head)), .get(.key(keys.cursor)), .get(.prefix(keys.due), options: .limited(to: 1)))
            guard let storedCursor = read.get(1)?.first else {
                try await create()
                continue
            }
            let head = try read.get(0)?.first.map(QueueHead.init) ?? QueueHead()
            var cursor = try GroupCursor(storedCursor)
            let earliest = try read.get(2)?.first.map { (stored: $0, delivery: try Delivery($0)) }
            let (now, position) = (wallClock(), max(cursor.next, head.first))
            if let (stored, delivery) = earliest, delivery.isDue(at: now) {
                guard stored.keyText == keys.due(delivery) else { throw QueueError(damaged: stored.keyText) }
                if delivery.isLastTry {
                    let reason = "its worker did not answer within the visibility time"
                    try await giveUp(delivery, as: delivery.failed(because: reason, at: now), if: .isUnchanged(stored))
                    continue
                }
                let again = Transaction.if(.isUnchanged(stored)).then(.delete(.key(stored.key)))
                if let claim = try await begin(delivery.claimed(by: options, at: now), in: again) { return claim }
            } else if position < head.next {
                cursor.next = position + 1
                let advance = try Transaction.if(.isUnchanged(storedCursor)).then(cursor.put(at: keys.cursor))
                let delivery = Delivery(position: position).claimed(by: options, at: now)
                if let claim = try await begin(delivery, in: advance) { return claim }
            } else {
                var limit = deadline - .now
                guard limit > .zero else { return nil }
                if let earliest { limit = min(limit, .milliseconds(earliest.delivery.due - now)) }
                try await client.waitForChange(
                    in: [.key(queue.keys.head), .prefix(keys.due)], after: read.header.revision, onlyPuts: true,
                    atMost: limit)
                contention = Contention()
                continue
            }
            try await contention.pause()
        }
    }

    /// Records a claim as part of a transaction; nil if another worker was first.
    private func begin(_ delivery: Delivery, in transaction: Transaction) async throws -> Claim? {
        let position = delivery.position
        let result = try await client.commit(
            transaction.then(puts(of: delivery)).else(.get(.key(keys.open(position)))), mayRepeat: true)
        // A transaction that was repeated after a lost answer fails on its own write.
        guard try result.succeeded || result.get(0)?.first.map(Delivery.init)?.token == delivery.token else {
            return nil
        }
        guard let body = try await body(at: position) else {
            // The claim may have run out already, and another worker may have finished the message.
            guard try await client.get(.key(keys.open(position))).first != nil else { return nil }
            throw QueueError(damaged: queue.keys.message(position))
        }
        return Claim(
            message: QueueMessage(position: position, body: body), attempt: Int(delivery.attempt),
            receipt: Receipt(queue: queue.name, group: name, position: position, token: delivery.token))
    }

    func body(at position: Int64) async throws -> [UInt8]? {
        let read = try await client.read(.get(.key(queue.keys.message(position))), .get(.key(keys.copy(position))))
        return (read.get(0)?.first ?? read.get(1)?.first)?.value
    }

    func puts(of delivery: Delivery) throws -> [Transaction.Operation] {
        try [delivery.put(at: keys.open(delivery.position)), delivery.put(at: keys.due(delivery))]
    }

    func deletes(of delivery: Delivery) -> [Transaction.Operation] {
        [.delete(.key(keys.open(delivery.position))), .delete(.key(keys.due(delivery)))]
    }
}
