import AssemblySources
import LaunchModel

/// A change of ``PreviewSettings``. A field that is nil stays as it is.
public struct PreviewChange: Codable, Sendable {
    public var pullRequests: Bool?
    public var isPublic: Bool?
    public var hasData: Bool?
    public var hasInternet: Bool?
    public var limit: Int?
    public var lifetimeSeconds: Int?
    /// An empty text returns to production's file.
    public var file: String?
    public var bots: Bool?
    public var statuses: Bool?
    public var registryLogins: Bool?
    public var renewsPassword: Bool?
    /// Only its `set`, `unset` and `envFile` may be given.
    public var variables: SettingChanges?

    public init() {}
}

/// Describes a preview, without its secrets.
public struct PreviewSummary: Codable, Hashable, Sendable {
    public enum State: String, Codable, Sendable, CaseIterable {
        /// Its last deployment has not ended.
        case deploying
        /// Its last deployment has succeeded.
        case running
        /// Its last deployment has not succeeded. An earlier one may still serve.
        case failed
        case removing, removed
        case other

        /// A later release may add states.
        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    public var key: String
    /// The assembly that runs it, for `megam logs` and `megam deployments`.
    public var copy: String
    public var state: State
    public var expiresAt: Timestamp
    /// nil for a preview of `megam preview`.
    public var pullRequest: Int?
    /// The title of the pull request, and its address at the forge; nil if they are not known.
    public var title: String?
    public var link: String?
    /// The number of its last deployment, and the commit of that.
    public var deployment: Int?
    public var commit: GitCommit?
    /// The URLs of the last deployment that has succeeded.
    public var addresses: [String] = []
    /// Why the last deployment has failed, or why the preview has ended.
    public var reason: String?
    /// Why the preview has ended: `cancelled`, `timed-out`, `gave-way` or `changed`.
    public var ending: TrialProblem.Kind?

    public init(key: String, copy: String, state: State, expiresAt: Timestamp) {
        self.key = key
        self.copy = copy
        self.state = state
        self.expiresAt = expiresAt
    }
}

/// A pull request that waits for a free place among the previews.
public struct WaitingPull: Codable, Hashable, Sendable {
    public var number: Int
    public var title: String?
    /// Its address at the forge.
    public var link: String?
}

/// An assembly's previews, and their settings without any secret.
public struct PreviewOverview: Codable, Sendable {
    public var rules: PreviewSettings.Rules
    /// The names of the previews' own variables.
    public var variables: [SettingChanges.Name]
    /// The same with their values, unless those are secret or the reader is no operator; nil from release 0.5.
    public var values: [SettingList.Variable]?
    /// The pull requests that wait for a preview; nil for none.
    public var waiting: [WaitingPull]?
    /// The newest preview of each key, sorted by key. A removed one stays for an hour.
    public var previews: [PreviewSummary]
    /// The consequences of a change that the person may not expect.
    public var warnings: [String] = []

    public init(rules: PreviewSettings.Rules, variables: [SettingChanges.Name], previews: [PreviewSummary]) {
        self.rules = rules
        self.variables = variables
        self.previews = previews
    }
}

/// The login in front of an assembly's previews.
public struct PreviewLogin: Codable, Sendable {
    public var user: String
    public var password: String

    public init(user: String, password: String) {
        self.user = user
        self.password = password
    }
}
