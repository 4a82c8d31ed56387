import Synchronization

/// Lets tasks take turns at things that have names. Tasks that want the same key get it in the order of their calls.
///
/// A task that holds keys must not ask the same lock for more: it takes all that it needs in one call.
package final class KeyedLock<Key: Hashable & Sendable>: Sendable {
    private typealias Continuation = CheckedContinuation<Void, any Error>

    private struct Claim {
        let ticket: Int
        let keys: Set<Key>
        /// Nil once the claim holds its keys.
        var waiter: Continuation?
    }

    private let tickets = Atomic(0)
    /// Oldest first. A claim holds its keys when no earlier one names any of them.
    private let claims = Mutex<[Claim]>([])

    package init() {}

    /// The number of tasks that wait.
    var waitingCount: Int { claims.withLock { $0.count { $0.waiter != nil } } }

    /// Runs `work` while no other call has one of these keys.
    ///
    /// - Throws: `CancellationError` if the task is cancelled before its turn, and what `work` throws.
    package func withLock<Value>(
        _ keys: [Key], isolation: isolated (any Actor)? = #isolation, _ work: () async throws -> Value
    ) async throws -> Value {
        let ticket = tickets.add(1, ordering: .relaxed).newValue
        try await acquire(Set(keys), ticket: ticket)
        defer { change { $0.removeAll { $0.ticket == ticket } } }
        return try await work()
    }

    private func acquire(_ keys: Set<Key>, ticket: Int) async throws {
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { (waiter: Continuation) in
                let isQueued = change { claims in
                    // If the task was cancelled before this point, `onCancel` has found no claim to remove. So do not queue
                    // one.
                    if Task.isCancelled { return false }
                    claims.append(Claim(ticket: ticket, keys: keys, waiter: waiter))
                    return true
                }
                if !isQueued { waiter.resume(throwing: CancellationError()) }
            }
        } onCancel: {
            let withdrawn = change { claims in
                claims.firstIndex { $0.ticket == ticket && $0.waiter != nil }.map { claims.remove(at: $0) }
            }
            withdrawn?.waiter?.resume(throwing: CancellationError())
        }
    }

    /// Edits the claims, and resumes those whose turn has come.
    private func change<Value: Sendable>(_ edit: (inout [Claim]) -> Value) -> Value {
        var granted: [Continuation] = []
        let value = claims.withLock { claims in
            let value = edit(&claims)
            var named: Set<Key> = []
            for index in claims.indices {
                if named.isDisjoint(with: claims[index].keys), let waiter = claims[index].waiter.take() {
                    granted.append(waiter)
                }
                named.formUnion(claims[index].keys)
            }
            return value
        }
        for waiter in granted { waiter.resume() }
        return value
    }
}
