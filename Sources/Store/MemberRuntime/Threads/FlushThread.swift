import CLinux
import Replica
import Storage

/// Writes the state's memory to table files in the background, and tells consensus how far the log may be cut. It also
/// returns unused memory to the system when it has been idle for a while.
final class FlushThread: Sendable {
    private enum Job: Sendable {
        case flush(StateFlusher, FlushPace?)
        case report(Completion)
        /// Flushes the state that the stopped apply stage left, and ends the thread.
        case finish(StateFiles)
    }
    private let mailbox = Mailbox<Job>()
    private let consensus: StageWorker<ConsensusDriver>
    private let states: StateDirectory?
    private let durations: DurationHistogram?
    private let fail: @Sendable (any Error) -> Void

    /// Memory is returned only after this long without work, because returning it blocks threads that allocate.
    private static let quietNanoseconds: Int64 = 2_000_000_000

    init(
        consensus: StageWorker<ConsensusDriver>, states: StateDirectory? = nil, durations: DurationHistogram? = nil,
        fail: @escaping @Sendable (any Error) -> Void
    ) {
        self.consensus = consensus
        self.states = states
        self.durations = durations
        self.fail = fail
    }

    /// - Parameter pace: holds until this thread gets any further job; nil for full speed.
    func request(_ flusher: StateFlusher, pace: FlushPace?) { mailbox.enqueue(.flush(flusher, pace)) }

    /// Returns when no flush is under way and none requested before is left.
    func waitUntilIdle() {
        let idle = Completion()
        mailbox.enqueue(.report(idle))
        _ = idle.wait()
    }

    /// Flushes once more, when the apply thread has stopped, and ends.
    func stop(final files: StateFiles) { mailbox.enqueue(.finish(files)) }

    func run() {
        var jobs: [Job] = []
        // The member's start leaves unused memory behind too.
        var holdsUnused = true
        while true {
            mailbox.waitAndDrain(
                into: &jobs, deadline: holdsUnused ? monotonicNanoseconds() + FlushThread.quietNanoseconds : nil)
            if jobs.isEmpty { malloc_trim(0) }
            holdsUnused = !jobs.isEmpty
            // A single flush serves all requests that arrived during the previous flush.
            var flusher: StateFlusher?
            var pace: FlushPace?
            for job in jobs {
                switch job {
                case .flush(let requested, let requestedPace):
                    flusher = requested
                    if jobs.count == 1 { pace = requestedPace }
                case .report(let idle):
                    if let requested = flusher { flush(requested) }
                    flusher = nil
                    idle.finish(true)
                case .finish(let files):
                    flush(StateFlusher(files))
                    return
                }
            }
            if let flusher { flush(flusher, pace: pace) }
        }
    }

    private func flush(_ flusher: StateFlusher, pace: FlushPace? = nil) {
        do {
            let start = monotonicNanoseconds()
            let mark = try flusher.flush { [mailbox] writtenBytes in
                // Pace the flush by waiting on the mailbox, so that any new job ends the pause. This runs on RocksDB's
                // thread. That is safe because the mailbox's only reader, the flush thread, is blocked in `flush`.
                if let pace { mailbox.wait(until: start + pace.nanoseconds(for: writtenBytes)) }
            }
            durations?.observe(nanoseconds: monotonicNanoseconds() - start)
            consensus.report(.flushed(mark.index, mark.configuration))
            // A part that cannot be removed now does no harm, and the next flush tries again.
            try? states?.removeParts(upTo: mark.index)
        } catch {
            fail(error)
        }
    }
}
