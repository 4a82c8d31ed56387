import Dispatch
import NIOConcurrencyHelpers
import NIOCore

/// Runs jobs in order on a limited number of threads, which exist only while there is work.
final class Workers: Sendable {
    typealias Job = @Sendable () -> Void

    private struct State {
        var urgent = CircularBuffer<Job>()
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

    var waitingJobs: Int { state.withLockedValue { $0.urgent.count + $0.waiting.count } }

    /// - Parameter isUrgent: lets the job pass all that are not.
    func submit(isUrgent: Bool = false, _ job: @escaping Job) {
        let startsThread = state.withLockedValue { state in
            if isUrgent { state.urgent.append(job) } else { state.waiting.append(job) }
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
            let job = state.urgent.popFirst() ?? state.waiting.popFirst()
            if job == nil { state.running -= 1 }
            return job
        }
    }
}
