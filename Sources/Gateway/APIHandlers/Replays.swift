import Dispatch
import FairShares
import Operations
import REST
import Synchronization

/// Runs replays apart from the server's threads. A few lines can ask for hours of work.
enum Replays {
    private final class Cancellation: Sendable { let isRequested = Atomic(false) }

    /// Each keeps a core busy.
    static let shares = Shares(each: 2, assured: 0)
    /// `megam` waits only a little longer for an answer.
    private static let mostSeconds = 20
    private static let queue = DispatchQueue(label: "replays", attributes: .concurrent)

    static func run(_ trial: PolicyReplay, on recording: Recording) async throws -> (Replayed, warnings: [String]) {
        let (cancellation, deadline) = (Cancellation(), ContinuousClock.now + .seconds(mostSeconds))
        let checkpoint: @Sendable () throws -> Void = {
            if cancellation.isRequested.load(ordering: .relaxed) { throw CancellationError() }
            guard ContinuousClock.now < deadline else {
                throw Problem(
                    422, "a gateway replays for at most \(mostSeconds) s; choose a shorter time or one policy")
            }
        }
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                queue.async {
                    do {
                        let replayed = try trial.replay(recording, checkpoint: checkpoint)
                        continuation.resume(returning: (replayed, trial.warnings(about: recording)))
                    } catch { continuation.resume(throwing: error) }
                }
            }
        } onCancel: {
            cancellation.isRequested.store(true, ordering: .relaxed)
        }
    }
}
