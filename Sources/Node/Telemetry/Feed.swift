import Synchronization

/// Shares the history between the sampler and the subscribers, and wakes the subscribers when it grows.
final class Feed: Sendable {
    typealias Bell = AsyncStream<Void>.Continuation

    static let mostSubscribers = 64

    private let recorded = Mutex(History())
    /// nil after the agent has stopped.
    private let bells = Mutex<Set<Bell>?>([])

    /// A copy, so that no reader holds up the sampler. Drop it before waiting, or it keeps old changes alive.
    var history: History { recorded.withLock { $0 } }

    func publish(_ change: Change) {
        recorded.withLock { $0.append(change) }
        for bell in bells.withLock({ $0 }) ?? [] { bell.yield() }
    }

    /// Rings `bell` after each change until it is finished. Returns false if there is no room for it.
    func subscribe(_ bell: Bell) -> Bool {
        bell.onTermination = { [self] _ in bells.withLock { _ = $0?.remove(bell) } }
        let hasRoom = bells.withLock { $0?.count ?? .max < Self.mostSubscribers && $0?.insert(bell) != nil }
        if !hasRoom { bell.finish() }
        return hasRoom
    }

    func close() { for bell in bells.withLock({ $0.take() }) ?? [] { bell.finish() } }
}
