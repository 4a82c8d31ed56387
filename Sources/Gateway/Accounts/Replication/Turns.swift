import Synchronization

/// Runs pieces of work one after another.
final class Turns: Sendable {
    private let last = Mutex<Task<Void, Never>?>(nil)

    /// Work that has begun goes on when its caller's time is over, so a long load is not started again and again.
    func take<T: Sendable>(within patience: Duration, _ work: @escaping @Sendable () async throws -> T) async throws
        -> T
    {
        let deadline = ContinuousClock.now + patience
        let (results, answer) = AsyncThrowingStream<T, any Error>.makeStream()
        last.withLock { last in
            last = Task { [before = last] in
                await before?.value
                guard .now < deadline else { return }
                do { answer.yield(try await work()) } catch { answer.finish(throwing: error) }
            }
        }
        let timer = Task {
            try await Task.sleep(until: deadline)
            answer.finish(throwing: SQLError.unavailable("no answer within \(patience.components.seconds) s"))
        }
        defer { timer.cancel() }
        for try await result in results { return result }
        throw CancellationError()
    }
}
