import LaunchModel

/// The stored state around one git source.
package struct GitFacts: Sendable {
    /// The organisation's assembly of the source's name.
    package struct Launch: Sendable {
        package var launch: Int64
        package var isDestroyed = false
        package var isStopped = false
        /// The store's revision that wrote the present revision.
        package var revisedAt: Int64 = 0
        /// The store's revision that wrote the present revision, if that is a person's rollback.
        package var rolledBackAt: Int64?

        package init(launch: Int64) { self.launch = launch }
    }

    package var source: Stored<GitSource>
    package var login = GitLogin()
    package var status = GitStatus()
    /// The mod revisions of these keys; 0 for a missing one.
    package var statusRevision: Int64 = 0
    package var nudgeRevision: Int64 = 0
    /// The same of the settings that wait for the launch.
    package var waitingRevision: Int64 = 0
    package var assembly: Launch?
    /// The assembly's deployments, and those of previews that the status waits for.
    package var deployments: [Stored<Deployment>] = []
    /// Both are empty unless the assembly is launched.
    package var settings: PreviewSettings?
    package var previews: [PreviewSummary] = []

    package init(_ source: Stored<GitSource>) { self.source = source }
}

/// A commit as the content of a deployment.
package struct GitReading: Sendable {
    package var commit: GitCommit
    package var content: DeploymentContent
    /// The digest of all that the assembly takes from the commit; nil for a failure.
    package var digest: String?
    /// Sends the order's bundles to the agents.
    package var sendFiles: @Sendable () async throws -> Void = {}

    package init(_ commit: GitCommit, _ content: DeploymentContent) {
        self.commit = commit
        self.content = content
    }
}

/// A write was refused, because the source or the leader has changed since the facts were read.
package struct GitFactsOutdated: Error {
    package init() {}
}

/// The store, the repository and the forge of one source. The engine has the real ones, and the tests simulate them.
///
/// Every write holds only while the source is as the given facts have it.
package protocol GitWorld {
    var now: Timestamp { get }
    /// Milliseconds on a clock that is never set.
    var uptime: Int64 { get }

    /// Returns nil if the source is gone.
    func readFacts() async throws -> GitFacts?
    /// Returns the new mod revision of the status.
    func writeStatus(_ status: GitStatus, after facts: GitFacts) async throws -> Int64
    func writeSource(_ source: GitSource, after facts: GitFacts) async throws
    /// Deletes all four keys.
    func deleteSource(after facts: GitFacts) async throws

    /// Says whether the head, whose deployment has ended well, runs, is stored, or is not live any more.
    func standingOfHead(after facts: GitFacts) async throws -> GitStatus.Report.Verdict

    func look(after facts: GitFacts) async throws -> GitObservation
    /// Fetches a commit and reads the project's file. Throws `GitFault` if the fetch fails.
    func read(_ commit: GitCommit, file: String?, after facts: GitFacts) async throws -> GitReading
    /// Stores a deployment, unless one has this token.
    ///
    /// - Parameter pull: the number of the pull request whose preview it is for; nil for production.
    func submit(_ reading: GitReading, pull: Int?, token: String, after facts: GitFacts) async throws -> Deployment
    func supersede(_ numbers: Set<Int>, by reason: String, after facts: GitFacts) async throws
    func removePreview(_ key: String, after facts: GitFacts) async throws

    /// Throws `GitFault` if there is no answer.
    func call(_ request: ForgeRequest) async throws -> ForgeAnswer
}
