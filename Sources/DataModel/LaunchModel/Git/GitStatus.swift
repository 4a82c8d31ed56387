/// The leading engine's progress with a git source. It has no time of the last look, so an idle source writes nothing.
public struct GitStatus: Record {
    /// A commit status that the forge does not have in its final state yet.
    public struct Report: Record {
        /// The end of a report's deployment.
        public enum Verdict: String, Codable, Sendable, CaseIterable {
            case succeeded
            /// The revision is written, and the assembly is stopped.
            case stored
            case failed
            /// A later push has taken its place.
            case replaced
            case cancelled
            /// It was deployed, and a rollback or other files have taken its place.
            case notLive = "not-live"
            /// The source was removed first.
            case removed

            /// A later release may add verdicts.
            public init(from decoder: any Decoder) throws {
                self = Self(rawValue: try String(from: decoder)) ?? .cancelled
            }
        }

        public var commit: String
        /// The deployment whose outcome it reports. That of a preview has the name of the copy.
        public var assembly: String
        public var deployment: Int
        /// The commit has changed nothing, and shares an earlier commit's deployment; nil for false.
        public var isInherited: Bool?
        /// The forge shows it as pending; nil for false.
        public var isPending: Bool?
        public var since: Timestamp
        /// nil while the deployment is open. Its record may be deleted before the forge answers again.
        public var verdict: Verdict?
        /// The revision that the deployment has written.
        public var revision: Int?

        public init(commit: String, assembly: String, deployment: Int, since: Timestamp) {
            self.commit = commit
            self.assembly = assembly
            self.deployment = deployment
            self.since = since
        }
    }

    /// A commit that was read, and the deployment that stands for it.
    public struct Attempt: Record {
        public var commit: GitCommit
        /// The digest of all that the assembly takes from the commit; nil if that could not be read.
        public var content: String?
        /// The assembly, or a preview's copy.
        public var assembly: String
        public var deployment: Int
        /// Whether the deployment has ended well; nil while it is open. Its record does not last.
        public var hasSucceeded: Bool?
        /// The commit of that deployment, if ``commit`` is a later one that changes nothing.
        public var deployedCommit: String?
        /// The status last reported to the forge for a deployment that has succeeded. It changes when a rollback, a
        /// deployment of other files or a start changes what runs.
        public var standing: Report.Verdict?
        /// Why the deployment has failed before it wrote a revision.
        public var failure: String?
        /// A missing value may be the cause, so the commit is read again after a variable is set; nil for false.
        public var waitsForValues: Bool?
        /// The store's revision of the newest settings that the deployment has had.
        public var settingsRevision: Int64?

        public init(_ commit: GitCommit, content: String?, assembly: String, deployment: Int) {
            self.commit = commit
            self.content = content
            self.assembly = assembly
            self.deployment = deployment
        }
    }

    /// An open pull request, or a closed one whose comment does not say so yet.
    public struct Pull: Record {
        public var number: Int
        /// It is printable, and at most 100 characters long.
        public var title: String?
        /// nil while it waits for a free place.
        public var attempt: Attempt?
        /// The generation of the previews' settings with which that was made.
        public var generation: Int?
        /// Its preview is to go, or has gone; nil for false.
        public var isClosed: Bool?
        /// The forge's id of the comment, and the digest of its text.
        public var commentID: Int64?
        public var commentDigest: String?
        /// It waits for a free place; nil for false.
        public var isWaiting: Bool?
        /// Set while the pull request changes nothing in this assembly, and so gets no preview: its last commit, and the
        /// digest of all that the assembly takes from that commit.
        public var unrelatedCommit: String?
        public var unrelatedContent: String?

        public init(number: Int) { self.number = number }
    }

    /// The ``GitSource/order`` under which the last look was made, and that for which a deployment was last stored.
    public var lookedOrder: String?
    public var deployedOrder: String?
    /// The launch that the source belongs to; nil until the assembly is launched. The source ends with it.
    public var launch: Int64?
    /// Counts the attempts. It is a part of each deployment's token, so that a new leader repeats none.
    public var attempts = 0
    public var head: Attempt?
    /// Why the last look or fetch has failed, and why the last call of the forge's API has.
    public var fault: GitFault?
    public var forgeFault: GitFault?
    public var reports: [Report] = []
    public var pulls: [Pull] = []
    /// The number of open pull requests from forks, which get no preview; nil for none.
    public var forks: Int?
    /// The same for those of bots, and for those beyond ``GitLimits/pulls``.
    public var bots: Int?
    public var unfollowed: Int?

    public init() {}
}
