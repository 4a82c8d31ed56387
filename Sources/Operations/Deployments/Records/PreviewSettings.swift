import AssemblySources
import LaunchModel

/// A person's choices for the previews of an assembly. It has secrets, so no route answers with it.
///
/// It is no part of the revision, so a preview never reads production's settings, and a rollback does not change it.
public struct PreviewSettings: Record {
    /// The choices that anybody may see who sees the assembly.
    public struct Rules: Record {
        /// Each open pull request gets a preview.
        public var pullRequests = false
        /// No password is asked for.
        public var isPublic = false
        /// The volumes begin with production's newest backup.
        public var hasData = false
        public var hasInternet = false
        public var limit = PreviewLimits.usualPerAssembly
        public var lifetimeSeconds = PreviewLimits.usualLifetimeSeconds
        /// The project's file for previews, from its folder; nil for production's.
        public var file: String?
        /// The pull requests of bots get previews too; nil for false.
        public var bots: Bool?
        /// Whether a preview sets a commit status; nil for all forges but GitLab, where it would join the pipeline.
        public var statuses: Bool?
        /// Whether the organisation's registry logins serve every image, and not only those that production runs. The
        /// settings of release 0.5 have nil, which counts as true.
        public var registryLogins: Bool? = false

        public init() {}

        package var hasAllLogins: Bool { registryLogins ?? true }
    }

    public var rules = Rules()
    public var variables: [SettingChanges.Value] = []
    /// The cluster generates it.
    public var password: String
    /// Grows with each change that the previews must be deployed again for.
    public var generation = 1
    /// The time and the author of the last change.
    public var time: Timestamp
    public var by: String?

    public init(password: String, time: Timestamp, by: String?) {
        self.password = password
        self.time = time
        self.by = by
    }
}
