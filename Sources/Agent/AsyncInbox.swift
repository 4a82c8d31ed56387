import Synchronization

/// A queue with many senders and one asynchronous reader, which receives all waiting messages at once.
final class AsyncInbox<Message: Sendable>: Sendable {
    private let waiting = Mutex<[Message]>([])
    private let bell: AsyncStream<Void>
    private let ring: AsyncStream<Void>.Continuation

    init() { (bell, ring) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1)) }

    /// Appends a message. Any thread may call this.
    func post(_ message: Message) {
        waiting.withLock { $0.append(message) }
        ring.yield()
    }

    /// Yields the waiting messages in order, until the reading task is cancelled.
    func batches() -> AsyncMapSequence<AsyncStream<Void>, [Message]> {
        bell.map { [self] in
            waiting.withLock { messages in
                defer { messages = [] }
                return messages
            }
        }
    }
}
