import Retry

extension BackOff {
    /// Returns the next pause, varied by up to a quarter so that many programs do not retry in step.
    package mutating func nextWithJitter() -> Duration { next() * Double.random(in: 0.75...1.25) }

    /// Sleeps for the next pause. It is for a loop that polls, or that resets the pauses after a success.
    ///
    /// - Parameter amongRivals: sleeps for any share of the pause, so that those who have collided part soon.
    /// - Throws: `CancellationError`.
    package mutating func sleep(amongRivals: Bool = false) async throws {
        try await Task.sleep(for: amongRivals ? next() * Double.random(in: 0...1) : nextWithJitter())
    }

    /// Calls `attempt` until it succeeds, with a pause after each failure.
    ///
    /// - Parameters:
    ///   - deadline: a failure is thrown if its pause would not end before this moment.
    ///   - isTransient: gets each failure and its number, from 1. If it returns false, the failure is thrown.
    package func retry<Value>(
        until deadline: ContinuousClock.Instant? = nil, isolation: isolated (any Actor)? = #isolation,
        _ attempt: () async throws -> Value, while isTransient: (any Error, _ failures: Int) -> Bool = { _, _ in true }
    ) async throws -> Value {
        var pauses = self
        var failures = 0
        while true {
            do { return try await attempt() } catch {
                try Task.checkCancellation()
                failures += 1
                let pause = pauses.nextWithJitter()
                guard isTransient(error, failures), deadline.map({ .now + pause < $0 }) ?? true else { throw error }
                try await Task.sleep(for: pause)
            }
        }
    }
}
