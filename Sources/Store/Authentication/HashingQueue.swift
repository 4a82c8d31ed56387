import Glibc
import Synchronization

/// Runs the hashing of passwords on a few threads of low priority, so that logins never delay other calls.
///
/// The threads exist only while there is work.
package final class HashingQueue: Sendable {
    /// Names a job, so that it can be cancelled.
    package struct Ticket: Sendable, Equatable {
        fileprivate let source: String
        fileprivate let number: UInt64
    }

    /// Starts a thread of low priority that runs the given function.
    package typealias ThreadStarter = @Sendable (@escaping @Sendable () -> Void) -> Void

    private struct Job {
        let number: UInt64
        let work: @Sendable () -> Void
        let refuse: @Sendable () -> Void
    }

    private struct State {
        var jobs: FairQueue<Job>
        var lastNumber: UInt64 = 0
        var threads = 0
    }

    private let state: Mutex<State>
    private let mostThreads: Int
    private let startThread: ThreadStarter

    /// The default leaves one CPU to the other calls.
    package static var defaultThreads: Int { min(max(sysconf(Int32(_SC_NPROCESSORS_ONLN)) - 1, 1), 4) }

    package init(capacity: Int = 4096, threads: Int = defaultThreads, startThread: @escaping ThreadStarter) {
        state = Mutex(State(jobs: FairQueue(capacity: capacity)))
        mostThreads = threads
        self.startThread = startThread
    }

    /// Queues a job. Unless it is cancelled, exactly one of its two functions is called, on any thread.
    ///
    /// - Parameters:
    ///   - source: the client's host. The sources take turns.
    ///   - refuse: called if the queue is full and this source has more jobs in it than the others.
    package func submit(
        from source: String, work: @escaping @Sendable () -> Void, refuse: @escaping @Sendable () -> Void
    ) -> Ticket {
        let (number, dropped, needsThread) = state.withLock { state in
            state.lastNumber += 1
            let dropped = state.jobs.add(Job(number: state.lastNumber, work: work, refuse: refuse), from: source)
            let needsThread = state.threads < mostThreads
            if needsThread { state.threads += 1 }
            return (state.lastNumber, dropped, needsThread)
        }
        dropped?.refuse()
        if needsThread { startThread { [self] in while let job = nextJobOrEndThread() { job.work() } } }
        return Ticket(source: source, number: number)
    }

    /// Drops a job that has not begun.
    package func cancel(_ ticket: Ticket) {
        state.withLock { $0.jobs.remove(from: ticket.source) { $0.number == ticket.number } }
    }

    private func nextJobOrEndThread() -> Job? {
        state.withLock { state in
            let job = state.jobs.next()
            if job == nil { state.threads -= 1 }
            return job
        }
    }
}
