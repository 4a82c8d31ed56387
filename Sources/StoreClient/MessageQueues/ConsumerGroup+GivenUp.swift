import EtcdClient
import Foundation

/// Given-up messages stay until somebody retries or discards them.
extension ConsumerGroup {
    /// Returns up to `limit` (at most 100) given-up messages from a position on.
    public func givenUp(from position: Int64 = 0, limit: Int = 100) async throws -> [GivenUpMessage] {
        try MessageQueue.checkPage(from: position, limit: limit)
        let range = KeyRange.range(keys.givenUp(position), upTo: keys.givenUp(soundNumbers.upperBound))
        let read = try await client.get(range, options: .limited(to: Int64(limit)))
        let deliveries = try read.kvs.map { stored in
            let delivery = try Delivery(stored)
            guard stored.keyText == keys.givenUp(delivery.position) else { throw QueueError(damaged: stored.keyText) }
            return delivery
        }
        var then = GetOptions()
        then.revision = read.header.revision
        let copies = try await client.commit(
            Transaction().then(deliveries.map { .get(.key(keys.copy($0.position)), options: then) }))
        return deliveries.enumerated().map { index, delivery in
            GivenUpMessage(
                message: QueueMessage(position: delivery.position, body: copies.get(index)?.first?.value ?? []),
                attempts: Int(delivery.attempt), reason: delivery.reason ?? "",
                time: Date(timeIntervalSince1970: Double(delivery.due) / 1_000))
        }
    }

    /// Offers a given-up message to the workers again, with all its tries.
    public func retry(_ position: Int64) async throws {
        try await release(position, then: puts(of: Delivery(position: position)))
    }

    /// Deletes a given-up message.
    public func discard(_ position: Int64) async throws {
        try await release(position, then: [.delete(.key(keys.copy(position)))])
    }

    /// Moves an open delivery to the given-up ones; false if it or the cursor has changed.
    @discardableResult
    func giveUp(_ open: Delivery, as failed: Delivery, if isCurrent: Transaction.Compare) async throws -> Bool {
        let body = try await body(at: open.position) ?? []
        guard let stored = try await client.get(.key(keys.cursor)).first else {
            throw QueueError(.notFound, "the group \(name) was deleted")
        }
        var cursor = try GroupCursor(stored)
        cursor.givenUp += 1
        cursor.givenUpBytes += Int64(body.count)
        let move = try Transaction.if(isCurrent, .isUnchanged(stored)).then(deletes(of: open)).then(
            cursor.put(at: keys.cursor), failed.put(at: keys.givenUp(open.position)),
            .put(keys.copy(open.position), body))
        return try await client.commit(move, mayRepeat: true).succeeded
    }

    private func release(_ position: Int64, then operations: [Transaction.Operation]) async throws {
        var contention = Contention()
        while true {
            let read = try await client.read(
                .get(.key(keys.cursor)), .get(.key(keys.givenUp(position))), .get(.key(keys.copy(position))))
            guard let stored = read.get(0)?.first, let record = read.get(1)?.first else {
                throw QueueError(.notFound, "the group \(name) of \(queue.name) has no given-up message \(position)")
            }
            var cursor = try GroupCursor(stored)
            cursor.givenUp = max(0, cursor.givenUp - 1)
            cursor.givenUpBytes = max(0, cursor.givenUpBytes - Int64(read.get(2)?.first?.value.count ?? 0))
            let release = try Transaction.if(.isUnchanged(stored), .isUnchanged(record))
                .then(cursor.put(at: keys.cursor), .delete(.key(record.key))).then(operations)
            if try await client.commit(release).succeeded { return }
            try await contention.pause()
        }
    }
}
