import EtcdClient

/// A durable log of messages. ``MessageQueues`` makes one.
public struct MessageQueue: Sendable {
    public let name: String
    let client: EtcdClient
    let keys: QueueKeys
    let limits: QueueLimits

    /// The result of publishing.
    public struct Publication: Hashable, Sendable {
        public var position: Int64
        /// The queue had a message with this id already, so nothing was added.
        public var isDuplicate: Bool
    }

    /// Appends a message.
    ///
    /// - Parameter id: makes it safe to publish again after an error. An id is known for as long as its message is in the log.
    @discardableResult
    public func publish(_ body: some EtcdBytes, id: String? = nil) async throws -> Publication {
        let body = body.etcdBytes
        guard body.count <= limits.messageBytes else {
            throw QueueError(.tooLarge, "a message has at most \(limits.messageBytes) bytes; send a reference instead")
        }
        guard (1...QueueLimits.idBytes).contains(id?.utf8.count ?? 1) else {
            throw QueueError(.invalid, "id must have 1 to \(QueueLimits.idBytes) bytes")
        }
        let envelope = Envelope(id: id, bytes: Int64(body.count))
        var contention = Contention()
        while true {
            let state = try await state(lookingUp: id)
            if let position = state.knownPosition { return Publication(position: position, isDuplicate: true) }
            if try await makeRoom(for: envelope.bytes, state) { continue }
            var head = state.head
            let position = head.next
            head.next += 1
            head.bytes += envelope.bytes
            let append = try Transaction.if(state.headIsUnchanged)
                .then(head.put(at: keys.head), envelope.put(at: keys.envelope(position)))
                .then(.put(keys.message(position), body))
                .then(id.map { [.put(keys.id($0), "\(position)")] } ?? [])
                .else(.get(.key(keys.envelope(position))))
            let result = try await client.commit(append, mayRepeat: true)
            if try result.succeeded || result.get(0)?.first.map(Envelope.init)?.token == envelope.token {
                // The message is stored, so a failure here must not make the caller send it again.
                try? await trimIfDue(after: position)
                return Publication(position: position, isDuplicate: false)
            }
            try await contention.pause()
        }
    }

    /// Reads messages without claiming them. To subscribe, call it again with each page's `next`.
    ///
    /// - Parameters:
    ///   - position: the first message to read; 0 for the oldest in the log.
    ///   - limit: from 1 to 100.
    ///   - wait: how long to wait if there is no such message yet.
    public func read(from position: Int64 = 0, limit: Int = 100, wait: Duration = .zero) async throws -> MessagePage {
        try Self.checkPage(from: position, limit: limit)
        let deadline = ContinuousClock.now + wait
        while true {
            let read = try await client.read(
                .get(.key(keys.head)),
                .get(
                    .range(keys.message(position), upTo: keys.message(soundNumbers.upperBound)),
                    options: .limited(to: Int64(limit))))
            let head = try read.get(0)?.first.map(QueueHead.init) ?? QueueHead()
            guard position <= head.next else {
                throw QueueError(
                    .invalid, "from is past the queue's end, \(head.next); if the queue was recreated, read from 0")
            }
            let start = max(position, head.first)
            let messages = try zip(start..., read.get(1)?.kvs ?? []).map { position, stored in
                guard stored.keyText == keys.message(position) else {
                    throw QueueError(damaged: keys.message(position))
                }
                return QueueMessage(position: position, body: stored.value)
            }
            let missed = position == 0 ? 0 : start - position
            if !messages.isEmpty || missed > 0 || deadline <= .now {
                return MessagePage(messages: messages, next: start + Int64(messages.count), missed: missed)
            }
            try await client.waitForChange(
                in: [.key(keys.head)], after: read.header.revision, onlyPuts: true, atMost: deadline - .now)
        }
    }

    /// Returns a group of workers. It appears in the store with its first claim.
    public func group(_ name: String = ConsumerGroup.defaultName) throws -> ConsumerGroup {
        try QueueKeys.check(name: name, of: "group")
        return ConsumerGroup(name: name, queue: self, keys: keys.group(name))
    }

    /// Deletes the queue with all its messages, acknowledged or not.
    public func delete() async throws {
        guard try await client.delete(.prefix(keys.prefix)).deleted > 0 else {
            throw QueueError(.notFound, "there is no queue \(name)")
        }
    }

    static func checkPage(from position: Int64, limit: Int) throws {
        guard soundNumbers.contains(position) else { throw QueueError(.invalid, "from must be a position, or 0") }
        guard (1...Int(QueueLimits.batch)).contains(limit) else {
            throw QueueError(.invalid, "limit must be from 1 to \(QueueLimits.batch)")
        }
    }

    /// The head and the groups at one revision.
    struct State {
        var head: QueueHead
        var groups: [(name: String, cursor: GroupCursor)]
        var knownPosition: Int64?
        var headIsUnchanged: Transaction.Compare
        var noGroupIsNew: Transaction.Compare
    }

    func state(lookingUp id: String? = nil) async throws -> State {
        let read = try await client.read(
            .get(.key(keys.head)), .get(.prefix(keys.groups)), .get(.key(keys.id(id ?? ""))))
        let (head, groups) = (read.get(0)?.first, read.get(1)?.kvs ?? [])
        guard groups.count <= QueueLimits.groups else { throw QueueError(damaged: keys.groups) }
        return try State(
            head: head.map(QueueHead.init) ?? QueueHead(),
            groups: groups.map { (String($0.keyText.dropFirst(keys.groups.count)), try GroupCursor($0)) },
            knownPosition: id == nil ? nil : read.get(2)?.first.flatMap { Int64($0.valueText) },
            headIsUnchanged: .modRevision(.key(keys.head), .equal, head?.modRevision ?? 0),
            noGroupIsNew: .createRevision(.prefix(keys.groups), .less, read.header.revision + 1))
    }
}
