import Storage

/// Prepares the log's next files. It is not the flush thread, because a busy log fills a file in less time than a flush takes.
final class LogFileThread: Sendable {
    private enum Job: Sendable { case prepare, stop }

    private let mailbox = Mailbox<Job>()
    private let log: RaftLog
    private let fail: @Sendable (any Error) -> Void

    init(log: RaftLog, fail: @escaping @Sendable (any Error) -> Void) {
        self.log = log
        self.fail = fail
    }

    func request() { mailbox.enqueue(.prepare) }

    /// Ends the thread after the work that was requested before.
    func stop() { mailbox.enqueue(.stop) }

    func run() {
        var jobs: [Job] = []
        repeat {
            mailbox.waitAndDrain(into: &jobs, deadline: nil)
            guard jobs.contains(.prepare) else { continue }
            do { try log.prepareFiles() } catch { fail(error) }
        } while !jobs.contains(.stop)
    }
}
