import Dispatch
import NIOConcurrencyHelpers
import NIOCore

/// Runs jobs in order on a limited number of threads, which exist only while there is work.
final class Workers: Sendable {
    typealias Job = @Sendable () -> Void

    private struct State {
        var waiting = CircularBuffer<Job>()
        var running = 0
    }

    private let label: String
    private let threads: Int
    private let state = NIOLockedValueBox(State())

    init(label: String, threads: Int) {
        self.label = label
        self.threads = threads
    }

    var waitingJobs: Int { state.withLockedValue { $0.waiting.count } }

    func submit(_ job: @escaping Job) {
        let startsThread = state.withLockedValue { state in
            state.waiting.append(job)
            guard state.running < threads else { return false }
            state.running += 1
            return true
        }
        guard startsThread else { return }
        // A serial queue gets a thread of its own, so a job that blocks holds up none of Swift's tasks.
        DispatchQueue(label: label).async {
            while let job = self.nextJob() { job() }
        }
    }

    private func nextJob() -> Job? {
        state.withLockedValue { state in
            let job = state.waiting.popFirst()
            if job == nil { state.running -= 1 }
            return job
        }
    }
}
