import AssemblyFile
import AssemblySources
import LaunchModel
import Operations
import Refusals

/// One attempt to launch or update an assembly. Its texts have no secrets.
///
/// A later release may add cases to its enumerations, which this one reads as `other`.
public struct Deployment: Record {
    public enum State: String, Codable, Sendable, CaseIterable {
        case queued, running
        /// The engine has seen the revision run, and no probe has found its visitors' network path broken.
        case succeeded
        /// The revision is written, and the assembly is stopped. Nothing was seen to run.
        case stored
        case failed, cancelled
        /// A later change has replaced its revision before that ran.
        case superseded
        case other

        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    /// Describes the source for people.
    public struct Source: Record {
        public enum Kind: String, Codable, Sendable, CaseIterable {
            /// A folder or a file that `megam` has read.
            case folder
            /// An archive or a text that a gateway has read.
            case upload
            /// The kept file, with other settings or inputs.
            case settings
            /// A commit that the engine has fetched.
            case git
            case other

            public init(from decoder: any Decoder) throws {
                self = Self(rawValue: try String(from: decoder)) ?? .other
            }
        }

        static let mostSettings = 20

        public var kind: Kind
        /// The name of the file or the archive, without its folder.
        public var fileName: String?
        /// The names of the settings that it changes; at most 20.
        public var settings: [String]?
        public var commit: GitCommit?
        /// The key of the preview that it deploys; nil for production.
        public var preview: String?

        public init(_ kind: Kind, fileName: String? = nil, settings: [String]? = nil) {
            self.kind = kind
            self.fileName = fileName
            self.settings = settings
        }
    }

    /// A step that has begun. A step with nothing to do is left out.
    public struct Step: Record {
        public enum Kind: String, Codable, Sendable, CaseIterable {
            /// Merges the source with the settings, and plans the result.
            case read
            case build
            /// Starts the present revision on a copy with data.
            case copy
            /// Updates the copy to the new revision.
            case rehearsal
            /// Tries the present revision on the copy's migrated data.
            case rollbackTest = "rollback-test"
            /// Lasts from the writing of the revision to the end of its request.
            case rollout
            /// Tests the visitors' network paths.
            case check
            case other

            public init(from decoder: any Decoder) throws {
                self = Self(rawValue: try String(from: decoder)) ?? .other
            }
        }

        public enum State: String, Codable, Sendable, CaseIterable {
            case running, done, failed
            /// The deployment was cancelled or superseded during this step.
            case interrupted
            /// The result could not be observed.
            case unknown

            public init(from decoder: any Decoder) throws {
                self = Self(rawValue: try String(from: decoder)) ?? .unknown
            }
        }

        public var kind: Kind
        public var state = State.running
        public var startedAt: Timestamp
        public var endedAt: Timestamp?

        public init(_ kind: Kind, startedAt: Timestamp) {
            self.kind = kind
            self.startedAt = startedAt
        }
    }

    /// Says why a deployment waits, or why it has not succeeded.
    public struct Reason: Record {
        public enum Kind: String, Codable, Sendable, CaseIterable {
            /// The file has errors, or lacks a value.
            case invalidSource = "invalid-source"
            /// The launch or the update was refused. ``Deployment/Reason/refusal`` says why.
            case refused
            case buildFailed = "build-failed"
            /// The rehearsal has failed or could not run, and nothing was changed. ``Deployment/rehearsal`` says why.
            case rehearsal
            /// The engine cannot go on with the revision, or has given it up. ``Deployment/Reason/cause`` says why.
            case rollout
            /// The revision runs, and visitors cannot reach it.
            case unreachable
            case timedOut = "timed-out"
            case cancelled, superseded, destroyed
            case other

            public init(from decoder: any Decoder) throws {
                self = Self(rawValue: try String(from: decoder)) ?? .other
            }
        }

        public var kind: Kind
        /// The reason as a sentence, for people.
        public var text: String
        public var refusal: RefusalCause?
        public var cause: Cause?
        /// The values that the source lacks; nil for none.
        public var missing: [MissingValue]?

        public init(_ kind: Kind, _ text: String, refusal: RefusalCause? = nil, cause: Cause? = nil) {
            self.kind = kind
            self.text = text
            self.refusal = refusal
            self.cause = cause
        }
    }

    /// The trial that the new revision must pass before it is written.
    public struct Rehearsal: Record {
        public var trial: TrialID
        /// The assembly's revision from which the update is rehearsed.
        public var revision: Int?
        /// nil until the trial has ended. The last lines of a failed run are only in the log.
        public var result: TrialSummary?
        /// The name of the failed copy that `--keep` has left.
        public var keptCopy: String?

        public init(trial: TrialID) { self.trial = trial }
    }

    /// A person's order to end a deployment.
    public struct Cancellation: Record {
        public var time: Timestamp
        public var by: String?
        /// A gateway has checked the login of ``by``.
        public var verified: Bool?

        public init(time: Timestamp, by: String?) {
            self.time = time
            self.by = by
        }
    }

    public var organisation: String
    public var assembly: String
    public var number: Int
    public var source: Source
    public var time: Timestamp
    /// `user@host`, or the email of a login.
    public var by: String?
    /// A gateway has checked the login of ``by``.
    public var verified: Bool?
    /// The caller's random text. An order that is sent again with it finds this deployment, and makes no second one.
    public var token: String?
    /// The launch that it changes; nil while the assembly is not launched.
    public var launch: Int64?
    public var cancellation: Cancellation?

    // The engine writes the remaining fields.

    public var state = State.queued
    public var steps: [Step] = []
    public var endedAt: Timestamp?
    public var reason: Reason?
    public var rehearsal: Rehearsal?
    /// The revision that it has written, or the one that had its content already.
    public var revision: Int?
    /// false if the assembly had this content already.
    public var changed: Bool?
    /// The id of the revision's `Request`.
    public var request: String?
    /// These lists are cut to fit ``DeploymentLimits/recordBytes``. The log has them whole.
    public var changes: [FieldChange]?
    public var notes: [SettingNote]?
    public var warnings: [String]?
    /// The URLs of the revision's routes.
    public var addresses: [String]?
    /// The stored size of its log; nil until it has ended.
    public var logBytes: Int?

    public init(_ id: DeploymentID, source: Source, time: Timestamp, by: String?) {
        organisation = id.organisation
        assembly = id.assembly
        number = id.number
        self.source = source
        self.time = time
        self.by = by
    }

    public var id: DeploymentID { DeploymentID(organisation: organisation, assembly: assembly, number: number) }

    /// It does not depend on ``state``, so that it holds for the states of later releases too.
    public var hasEnded: Bool { endedAt != nil }
}
