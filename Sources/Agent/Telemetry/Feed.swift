import FairShares
import Synchronization

/// Shares the history between the sampler and the subscribers, and wakes the subscribers when it grows.
final class Feed: Sendable {
    typealias Bell = AsyncStream<Void>.Continuation

    /// The subscriptions of components, by organisation, and those of each program of the platform.
    let componentShares = Shares(each: 64, assured: 2)
    let programShares = Shares(each: 64, assured: 4)

    private let recorded = Mutex(History())
    /// nil after the agent has stopped.
    private let bells = Mutex<Set<Bell>?>([])

    /// A copy, so that no reader holds up the sampler. Drop it before waiting, or it keeps old changes alive.
    var history: History { recorded.withLock { $0 } }

    func publish(_ change: Change) {
        recorded.withLock { $0.append(change) }
        for bell in bells.withLock({ $0 }) ?? [] { bell.yield() }
    }

    /// Rings `bell` after each change until it is finished. Returns false after the agent has stopped.
    func subscribe(_ bell: Bell) -> Bool {
        bell.onTermination = { [self] _ in bells.withLock { _ = $0?.remove(bell) } }
        let isOpen = bells.withLock { $0?.insert(bell) != nil }
        if !isOpen { bell.finish() }
        return isOpen
    }

    func close() { for bell in bells.withLock({ $0.take() }) ?? [] { bell.finish() } }
}
