import Replica
import Storage
import Synchronization

/// A member's own threads: consensus, log, apply, flush, log files. (The event loops are NIO's.)
final class MemberThreads: Sendable {
    private let pipeline: Pipeline
    private let flushThread: FlushThread
    private let logFileThread: LogFileThread
    private let storage: MemberStorage
    /// In the order of the flow: consensus, log, apply, flush, log files.
    private let threads = Mutex<[WorkerThread]>([])

    init(pipeline: Pipeline, flushThread: FlushThread, logFileThread: LogFileThread, storage: MemberStorage) {
        self.pipeline = pipeline
        self.flushThread = flushThread
        self.logFileThread = logFileThread
        self.storage = storage
    }

    func start(
        consensus: sending ConsensusDriver, log: sending LogDriver, apply: sending ApplyDriver
    ) {
        let files = WorkerThread(name: "log files") { [logFileThread] in logFileThread.run() }
        let flush = WorkerThread(name: "flush") { [flushThread] in flushThread.run() }
        let applying = WorkerThread(name: "apply") { apply.run() }
        let logging = WorkerThread(name: "log") { log.run() }
        let deciding = WorkerThread(name: "consensus") { consensus.run() }
        threads.withLock { $0 = [deciding, logging, applying, flush, files] }
    }

    /// Whether the consensus stage handles an event within a second.
    func isResponsive() async -> Bool {
        await withCheckedContinuation { continuation in
            let once = Completion()
            pipeline.consensus.enqueue(.status { _ in once.finish(true) })
            WorkerThread.run(name: "watchdog") {
                continuation.resume(returning: once.wait(deadline: monotonicNanoseconds() + 1_000_000_000))
            }
        }
    }

    /// Hands the lead to another member, if this one has it, and waits at most `milliseconds` for that. This saves the
    /// cluster an election timeout and the loss of forwarded proposals.
    func handOverLeadership(within milliseconds: Int, board: StatusBoard) async {
        guard threads.withLock({ !$0.isEmpty }) else { return }
        let isHandedOver = await withCheckedContinuation { continuation in
            pipeline.consensus.enqueue(.handOver { continuation.resume(returning: $0) })
        }
        guard isHandedOver else { return }
        let end = ContinuousClock.now + .milliseconds(milliseconds)
        while ContinuousClock.now < end {
            let leadership = board.current.leadership
            if !leadership.isLeader, leadership.leader != .none { return }
            try? await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Stops the threads in the order of the flow, so that what is under way ends in the state, and writes the state's
    /// memory out, so that the next start has little to replay.
    func stop() async {
        await withCheckedContinuation { continuation in
            WorkerThread.run(name: "stop") { [self] in
                // Stop one thread at a time, because an earlier stage may still wait for a later one.
                let stops: [() -> Void] = [
                    { self.pipeline.consensus.enqueue(.stop) }, { self.pipeline.log.enqueue(.stop) },
                    { self.pipeline.apply.enqueue(.stop) },
                    { self.flushThread.stop(final: self.storage.states.files) }, { self.logFileThread.stop() },
                ]
                let running = threads.withLock { threads in
                    defer { threads = [] }
                    return threads
                }
                for (stop, thread) in zip(stops, running) {
                    stop()
                    thread.join()
                }
                continuation.resume()
            }
        }
    }
}
