import Logging
import Synchronization

/// The reason why a member cannot go on.
public enum MemberEnd: Sendable {
    /// The cluster has removed it. Stopping it is safe.
    case removed
    /// Going on could break a promise. A thread may be stuck, so the process should exit.
    case failed(any Error)
}

/// Holds the member's end. Any thread may report one, and the first is kept.
final class EndBox: Sendable {
    private struct State {
        var end: MemberEnd?
        var waiters: [AsyncStream<MemberEnd>.Continuation] = []
    }
    private let state = Mutex(State())
    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    var fail: @Sendable (any Error) -> Void {
        { [self] error in
            if case MemberError.removed = error { return record(.removed) }
            logger.critical("the member stops", metadata: ["reason": "\(error)"])
            record(.failed(error))
        }
    }

    private func record(_ end: MemberEnd) {
        let waiters = state.withLock { state in
            state.end = state.end ?? end
            return exchange(&state.waiters, with: [])
        }
        for waiter in waiters { waiter.yield(end) }
    }

    /// Waits for the end. A cancelled task gets a failure with `CancellationError`.
    func wait() async -> MemberEnd {
        let (ends, waiter) = AsyncStream.makeStream(of: MemberEnd.self)
        let known = state.withLock { state in
            if state.end == nil { state.waiters.append(waiter) }
            return state.end
        }
        if let known { return known }
        for await end in ends { return end }
        return .failed(CancellationError())
    }
}
