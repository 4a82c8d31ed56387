import Synchronization

/// Lets any number of tasks wait for a condition on shared state. The task that changes the state calls ``signal()``.
package final class StateChanges: Sendable {
    private let waiters = Mutex<[Int: AsyncStream<Void>.Continuation]>([:])
    private let lastNumber = Atomic(0)

    package init() {}

    /// Makes every waiting task check its condition again.
    package func signal() {
        for waiter in waiters.withLock({ Array($0.values) }) { waiter.yield() }
    }

    /// Returns true as soon as the condition holds, and false after `limit`. Throws if the task is cancelled.
    @discardableResult
    package func wait(
        atMost limit: Duration? = nil, isolation: isolated (any Actor)? = #isolation, until holds: () -> Bool
    ) async throws -> Bool {
        let (signals, waiter) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let number = lastNumber.add(1, ordering: .relaxed).newValue
        // The waiter is listed first, so that no change between the check and the wait is missed.
        waiters.withLock { $0[number] = waiter }
        defer { waiters.withLock { $0[number] = nil } }
        if holds() { return true }
        let timer = limit.map { limit in
            Task { if (try? await Task.sleep(for: limit)) != nil { waiter.finish() } }
        }
        defer { timer?.cancel() }
        for await _ in signals where holds() { return true }
        try Task.checkCancellation()
        return false
    }
}
