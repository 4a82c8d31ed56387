/// The end of a drill or a rehearsal. Its texts have no secrets.
///
/// A later release may add cases to its enumerations, which this one reads as `other`.
public struct TrialSummary: Record {
    public enum Outcome: String, Codable, Sendable, CaseIterable {
        /// The data was restored, and a health check or the person's command has passed.
        case checked
        /// The data was restored, and nothing has shown that it works. ``TrialSummary/problem`` says why.
        case restored
        case failed
        /// No node or quota had the capacity, or the copy was ended to free capacity.
        case noRoom = "no-room"
        /// No copy was made.
        case skipped
        case cancelled
        case other

        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    /// The time that a job of the new revision has run, or that a service took to become healthy.
    public struct Timing: Record {
        public var component: String
        public var isJob: Bool
        public var milliseconds: Int64

        public init(component: String, isJob: Bool, milliseconds: Int64) {
            self.component = component
            self.isJob = isJob
            self.milliseconds = milliseconds
        }
    }

    /// Says how the old revision ran on the data that the new one had migrated.
    public enum Rollback: String, Codable, Sendable, CaseIterable {
        case healthy, unhealthy
        /// It ran without a health check, or the test did not end.
        case unknown

        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .unknown }
    }

    public var outcome: Outcome
    /// nil only for ``Outcome/checked``.
    public var problem: TrialProblem?
    public var startedAt: Timestamp
    public var endedAt: Timestamp
    /// The time of the oldest backup that was restored.
    public var backupTime: Timestamp?
    /// The restored files of all volumes; nil if none were counted.
    public var restored: FolderSize?
    /// Sentences on the limits of the result, such as a volume that began empty; at most 20.
    public var notes: [String]?
    /// These two are set for a rehearsal.
    public var timings: [Timing]?
    public var rollback: Rollback?

    public init(_ outcome: Outcome, _ problem: TrialProblem? = nil, startedAt: Timestamp, endedAt: Timestamp) {
        self.outcome = outcome
        self.problem = problem
        self.startedAt = startedAt
        self.endedAt = endedAt
    }

    /// Whether the copy has run to the end. A rehearsed deployment goes on only then.
    public var hasPassed: Bool { outcome == .checked || (outcome == .restored && problem?.kind == .noCheck) }
}

/// The results of an assembly's drills, written by the engine.
public struct DrillStatus: Record {
    /// The last drill that was not cancelled.
    public var last: TrialSummary
    /// The last drill that was `checked`, `restored` or `failed`. An incident is open while that is a failure.
    public var verdict: TrialSummary?

    public init(last: TrialSummary, verdict: TrialSummary?) {
        self.last = last
        self.verdict = verdict
    }
}
