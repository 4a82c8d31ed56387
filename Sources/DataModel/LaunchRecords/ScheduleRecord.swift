/// The engine's record of one scheduled job: the due times that it has dealt with, and the latest runs.
///
/// It is part of the ``AssemblyRecord``, so one transaction creates a run's assignment and marks its due time.
public struct ScheduleRecord: Record {
    /// The state of a run. Later releases may add some, which read as `unknown`.
    public enum State: String, Codable, Sendable, CaseIterable {
        /// It is due, and has no assignment yet.
        case waiting
        case running, succeeded, failed
        case timedOut = "timed-out"
        /// A person, an update or `overlap: replace` has ended it.
        case stopped
        /// Its node was lost before it reported the end.
        case lost
        /// It did not start, because the last run had not ended.
        case skipped
        /// It did not start, because no engine led or no node took it in time.
        case missed
        /// The store was restored, so nothing says whether it ran.
        case unknown

        public init(from decoder: any Decoder) throws {
            self = Self(rawValue: try decoder.singleValueContainer().decode(String.self)) ?? .unknown
        }
    }

    /// One run, or several due times in a row that had none.
    public struct Run: Record {
        public var due: Timestamp
        /// The last of several due times; nil for a single one.
        public var lastDue: Timestamp?
        public var state: State
        /// A person asked for it by `megam start --again`.
        public var isManual: Bool?
        public var node: String?
        public var startedAt: Timestamp?
        public var endedAt: Timestamp?
        /// The exit code or the signal with which it ended.
        public var code: Int32?
        public var signal: Int32?

        public init(due: Timestamp, _ state: State) {
            self.due = due
            self.state = state
        }

        /// Whether the run waits or runs.
        public var isOpen: Bool { state == .waiting || state == .running }

        /// Returns why the run did not succeed; nil if it did, or is open.
        public func cause(for instance: InstanceID) -> Cause? {
            let end = code.map { "exit code \($0)" } ?? signal.map { "signal \($0)" }
            let time = lastDue ?? due
            return switch state {
            case .waiting, .running, .succeeded: nil
            case .failed: Cause.runFailed(instance: instance, node: node, time: time, detail: end)
            case .timedOut: Cause.runTimedOut(instance: instance, node: node, time: time, detail: end)
            case .stopped: Cause.runStopped(instance: instance, node: node, time: time, detail: end)
            case .lost: Cause.runLost(instance: instance, node: node, time: time, detail: end)
            case .skipped: Cause.runSkipped(instance: instance, node: node, time: time, detail: end)
            case .missed: Cause.runMissed(instance: instance, node: node, time: time, detail: end)
            case .unknown: Cause.runUnknown(instance: instance, node: node, time: time, detail: end)
            }
        }
    }

    /// A span between two times in which no run was started, although it lies before ``handledUntil``.
    public struct Gap: Record {
        public var after: Timestamp
        public var before: Timestamp

        public init(after: Timestamp, before: Timestamp) {
            self.after = after
            self.before = before
        }
    }

    /// The most runs in ``runs``.
    public static let runsKept = 20

    /// The ``JobSchedule/timing`` that the record is about.
    public var timing: String
    /// No due time up to this one starts a run any more, unless it is in a gap.
    public var handledUntil: Timestamp
    /// The latest gaps. A clock that was far ahead returns into one, and the job then runs on.
    public var gaps: [Gap]?
    /// The id of the store that the record was written to. A restored store has another.
    public var store: String?
    /// The assembly is stopped, or the job's count is 0.
    public var isPaused: Bool?
    /// The generation of the last ``Wanted/again`` that has had its run.
    public var again: Int?
    /// The next due time; nil while the job is paused.
    public var next: Timestamp?
    /// The latest runs, the oldest first.
    public var runs: [Run] = []

    public init(timing: String, handledUntil: Timestamp) {
        self.timing = timing
        self.handledUntil = handledUntil
    }
}
