import Foundation
import Synchronization

/// The connections to one database, and the calls that wait for them.
final class ConnectionPool: Sendable {
    private static let maximumWaiting = 4096

    private typealias Job = @Sendable (Worker) -> Void
    private struct Pool {
        var idle: [Worker]
        var waiting: [Job] = []
    }

    let location: Location
    let migrations: Migrations
    private let pool: Mutex<Pool>
    private let history: ConnectionHistory

    /// Makes the pool, without connecting.
    init(_ location: Location, migrations: Migrations) {
        self.location = location
        self.migrations = migrations
        let history = ConnectionHistory()
        self.history = history
        // SQLite has one writer at a time, and further connections would only poll for its lock.
        pool = Mutex(Pool(idle: (0..<(location.isFile ? 1 : 8)).map { _ in Worker(location, migrations, history) }))
    }

    func perform<T: Sendable>(
        _ kind: Transaction.Kind, patience: Duration = Database.patience,
        _ body: @escaping @Sendable (Transaction) throws -> T
    ) async throws -> T {
        let deadline = ContinuousClock.now + patience
        let (results, answer) = AsyncThrowingStream<T, any Error>.makeStream()
        try submit { worker in answer.yield(with: Result { try worker.perform(kind, until: deadline, body) }) }
        // The worker keeps the deadline too, but it cannot interrupt a name lookup or a disk that hangs.
        let timer = Task {
            try await Task.sleep(until: deadline)
            answer.finish(throwing: history.timeout)
        }
        defer { timer.cancel() }
        for try await result in results { return result }
        throw CancellationError()
    }

    private func submit(_ job: @escaping Job) throws {
        let worker: Worker? = try pool.withLock { pool in
            guard pool.waiting.count < Self.maximumWaiting else { throw SQLError.unavailable("too many calls wait") }
            pool.waiting.append(job)
            return pool.idle.popLast()
        }
        guard let worker else { return }
        Thread.detachNewThread {
            while let job = self.nextJob(orRest: worker) { job(worker) }
        }
    }

    private func nextJob(orRest worker: Worker) -> Job? {
        pool.withLock { pool in
            if !pool.waiting.isEmpty { return pool.waiting.removeFirst() }
            pool.idle.append(worker)
            return nil
        }
    }
}
