import LaunchModel
import RunModel

/// The state of an instance's run on this node. A transition returns the effect that it needs, if any.
///
/// ```
///   idle, waiting ── start ──► starting ── started ──► up
///     │   ▲                       │                    │
///     │   │                       └─────── stop ───────┴──► stopping (killed after the grace)
///     │   └── ended, from starting, up or stopping
///     └── clear ──► clearing ── cleared ──► idle, or clearFailed and after a pause idle
/// ```
///
/// A run that needs slow work passes `preparing` and `prepared` before its start. If it is no longer wanted, it waits in
/// `cancelling` for that work to end.
///
/// A state holds at most one run, from before it is created until it is certainly dead. Events about other runs are
/// ignored. `InstanceMachine` decides which transition is due.
enum InstanceState: Hashable, Sendable {
    /// No run lives.
    case idle
    /// No run lives, and the next must not start before this moment.
    case waiting(until: BootTime)
    case preparing(Preparation)
    case cancelling(Preparation)
    /// The run starts as soon as the store has the records of its volumes.
    case prepared(Preparation)
    /// The run is being created or adopted.
    case starting(Run)
    /// The run's command has been executed.
    case up(Run, since: BootTime)
    /// The run was asked to stop, and is killed at `killAt`. `upSince` is nil while it has not come up.
    case stopping(Run, upSince: BootTime?, killAt: BootTime)
    /// The instance's directory is being deleted or moved away.
    case clearing
    /// Clearing has failed, and nothing happens until this moment.
    case clearFailed(retryAt: BootTime)

    /// A run that may be alive.
    struct Run: Hashable, Sendable {
        var key: RunKey
        /// The runtime kills the run at this moment unless it is extended; nil if the run has no deadline.
        var deadline: BootTime?
        var stopGrace: Duration
    }

    /// How long the runtime gets beyond a stop's grace before the run is killed.
    static let killSlack: Duration = .seconds(5)
    /// The pause after a kill or a deletion that failed.
    static let retryPause: Duration = .seconds(5)
    /// How long to wait for the result of a kill before killing again.
    static let killTimeout: Duration = .seconds(60)

    var run: Run? {
        switch self {
        case .starting(let run), .up(let run, _), .stopping(let run, _, _): run
        case .idle, .waiting, .preparing, .cancelling, .prepared, .clearing, .clearFailed: nil
        }
    }

    var preparation: Preparation? {
        switch self {
        case .preparing(let preparation), .cancelling(let preparation), .prepared(let preparation): preparation
        case .idle, .waiting, .starting, .up, .stopping, .clearing, .clearFailed: nil
        }
    }

    /// When the run came up; nil if there is none, or it is not known to be up.
    var upSince: BootTime? {
        switch self {
        case .up(_, let since): since
        case .stopping(_, let since, _): since
        case .idle, .waiting, .preparing, .cancelling, .prepared, .starting, .clearing, .clearFailed: nil
        }
    }

    /// Whether the instance's directory may be partly deleted.
    var hasBegunClearing: Bool {
        switch self {
        case .clearing, .clearFailed: true
        case .idle, .waiting, .preparing, .cancelling, .prepared, .starting, .up, .stopping: false
        }
    }
}

// MARK: Transitions

extension InstanceState {
    mutating func prepare(_ preparation: Preparation) -> Effect {
        precondition(run == nil && !hasBegunClearing, "\(preparation.key) is prepared in the state \(self)")
        self = .preparing(preparation)
        return .prepare(preparation)
    }

    /// Gives up the run that is being prepared, or has been.
    mutating func dropPreparation() -> [Effect] {
        if case .prepared = self { self = .idle }
        guard case .preparing(let preparation) = self else { return [] }
        self = .cancelling(preparation)
        return [.cancelPreparation(preparation.key.instance)]
    }

    /// Returns whether the result of the preparation still matters.
    mutating func endPreparation(succeeded: Bool) -> Bool {
        if case .cancelling = self { self = .idle }
        guard case .preparing(let preparation) = self else { return false }
        self = succeeded ? .prepared(preparation) : .idle
        return true
    }

    mutating func start(_ key: RunKey, _ assignment: Assignment, deadline: BootTime?) -> Effect {
        precondition(run == nil && !hasBegunClearing, "\(key) starts in the state \(self)")
        self = .starting(
            Run(key: key, deadline: deadline, stopGrace: .milliseconds(assignment.component.stopGraceMilliseconds)))
        return .start(key, assignment, deadline: deadline)
    }

    mutating func started(at moment: BootTime) {
        switch self {
        case .starting(let run), .up(let run, _): self = .up(run, since: moment)
        case .stopping(let run, _, let killAt): self = .stopping(run, upSince: moment, killAt: killAt)
        case .idle, .waiting, .preparing, .cancelling, .prepared, .clearing, .clearFailed: break
        }
    }

    /// Extends the run's deadline, if it has an earlier one.
    mutating func renew(until moment: BootTime) -> Effect? {
        guard var run, let deadline = run.deadline, deadline < moment else { return nil }
        run.deadline = moment
        switch self {
        case .starting: self = .starting(run)
        case .up(_, let since): self = .up(run, since: since)
        case .stopping(_, let since, let killAt): self = .stopping(run, upSince: since, killAt: killAt)
        case .idle, .waiting, .preparing, .cancelling, .prepared, .clearing, .clearFailed: break
        }
        return .renew(run.key, until: moment)
    }

    /// Asks the run to stop, or kills it if it was asked before and its time is up.
    mutating func stop(_ now: BootTime) -> [Effect] {
        switch self {
        case .starting(let run), .up(let run, _):
            self = .stopping(run, upSince: upSince, killAt: now + run.stopGrace + Self.killSlack)
            return [.requestStop(run.key)]
        case .stopping(let run, let since, let killAt) where killAt <= now:
            self = .stopping(run, upSince: since, killAt: now + Self.killTimeout)
            return [.kill(run.key)]
        case .idle, .waiting, .preparing, .cancelling, .prepared, .stopping, .clearing, .clearFailed: return []
        }
    }

    /// Schedules another kill for a run that survived one, for example in a hanging system call.
    mutating func killFailed(_ key: RunKey, _ now: BootTime) {
        guard let run, run.key == key else { return }
        self = .stopping(run, upSince: upSince, killAt: now + Self.retryPause)
    }

    /// Drops the run, whose processes are all dead.
    mutating func ended() { if run != nil { self = .idle } }

    /// Delays the next start.
    mutating func wait(until moment: BootTime) {
        precondition(self == .idle, "a pause begins in the state \(self)")
        self = .waiting(until: moment)
    }

    /// Ends the pause before a restart, or before another attempt to clear.
    mutating func endPause() {
        switch self {
        case .waiting, .clearFailed: self = .idle
        case .idle, .preparing, .cancelling, .prepared, .starting, .up, .stopping, .clearing: break
        }
    }

    /// Deletes the instance's directory, or moves it away if a record is given to keep with it.
    mutating func clear(_ instance: InstanceID, keeping record: InstanceRecord? = nil) -> Effect {
        precondition(run == nil && preparation == nil, "\(instance) is cleared in the state \(self)")
        self = .clearing
        return record.map { .moveAway(instance, $0) } ?? .clear(instance)
    }

    mutating func cleared(_ succeeded: Bool, _ now: BootTime) {
        guard self == .clearing else { return }
        self = succeeded ? .idle : .clearFailed(retryAt: now + Self.retryPause)
    }
}
