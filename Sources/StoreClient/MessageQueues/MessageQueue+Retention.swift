import EtcdClient

/// Publishers trim the log as they go, so an idle queue needs nobody to look after it.
extension MessageQueue {
    /// Drops the messages before a position, as far as every group has acknowledged them. A queue without groups is
    /// trimmed only in this way, because nobody acknowledges its messages.
    ///
    /// - Returns: the oldest position that is left.
    @discardableResult
    public func trim(before position: Int64) async throws -> Int64 {
        while true {
            let state = try await state()
            guard try await trimBatch(before: position, state) else { return state.head.first }
        }
    }

    /// Trims if the queue is full. Returns whether the state must be read again.
    func makeRoom(for bytes: Int64, _ state: State) async throws -> Bool {
        let head = state.head
        let count = state.groups.reduce(head.next - head.first) { $0 + $1.cursor.givenUp }
        let total = state.groups.reduce(head.bytes) { $0 + $1.cursor.givenUpBytes }
        guard count >= limits.messages || total + bytes > limits.bytes else { return false }
        if !state.groups.isEmpty, try await trimBatch(before: head.next, state) { return true }
        throw QueueError(
            .full,
            "the queue \(name) is full, with \(count) messages of \(total) bytes; let its workers catch up, "
                + "or delete given-up messages and unused groups (megam queues), or trim it if it has no group")
    }

    /// Drops a batch of old messages twice for each batch that is published, so the log shrinks after a backlog.
    func trimIfDue(after position: Int64) async throws {
        guard position > limits.retained, position % (QueueLimits.batch / 2) == 0 else { return }
        var state = try await state()
        let first = state.head.first
        // Other publishers may win the race for the head. After a few tries the work is left to a later one.
        for _ in 0..<5 where !state.groups.isEmpty && state.head.first == first {
            guard try await trimBatch(before: position + 1 - limits.retained, state) else { return }
            state = try await self.state()
        }
    }

    /// Tries to drop one batch. Returns false if nothing may be dropped.
    private func trimBatch(before limit: Int64, _ state: State) async throws -> Bool {
        var head = state.head
        var end = state.groups.reduce(min(limit, head.next, head.first + QueueLimits.batch)) { min($0, $1.cursor.next) }
        guard end > head.first else { return false }
        // Open deliveries are read after the cursors, so a message that was claimed in between is covered by its cursor.
        let open = state.groups.map { group -> Transaction.Operation in
            let keys = keys.group(group.name)
            return .get(.range(keys.open(head.first), upTo: keys.open(end)), options: .limited(to: 1))
        }
        let read = try await client.commit(
            Transaction().then(open).then(.get(.range(keys.envelope(head.first), upTo: keys.envelope(end)))))
        for index in open.indices {
            if let oldest = read.get(index)?.first { end = min(end, try Delivery(oldest).position) }
        }
        guard end > head.first else { return false }
        let envelopes = try (read.get(open.count)?.kvs ?? []).prefix(Int(end - head.first)).map(Envelope.init)
        let drop = Transaction.if(state.headIsUnchanged, state.noGroupIsNew)
            .then(.delete(.range(keys.message(head.first), upTo: keys.message(end))))
            .then(.delete(.range(keys.envelope(head.first), upTo: keys.envelope(end))))
            .then(envelopes.compactMap(\.id).map { .delete(.key(keys.id($0))) })
        head.first = end
        head.bytes = max(0, envelopes.reduce(head.bytes) { $0 - $1.bytes })
        _ = try await client.commit(drop.then(head.put(at: keys.head)), mayRepeat: true)
        return true
    }
}
