/// The repository that an assembly follows. A person writes it, and it has no secret.
public struct GitSource: Record {
    /// The service that hosts the repository, and takes statuses and comments.
    public struct Forge: Record {
        public enum Kind: String, Codable, Sendable, CaseIterable {
            case github, gitlab
            /// Forgejo has the same API.
            case gitea
            /// No API is called.
            case plain

            /// A later release may add kinds.
            public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .plain }
        }

        public var kind: Kind
        /// The start of its API's URLs, such as `https://example.com/api/v1`.
        public var api: String
        /// The repository's name there, such as `acme/shop`.
        public var repository: String

        public init(_ kind: Kind, api: String, repository: String) {
            self.kind = kind
            self.api = api
            self.repository = repository
        }
    }

    public var organisation: String
    public var assembly: String
    /// A ``GitURL``. Only its path can change, so that a login cannot be led to another host.
    public var url: String
    /// At most one of these is set. Both are nil until a deploy key has let the cluster find the default branch.
    public var branch: String?
    public var tags: String?
    /// The project's folder; nil for the root of the repository. It is `.` if a Dockerfile in a subfolder builds from there.
    public var folder: String?
    /// The project's file, from that folder; nil to find it as in any folder.
    public var file: String?
    /// nil for ``GitLimits/usualPollSeconds``.
    public var pollSeconds: Int?
    /// nil without a token, and for a host without a known API.
    public var forge: Forge?
    /// The gateway's URL, for links to logs; nil if no gateway was used.
    public var page: String?
    /// A random text. With a new one, the head is deployed although it was tried before.
    public var order: String
    /// The time and the author of the last change.
    public var time: Timestamp
    public var by: String?
    /// A gateway has checked the login of ``by``.
    public var verified: Bool?
    /// When it was ordered to end. The engine then tidies the forge, and deletes all of the source's keys.
    public var removedAt: Timestamp?

    public init(_ id: GitSourceID, url: String, order: String, time: Timestamp, by: String?) {
        organisation = id.organisation
        assembly = id.assembly
        self.url = url
        self.order = order
        self.time = time
        self.by = by
    }

    public var id: GitSourceID { GitSourceID(organisation: organisation, assembly: assembly) }

    public var choice: GitChoice {
        if let tags { return .tags(tags) }
        if let branch { return .branch(branch) }
        return .defaultBranch
    }
}

/// The secrets of a git source, and its pinned host key. No route answers with this record.
public struct GitLogin: Record {
    /// The name that goes with the token over HTTPS; nil for one that the known forges accept.
    public var user: String?
    /// For git over HTTPS, and for the forge's API.
    public var token: String?
    /// The deploy key, in OpenSSH's forms.
    public var privateKey: String?
    public var publicKey: String?
    /// The SSH host's lines for `known_hosts`, as they were at the first use.
    public var knownHosts: String?
    /// The cluster generates it. It is nil only in the copy that an agent gets.
    public var hookSecret: String?
    /// The forge's kind and web address, if a person has named them. A new token is tried only there.
    public var forgeKind: GitSource.Forge.Kind?
    public var forgeURL: String?

    public init() {}
}

/// Asks the engine to look at a repository now. Each write of the key counts, whatever its value.
public struct GitNudge: Record {
    public var time: Timestamp

    public init(time: Timestamp) { self.time = time }
}
