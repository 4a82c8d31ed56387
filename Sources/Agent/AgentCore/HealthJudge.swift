import LaunchModel
import Retry
import RunModel

/// The result of a run's health checks so far. The texts say what the check was answered.
package enum Health: Hashable, Sendable {
    /// The check has not passed yet, and has not failed for long enough to count.
    case pending(String?)
    case healthy
    case unhealthy(String)
}

/// Turns the probes of one run into changes of its health, and says when to probe next.
///
/// Each change costs a write to the store, so a check that flaps or varies its answer is heard less and less often.
package struct HealthJudge: Hashable, Sendable {
    package let check: HealthCheck
    package private(set) var health: Health
    private let upSince: BootTime
    private var failures = 0
    private var countedAt: BootTime?
    private var passingSince: BootTime?
    private var changedAt: BootTime
    /// How often the run has turned unhealthy without a steady time in between.
    private var relapses = 0
    /// How often the check's answer has changed while the health stayed the same.
    private var rewordings = 0

    /// How long a run must pass after its second relapse and later ones.
    private static let probation = BackOff(first: .seconds(2), longest: .seconds(60))
    private static let rewording = BackOff(first: .seconds(2), longest: .seconds(600))
    private static let steadyAfter: Duration = .seconds(300)

    init(_ check: HealthCheck, _ health: Health, upSince: BootTime, _ now: BootTime) {
        self.check = check
        self.health = health
        self.upSince = upSince
        changedAt = now
    }

    private var interval: Duration { .milliseconds(check.intervalMilliseconds) }

    /// The pause before the next probe. A new run is probed often, so that it is ready soon.
    package func pause(_ now: BootTime) -> Duration {
        guard case .pending = health else { return interval }
        return min(interval, .seconds(1), max(.milliseconds(50), (now - upSince) / 4))
    }

    /// Counts a probe, and returns the new health if it has changed.
    ///
    /// - Parameter failure: nil if the probe has passed.
    package mutating func count(failure: String?, _ now: BootTime) -> Health? {
        let next = if let failure { failed(failure, now) } else { passed(now) }
        guard next != health else { return nil }
        health = next
        changedAt = now
        return next
    }

    private mutating func passed(_ now: BootTime) -> Health {
        failures = 0
        let since = passingSince ?? now
        passingSince = since
        let isOnProbation = relapses > 1 && now - since < Self.probation.pause(afterDoublings: relapses - 2)
        return isOnProbation ? health : .healthy
    }

    private mutating func failed(_ answer: String, _ now: BootTime) -> Health {
        passingSince = nil
        switch health {
        case .unhealthy: return reword(.unhealthy(answer), now)
        case .pending:
            // A new run is probed more often than the check's interval. Count at most one failure per interval, or these
            // extra probes would reach the threshold too early.
            if now - upSince >= .milliseconds(check.graceMilliseconds), countedAt.map({ now - $0 >= interval }) ?? true
            {
                failures += 1
                countedAt = now
            }
            guard failures >= check.threshold else { return reword(.pending(answer), now) }
            rewordings = 0
        case .healthy:
            failures += 1
            guard failures >= check.threshold else { return health }
            if now - changedAt >= Self.steadyAfter { (relapses, rewordings) = (0, 0) }
            relapses += 1
        }
        return .unhealthy(answer)
    }

    private mutating func reword(_ next: Health, _ now: BootTime) -> Health {
        guard next != health, now - changedAt >= Self.rewording.pause(afterDoublings: rewordings) else { return health }
        rewordings += 1
        return next
    }
}
