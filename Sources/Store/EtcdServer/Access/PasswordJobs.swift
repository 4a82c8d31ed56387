import Authentication
import GRPC
import NIOCore
import Synchronization

/// The hashing that the calls of one event loop wait for. The work runs on the member's hashing threads.
final class PasswordJobs {
    private final class Job: Sendable {
        let isCancelled = Mutex(false)
    }

    private let queue: HashingQueue
    private var jobs: [RPCCall: (job: Job, ticket: HashingQueue.Ticket)] = [:]

    init(_ queue: HashingQueue) { self.queue = queue }

    /// Runs `work` on a hashing thread, and then `finish` on the call's loop, unless the job is cancelled before.
    /// - Parameters:
    ///   - source: jobs of different sources take turns.
    ///   - finish: gets nil if the queue had no space.
    func start<Outcome: Sendable>(
        for call: RPCCall, from source: String, work: @escaping @Sendable () -> Outcome,
        finish: @escaping (Outcome?) -> Void
    ) {
        let job = Job()
        let conclude = NIOLoopBound(
            { [weak self] (outcome: Outcome?) in if self?.jobs.removeValue(forKey: call) != nil { finish(outcome) } },
            eventLoop: call.eventLoop)
        @Sendable func report(_ outcome: Outcome?) {
            // Hold the lock until `execute` has returned. Otherwise a stopping member could cancel the job and shut the
            // event loop down between the check of `isCancelled` and that call.
            job.isCancelled.withLock { if !$0 { conclude.eventLoop.execute { conclude.value(outcome) } } }
        }
        jobs[call] = (job, queue.submit(from: source, work: { report(work()) }, refuse: { report(nil) }))
    }

    func cancel(_ call: RPCCall) {
        guard let (job, ticket) = jobs.removeValue(forKey: call) else { return }
        job.isCancelled.withLock { $0 = true }
        queue.cancel(ticket)
    }
}
