import Synchronization

/// Wakes any number of tasks that wait for a condition.
final class ChangeSignal: Sendable {
    private let tickets = Atomic(0)
    private let waiters = Mutex<[Int: AsyncStream<Void>.Continuation]>([:])

    /// Has each waiting task check its condition again.
    func send() {
        for waiter in waiters.withLock({ Array($0.values) }) { waiter.yield() }
    }

    /// Returns false if the time is over, or the task is cancelled.
    @discardableResult
    func wait(atMost limit: Duration? = nil, isolation: isolated (any Actor)? = #isolation, until isMet: () -> Bool)
        async -> Bool
    {
        let (signals, waiter) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let ticket = tickets.add(1, ordering: .relaxed).newValue
        waiters.withLock { $0[ticket] = waiter }
        defer { waiters.withLock { $0[ticket] = nil } }
        if isMet() { return true }
        let timer = limit.map { limit in
            Task { if (try? await Task.sleep(for: limit)) != nil { waiter.finish() } }
        }
        defer { timer?.cancel() }
        for await _ in signals where isMet() { return true }
        return false
    }
}
