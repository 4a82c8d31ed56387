import Synchronization
import Waiting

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
    package func wait(atMost limit: Duration? = nil, until holds: @escaping @Sendable () -> Bool) async throws -> Bool {
        if holds() { return true }
        guard let limit else { return try await waitForSignals(until: holds) }
        return try await within(limit) { try await self.waitForSignals(until: holds) } ?? false
    }

    private func waitForSignals(until holds: () -> Bool) async throws -> Bool {
        let (signals, waiter) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let number = lastNumber.add(1, ordering: .relaxed).newValue
        waiters.withLock { $0[number] = waiter }
        defer { waiters.withLock { $0[number] = nil } }
        // The state may have changed before the waiter was listed.
        waiter.yield()
        for await _ in signals where holds() { return true }
        throw CancellationError()
    }
}
