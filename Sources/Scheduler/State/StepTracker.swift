import LaunchModel
import Retry

/// Tracks steps that are in flight or have failed. It knows which subjects must wait, and which capacity is claimed
/// although the store does not show it yet.
///
/// Moments are milliseconds on the clock of ``Planner/Time/uptime``.
package struct StepTracker: Sendable {
    private enum Hold: Sendable {
        /// A transaction is in flight.
        case committing
        /// The subject waits until the watch has reached this revision.
        case untilTold(Int64)
        /// The step was refused or not answered, and the subject waits until this moment.
        case until(Int64)
    }

    /// How often in a row a step has failed, and after how many milliseconds the next is tried.
    package struct Failure: Sendable, Hashable {
        package var count: Int
        package var pause: Int64

        /// Whether to log the failure, which is done each time the count has doubled.
        package var isWorthTelling: Bool { count & (count - 1) == 0 }
    }

    /// The first pause after a failure; each is twice the one before, up to the longest.
    static let firstPause: Duration = .milliseconds(100)
    /// This limit is short, because a silent store will answer again and all assemblies wait for it.
    static let longestPauseUnanswered: Duration = .seconds(5)
    /// This limit is long, because a store that has refused a step will most likely refuse it again.
    static let longestPauseRefused: Duration = .seconds(30)

    private var holds: [Step.Subject: Hold] = [:]
    private var failures: [Step.Subject: Int] = [:]
    /// The subjects with an unanswered step, which may have been executed or may still be.
    private var doubtful: Set<Step.Subject> = []
    /// The capacity claimed by steps that are in flight or have an unknown outcome.
    package private(set) var reservations: [Step.Subject: [Step.Reservation]] = [:]

    package init() {}

    /// The subjects that must get no new step now.
    package var busy: Set<Step.Subject> { Set(holds.keys) }

    package mutating func begin(_ step: Step) {
        holds[step.subject] = .committing
        for place in step.reservations where reservations[step.subject]?.contains(place) != true {
            reservations[step.subject, default: []].append(place)
        }
    }

    /// Records that the step was executed at this revision and applied to the view. An earlier unanswered step can no
    /// longer succeed, because it compared the same record.
    ///
    /// After a step that deleted assignments, the assembly waits until the watch has reached this revision. Until then
    /// the view has the deletion but may lack earlier reports, so it would show neither an assignment nor its run.
    /// Waiting is enough: an agent starts an `on-disconnect: stop` run only after it has written a report while the
    /// assignment existed, hence before the deletion. Comparing each report too would add nothing, and frequent reports
    /// would keep a large assembly from ending.
    package mutating func succeeded(_ step: Step, at revision: Int64) {
        holds[step.subject] = step.deletesAssignments ? .untilTold(revision) : nil
        reservations[step.subject] = nil
        answered(step)
    }

    /// Records that the step's compares failed at this revision.
    package mutating func overtaken(_ step: Step, at revision: Int64) {
        holds[step.subject] = .untilTold(revision)
        answered(step)
    }

    private mutating func answered(_ step: Step) {
        failures[step.subject] = nil
        doubtful.remove(step.subject)
    }

    /// Records a step with an unknown outcome. Its capacity stays reserved until the watch or the subject's next step,
    /// which writes the same record, shows the outcome.
    package mutating func notAnswered(_ step: Step, at now: Int64) -> Failure {
        doubtful.insert(step.subject)
        return failed(step, now, Self.longestPauseUnanswered)
    }

    /// Records that the store has rejected the step. Its capacity is released, unless an earlier step is still in doubt.
    package mutating func refused(_ step: Step, at now: Int64) -> Failure {
        if !doubtful.contains(step.subject) { reservations[step.subject] = nil }
        return failed(step, now, Self.longestPauseRefused)
    }

    /// Counts failures by subject, because one subject may keep failing while the others succeed.
    private mutating func failed(_ step: Step, _ now: Int64, _ longestPause: Duration) -> Failure {
        let count = failures[step.subject, default: 0] + 1
        failures[step.subject] = count
        let pause = BackOff(first: Self.firstPause, longest: longestPause).pause(afterDoublings: count - 1).milliseconds
        holds[step.subject] = .until(now + pause)
        return Failure(count: count, pause: pause)
    }

    /// Releases the subjects that need not wait any longer.
    ///
    /// - Parameter revision: the revision that the watch has reached.
    package mutating func release(toldUpTo revision: Int64, at now: Int64) {
        for (subject, hold) in holds {
            switch hold {
            case .committing: continue
            case .untilTold(let needed):
                guard revision >= needed else { continue }
                // By now the view shows the step if it was executed, and otherwise it never will be.
                holds[subject] = nil
                reservations[subject] = nil
            case .until(let moment):
                if now >= moment { holds[subject] = nil }
            }
        }
    }

    /// Whether any subject waits for the watch.
    package var waitsToBeTold: Bool {
        holds.values.contains { if case .untilTold = $0 { true } else { false } }
    }

    /// The next moment at which a refused or unanswered step may be retried.
    package var nextMoment: Int64? {
        holds.values.compactMap { if case .until(let moment) = $0 { moment } else { nil } }.min()
    }
}
