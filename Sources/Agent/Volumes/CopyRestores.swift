import LaunchModel
import LocalNode
import Synchronization

/// Says why a restore into a trial copy is given up at once.
struct CopyRestoreFailure: Error, CustomStringConvertible {
    let fault: TrialObservation.RestoreFault
    let description: String
}

/// Remembers the failed restores into trial copies, so that the engine can end their trials.
final class CopyRestores: Sendable {
    private struct Failures {
        var count = 0
        var lasting: CopyRestoreFailure?
    }

    /// A repository may be out of reach for a moment.
    private static let mostFailures = 3

    private let failures = Mutex<[InstanceID: Failures]>([:])

    var faults: [InstanceID: TrialObservation.RestoreFault] {
        let all: [InstanceID: Failures] = failures.withLock { $0 }
        var faults: [InstanceID: TrialObservation.RestoreFault] = [:]
        for (instance, failed) in all {
            if let lasting = failed.lasting {
                faults[instance] = lasting.fault
            } else if failed.count >= Self.mostFailures {
                faults[instance] = TrialObservation.RestoreFault.unreadable
            }
        }
        return faults
    }

    /// Calls `restore`, and notes how it has ended.
    func attempt(_ instance: InstanceID, _ restore: () async throws -> Void) async throws {
        let last: CopyRestoreFailure? = failures.withLock { $0[instance]?.lasting }
        // A snapshot never changes, so another download would find the same.
        if let last, last.fault == .truncated || last.fault == .damaged { throw AgentError(last.description) }
        do { try await restore() } catch {
            try Task.checkCancellation()
            let lasting = error as? CopyRestoreFailure
            failures.withLock { failures in
                let count = failures[instance]?.count ?? 0
                failures[instance] = Failures(count: count + 1, lasting: lasting)
            }
            throw AgentError("\(error)")
        }
        forget(instance)
    }

    func forget(_ instance: InstanceID) { failures.withLock { $0[instance] = nil } }
}
