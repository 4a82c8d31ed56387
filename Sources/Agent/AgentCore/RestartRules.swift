import Glibc
import LaunchModel
import Retry
import RunModel

/// The next step after a run has ended and its instance is still wanted.
enum NextAction: Hashable {
    case completed
    /// `isFinal`: its policy is to run it once, so nothing but a person starts it again, here or elsewhere.
    case failed(reason: String, isFinal: Bool)
    /// Another attempt after a pause.
    ///
    /// - `failures`: how many ends in a row this makes.
    case again(after: Duration, failures: Int, reason: String)
}

/// Decides whether and when an instance is restarted.
enum RestartRules {
    /// A run that was up for this long resets the count of failures.
    static let steadyAfterMilliseconds: Int64 = 60_000
    /// The longest pause between two attempts, unless the policy's first pause is longer.
    static let longestBackoffMilliseconds: Int64 = 300_000
    /// The longest pause for a component that is restarted for ever. It is short, so that the component recovers soon
    /// after its problem is fixed.
    static let longestEndlessBackoffMilliseconds: Int64 = 15_000

    /// The pause before the restart that follows `failures` restarts in a row.
    static func backoff(_ policy: RestartPolicy, after failures: Int) -> Duration {
        let first = max(1, policy.backoffMilliseconds)
        let isEndless = policy.when == .always && policy.limit == nil
        let longest = max(first, isEndless ? longestEndlessBackoffMilliseconds : longestBackoffMilliseconds)
        return BackOff(first: .milliseconds(first), longest: .milliseconds(longest)).pause(afterDoublings: failures)
    }

    /// - Parameters:
    ///   - upMilliseconds: how long the child ran; nil if it never did.
    ///   - failures: restarts in a row before this end.
    static func sequel(
        of outcome: RunOutcome, upMilliseconds: Int64?, failures: Int, policy: RestartPolicy
    ) -> NextAction {
        let row = (upMilliseconds ?? 0) >= steadyAfterMilliseconds ? 0 : failures
        switch outcome.cause {
        case .deadlinePassed:
            return .again(
                after: .zero, failures: row,
                reason: "was stopped because its node could not renew its lease in the store (on-disconnect: stop)")
        case .stopRequested:
            return .again(after: backoff(policy, after: 0), failures: row, reason: "was stopped, and is to run")
        case .byItself: break
        }
        switch outcome.ending {
        case .exited(code: 0) where policy.when != .always: return .completed
        case .notStarted(errno: 0, _):
            return .again(after: backoff(policy, after: 0), failures: row, reason: outcome.words)
        case .notStarted(let error, let message) where ![EAGAIN, ENOMEM, EMFILE, ENFILE].contains(error):
            // The cause is most likely a wrong name, so report trouble at once.
            let reason = "could not be started: \(message)"
            guard policy.limit == nil else { return .failed(reason: reason, isFinal: policy.when == .never) }
            let trouble = max(row + 1, Report.troublingFailures)
            return .again(after: backoff(policy, after: trouble), failures: trouble, reason: reason)
        case .exited, .signalled, .lost, .notStarted: break
        }
        if policy.when == .never {
            return .failed(reason: "\(outcome.words), and its restart policy is never", isFinal: true)
        }
        if let limit = policy.limit, row >= limit {
            return .failed(
                reason: row == 0
                    ? "\(outcome.words), and its restart policy allows no restart"
                    : "ended \(row + 1) times in a row, last: \(outcome.words)",
                isFinal: false)
        }
        return .again(after: backoff(policy, after: row), failures: row + 1, reason: outcome.words)
    }
}

extension RunOutcome {
    /// How it ended, as in "ended with exit code 3".
    package var words: String {
        let text =
            switch ending {
            case .exited(let code): "ended with exit code \(code)"
            case .signalled(let signal): "ended by signal \(signal)\(signalName(signal).map { " (\($0))" } ?? "")"
            case .notStarted(_, let message): "was not started: \(message)"
            case .lost where cause == .stopRequested: "was stopped, and left no exit code"
            case .lost: "ended when its guard was killed or the machine restarted"
            }
        return (detail ?? text) + (cause == .deadlinePassed ? " at the deadline of its node's lease" : "")
    }

    /// The outcome as it appears in a report.
    var end: Report.End {
        var end = Report.End(time: Timestamp(milliseconds: endedAt), text: words)
        if case .exited(let code) = ending { end.code = code }
        if case .signalled(let signal) = ending { end.signal = signal }
        return end
    }

    private func signalName(_ signal: Int32) -> String? {
        let names: [Int32: String] = [
            SIGHUP: "SIGHUP", SIGINT: "SIGINT", SIGQUIT: "SIGQUIT", SIGILL: "SIGILL", SIGABRT: "SIGABRT",
            SIGFPE: "SIGFPE", SIGKILL: "SIGKILL", SIGSEGV: "SIGSEGV", SIGPIPE: "SIGPIPE", SIGALRM: "SIGALRM",
            SIGTERM: "SIGTERM", SIGUSR1: "SIGUSR1", SIGUSR2: "SIGUSR2", SIGBUS: "SIGBUS", SIGSYS: "SIGSYS",
        ]
        return names[signal]
    }
}
