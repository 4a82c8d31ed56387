import Glibc
import NIOPosix
import Storage
import Synchronization

/// Threads for reads that would hold the apply thread up: large ranges, hashes, the history for watches far behind.
/// They read views of the store, and give way to the threads that serve writes. Two more fetch the records of single keys.
final class ReaderThreads: Sendable {
    /// The limit on concurrent large reads. The pool has one more thread, so that watches need not wait for them.
    static let largeReads = 2
    private let pool = NIOThreadPool(numberOfThreads: largeReads + 1)
    /// The thread for work that may take minutes.
    private let housekeeping = NIOThreadPool(numberOfThreads: 1)
    /// The threads for records of single keys. Their reads are short, so they keep the normal priority.
    private let fetchers = NIOThreadPool(numberOfThreads: 2)
    private let isStopping = Atomic(false)

    func start() {
        pool.start()
        fetchers.start()
        housekeeping.start()
    }

    /// Waits for running work and drops the work that has not begun.
    func stop() {
        isStopping.store(true, ordering: .relaxed)
        try? pool.syncShutdownGracefully()
        try? fetchers.syncShutdownGracefully()
        try? housekeeping.syncShutdownGracefully()
    }

    /// Long work calls this often, so that a stop need not wait for it.
    func checkStop() throws { if isStopping.load(ordering: .relaxed) { throw CancellationError() } }

    func run(_ work: @escaping @Sendable () -> Void) { run(on: pool, work) }

    /// Runs a short job, which waits neither for large reads nor for writes.
    func runPromptly(_ work: @escaping @Sendable () -> Void) {
        fetchers.submit { if $0 == .active { work() } }
    }

    /// Runs long jobs one at a time on a separate thread, so that no read waits for them.
    func runApart(_ work: @escaping @Sendable () -> Void) { run(on: housekeeping, work) }

    private func run(on pool: NIOThreadPool, _ work: @escaping @Sendable () -> Void) {
        pool.submit { state in
            guard state == .active else { return }
            // Set this thread's nice value 10 above the main thread's, or a few large reads would triple the latency of
            // small calls. gulpd's systemd units raise its priority, so there the result equals the priority of other
            // programs.
            let main = getpriority(__priority_which_t(PRIO_PROCESS.rawValue), id_t(getpid()))
            _ = nice(main + 10 - nice(0))
            work()
        }
    }
}
