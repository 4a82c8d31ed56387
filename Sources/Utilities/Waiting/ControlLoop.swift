import Logging
import Retry

/// Runs the rounds of a controller, which compares what is with what should be, and acts on the difference.
///
/// ```
///   a round ──succeeds──▶ wait for a change, or for the time that it names ──▶ the next round
///      └──────throws────▶ a growing pause; if that repeats, a warning and a report
/// ```
///
/// A round reads the present state and gets no events, so any number of changes during a round cause one more round.
package struct ControlLoop: Sendable {
    /// A round's wish for the next one.
    package enum Next: Sendable {
        /// After this time, or at a change. Changes wait for `gap`, so the round's own writes cannot make the loop spin.
        case after(Duration?, gap: Duration = .milliseconds(10))
        /// The round lacked the facts to work on, so it is neither a success nor a failure.
        case notReady(retryAfter: Duration)
        /// The work is done for good.
        case stop

        /// Only at a change.
        package static var atChange: Next { .after(nil) }
    }

    /// The state of a loop, for its observer.
    package enum Health: Sendable {
        /// No round has succeeded yet.
        case starting
        /// The last round has succeeded, or the loop has ended.
        case fine
        /// The failure has lasted long enough for a warning.
        case failing(any Error)
    }

    /// The failures since the last success.
    private struct Streak {
        let since = ContinuousClock.now
        var count = 0
        var warning: (reason: String, at: ContinuousClock.Instant)?
    }

    /// A streak of failures that lasts this long gets a warning. An election or a member's restart is over sooner, and needs
    /// none.
    private static let quietTime = Duration.seconds(10)
    private static let reminderInterval = Duration.seconds(600)

    private let task: String
    private let logger: Logger
    private let wakeup: Wakeup?
    private let retries: BackOff
    private let quietFailures: Int
    private let report: @Sendable (Health) -> Void

    /// - Parameters:
    ///   - task: completes "cannot" in the log.
    ///   - wakeup: gets a signal at each change; nil for a loop that goes only by the time.
    ///   - retries: the first and the longest pause after a failure.
    ///   - quietFailures: this many failures in a row are no cause for a warning, unless they hold the work up for ten seconds.
    package init(
        to task: String, logger: Logger, wakeup: Wakeup? = nil,
        retries: ClosedRange<Duration> = .seconds(1) ... .seconds(10), quietFailures: Int = 2,
        report: @escaping @Sendable (Health) -> Void = { _ in }
    ) {
        self.task = task
        self.logger = logger
        self.wakeup = wakeup
        self.retries = BackOff(retries)
        self.quietFailures = quietFailures
        self.report = report
    }

    /// Runs rounds until one returns ``Next/stop``, or the task is cancelled.
    ///
    /// - Parameter first: when the first round is due; nil for at once.
    package func run(
        first: Next? = nil, isolation: isolated (any Actor)? = #isolation, _ round: () async throws -> Next
    ) async {
        var pauses = retries
        var streak: Streak?
        report(.starting)
        defer { report(.fine) }
        if let first, await !wait(for: first) { return }
        while !Task.isCancelled {
            wakeup?.clear()
            var next: Next
            do {
                next = try await round()
                if !next.isNotReady {
                    if streak.take()?.warning != nil { logger.info("can \(task) again") }
                    pauses.reset()
                    report(.fine)
                }
            } catch {
                if Task.isCancelled { return }
                let pause = pauses.nextWithJitter()
                streak = count(error, in: streak ?? Streak(), pause: pause)
                // A change may be the repair, or the failed round's own write. So it only shortens the pause.
                next = .after(pause, gap: max(retries.first, pause / 4))
            }
            guard await wait(for: next) else { return }
        }
    }

    /// Logs and reports a failure, and returns the streak with it.
    private func count(_ error: any Error, in before: Streak, pause: Duration) -> Streak {
        var streak = before
        streak.count += 1
        let reason = "\(error)"
        let lasts =
            streak.warning != nil || streak.count > quietFailures
            || streak.since.duration(to: .now) + pause >= Self.quietTime
        let isKnown = streak.warning.map { $0.reason == reason && $0.at.duration(to: .now) < Self.reminderInterval }
        let warns = lasts && isKnown != true
        logger.log(
            level: warns ? .warning : .debug, "cannot \(task); trying again",
            metadata: ["reason": "\(reason)", "failures": "\(streak.count)"])
        if warns { streak.warning = (reason, .now) }
        // Report the loop as failing only from the second failure in a row, so that a single error alerts nobody.
        if lasts, streak.count > 1 { report(.failing(error)) }
        return streak
    }

    /// Returns false if no round follows.
    private func wait(for next: Next) async -> Bool {
        switch next {
        case .stop: return false
        case .notReady(let limit): return await wait(for: .after(limit))
        case .after(let limit, let gap):
            if let limit, wakeup == nil || limit <= gap { return (try? await Task.sleep(for: limit)) != nil }
            let earliest = ContinuousClock.now + gap
            await (wakeup ?? Wakeup()).wait(atMost: limit)
            if earliest > .now { try? await Task.sleep(until: earliest, clock: .continuous) }
            return !Task.isCancelled
        }
    }
}

extension ControlLoop.Next {
    fileprivate var isNotReady: Bool { if case .notReady = self { true } else { false } }
}
