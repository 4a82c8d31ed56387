import EtcdClient

/// A worker's answers to its claim. Each may be repeated after an error, and works after the visibility time too, until
/// another worker claims the message.
extension MessageQueue {
    /// Marks the message as done for the claim's group.
    public func acknowledge(_ receipt: Receipt) async throws {
        let group = try group(of: receipt)
        while let (stored, delivery) = try await delivery(of: receipt, in: group) {
            guard delivery.reason == nil else { throw lost(receipt) }
            let done = Transaction.if(.isUnchanged(stored))
                .then(group.deletes(of: delivery)).then(.delete(.key(group.keys.copy(delivery.position))))
            if try await client.commit(done, mayRepeat: true).succeeded { return }
        }
    }

    /// Offers the message again after a pause, or gives it up with this reason if that was the last try.
    public func fail(_ receipt: Receipt, reason: String) async throws {
        let group = try group(of: receipt)
        while let (stored, delivery) = try await delivery(of: receipt, in: group) {
            if delivery.reason != nil { return }
            let failed = delivery.failed(because: reason, at: wallClock())
            if delivery.isLastTry {
                if try await group.giveUp(delivery, as: failed, if: .isUnchanged(stored)) { return }
            } else if try await replace(delivery, stored, with: failed, in: group) {
                return
            }
        }
        throw lost(receipt)
    }

    /// Keeps the claim for `visibility` from now.
    public func extend(_ receipt: Receipt, visibility: Duration) async throws {
        try ClaimOptions(visibility: visibility).check()
        let group = try group(of: receipt)
        while let (stored, delivery) = try await delivery(of: receipt, in: group), delivery.reason == nil {
            var extended = delivery
            extended.due = wallClock() + visibility.wholeMilliseconds
            if try await replace(delivery, stored, with: extended, in: group) { return }
        }
        throw lost(receipt)
    }

    private func group(of receipt: Receipt) throws -> ConsumerGroup {
        guard receipt.queue == name else { throw QueueError(.invalid, "the receipt is not for the queue \(name)") }
        return try group(receipt.group)
    }

    /// Returns the receipt's delivery, open or given up; nil if the message is done.
    private func delivery(of receipt: Receipt, in group: ConsumerGroup) async throws -> (KeyValue, Delivery)? {
        let read = try await client.read(
            .get(.key(group.keys.open(receipt.position))), .get(.key(group.keys.givenUp(receipt.position))))
        guard let stored = read.get(0)?.first ?? read.get(1)?.first else { return nil }
        let delivery = try Delivery(stored)
        guard delivery.token == receipt.token else { throw lost(receipt) }
        return (stored, delivery)
    }

    private func replace(_ old: Delivery, _ stored: KeyValue, with new: Delivery, in group: ConsumerGroup) async throws
        -> Bool
    {
        // A transaction may not both delete and put a key.
        let change = try Transaction.if(.isUnchanged(stored))
            .then(old.due == new.due ? [] : [.delete(.key(group.keys.due(old)))]).then(group.puts(of: new))
        return try await client.commit(change, mayRepeat: true).succeeded
    }

    private func lost(_ receipt: Receipt) -> QueueError {
        QueueError(
            .claimLost,
            "this claim of message \(receipt.position) has ended; for long work, extend the claim or ask for more visibility"
        )
    }
}
