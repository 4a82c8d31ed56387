/// An order to copy an assembly with those that it binds, and its progress. docs/contributing/decisions/trial-copies.md has the
/// reasons.
///
/// A later release may add cases to its enumerations, which this one reads as `other`.
public struct Trial: Record {
    public enum Purpose: String, Codable, Sendable, CaseIterable {
        case drill
        /// The copy is updated to the specification at ``TrialID/revisionKey(of:)``.
        case rehearsal
        /// Deployments launch and update the copy, which serves until it is cancelled or expires.
        case preview
        case other

        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    public enum Phase: String, Codable, Sendable, CaseIterable {
        /// It has no node yet.
        case queued
        /// The copies are being launched, restored and started.
        case starting
        /// The person's command runs.
        case checking
        case updating
        /// The old revision is being tried on the migrated data.
        case rollingBack = "rolling-back"
        /// The copy of a preview is launched.
        case serving
        case other

        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    /// An assembly that the trial copies.
    public struct Copy: Record {
        public var original: String
        /// The original's organisation, which owns the copy too.
        public var organisation: String
        /// The launch and the revision of the original that are copied.
        public var launch: Int64
        public var revision: Int
        /// The share of that organisation's quota that the copy takes.
        public var usage: Usage
        /// The measures of the backups that it restores, by the copy's ``VolumeRecord/ID``; nil for none.
        public var measures: [String: BackupMeasure]?
        /// The components that start on an empty volume, because their backup is a dump; nil for none.
        public var unloadedDumps: [String]?
        /// The copy of a preview's provider gets none of production's data; nil for false.
        public var beginsEmpty: Bool?
        /// It is set in the transaction that launches the copy.
        public var isLaunched = false

        public init(original: String, organisation: String, launch: Int64, revision: Int, usage: Usage) {
            self.original = original
            self.organisation = organisation
            self.launch = launch
            self.revision = revision
            self.usage = usage
        }
    }

    /// The facts that only a preview has.
    public struct Preview: Record {
        /// Names it among the assembly's previews. That of a pull request is its number.
        public var key: String
        /// nil for a preview of `megam preview`.
        public var pullRequest: Int?
        /// Each new deployment moves it.
        public var expiresAt: Timestamp

        public init(key: String, pullRequest: Int?, expiresAt: Timestamp) {
            self.key = key
            self.pullRequest = pullRequest
            self.expiresAt = expiresAt
        }
    }

    public var id: TrialID
    public var purpose: Purpose
    public var organisation: String
    public var assembly: String
    /// The launch of the assembly that it is about.
    public var launch: Int64
    /// The revision that a rehearsal starts from; nil for the present one.
    public var revision: Int?
    public var time: Timestamp
    /// `user@host`, or the email of a login; nil for a weekly drill.
    public var by: String?
    /// A gateway has checked the login of ``by``.
    public var verified: Bool?
    /// A drill's command; nil for that of the assembly's settings, if they have one.
    public var command: DrillCommand?
    /// The number of the deployment that it rehearses.
    public var deployment: Int?
    /// The copies of a failed trial stay for ``TrialLimits/keptMilliseconds``; nil for false.
    public var keepsFailed: Bool?
    /// A person or the deployment wants it ended, and its copies removed; nil for false.
    public var isCancelled: Bool?
    /// Set if its purpose is a preview.
    public var preview: Preview?

    // The engine writes the remaining fields.

    public var phase = Phase.queued
    /// When the phase began.
    public var since: Timestamp
    /// When it got its node.
    public var startedAt: Timestamp?
    public var node: String?
    /// The providers first, and the assembly itself last.
    public var copies: [Copy] = []
    /// The copies have their stored secrets; nil for false.
    public var hasSecrets: Bool?
    /// Since when an instance has been failing without a break, and since when all have been running.
    public var failingSince: Timestamp?
    /// How long the failure of `failingSince` may last. A graver one starts the count again.
    public var patienceMilliseconds: Int64?
    public var runningSince: Timestamp?
    /// Since when its node's agent has not been registered.
    public var absentSince: Timestamp?
    /// The copy's revision that has the rehearsed specification.
    public var updatedRevision: Int?
    /// The findings so far. Its outcome means nothing.
    public var findings: TrialSummary?
    /// It has ended.
    public var result: TrialSummary?
    /// When nothing of its copies was left.
    public var removedAt: Timestamp?

    public init(
        _ id: TrialID, _ purpose: Purpose, of assembly: String, in organisation: String, launch: Int64, time: Timestamp,
        by: String?
    ) {
        self.id = id
        self.purpose = purpose
        self.organisation = organisation
        self.assembly = assembly
        self.launch = launch
        self.time = time
        self.by = by
        since = time
    }

    /// The name of the assembly's own copy.
    public var copyName: String { id.name(ofCopyOf: assembly) }

    /// Whether it is a preview that has not ended and is not cancelled, so that it takes deployments.
    public var isOpenPreview: Bool { purpose == .preview && result == nil && isCancelled != true }

    /// Whether its copies count against their node's capacity and their organisations' quotas.
    public var holdsCapacity: Bool { node != nil && removedAt == nil }
}
