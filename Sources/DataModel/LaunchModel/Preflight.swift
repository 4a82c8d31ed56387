/// The engine's order to a node to try everything that a new run needs, while the run that it replaces serves on.
///
/// The engine creates and deletes the key, and the agent adds its ``result``. Both compare the key's revision, so a
/// result is always about the order beside it.
public struct Preflight: Record {
    /// Names a preflight. Its node need not have the instance yet.
    public struct ID: Hashable, Sendable {
        public var node: String
        public var instance: InstanceID

        public init(_ instance: InstanceID, on node: String) {
            self.node = node
            self.instance = instance
        }

        /// Parses a key; nil for any other key.
        public init?(key: String) {
            guard case .preflight(let node, let instance) = StoreKey(key) else { return nil }
            self.init(instance, on: node)
        }

        /// The key in the store.
        public var key: String { KeyKind.preflight.key(node, "\(instance)") }
    }

    /// Something that the new run needs and the node cannot provide.
    public struct Failure: Record, Error {
        /// The kind of the missing thing. It is no enum, because a newer agent may know more kinds.
        public struct Kind: RawRepresentable, Codable, Hashable, Sendable {
            public let rawValue: String

            public init(rawValue: String) { self.rawValue = rawValue }

            public static let image = Kind(rawValue: "image")
            public static let files = Kind(rawValue: "files")
            public static let secret = Kind(rawValue: "secret")
            public static let port = Kind(rawValue: "port")
            public static let user = Kind(rawValue: "user")
            public static let program = Kind(rawValue: "program")
            public static let directory = Kind(rawValue: "directory")
            public static let backup = Kind(rawValue: "backup")
            /// The node cannot run such a component at all.
            public static let node = Kind(rawValue: "node")
        }

        public var kind: Kind
        /// The image, the secret's variable, the port's number, and so on.
        public var subject: String
        /// The words of the node or the registry, with the remedy.
        public var detail: String

        public init(_ kind: Kind, _ subject: String, detail: String) {
            self.kind = kind
            self.subject = subject
            self.detail = detail
        }
    }

    /// How far the agent has come.
    public struct Result: Record {
        public var hasPassed = false
        /// A few words on a slow step of the first attempt, such as "pulling nginx:1.27".
        public var step: String?
        /// The last attempt's failure. The agent tries again for as long as the order exists.
        public var failure: Failure?
        /// The number of failed attempts. It stops at ``Preflight/attempts``, so that the record stops changing.
        public var failures = 0

        public init() {}

        /// The failure, once it has outlasted the attempts.
        public var lastingFailure: Failure? { failures >= Preflight.attempts ? failure : nil }
    }

    /// An update goes back after this many failed attempts, which ride out a short fault of a registry.
    public static let attempts = 3

    /// The token of the assignment whose run is to be replaced.
    public var replaces: Int64
    public var component: ComponentSpecification
    /// The fixed ports that must be free now. The ports of runs that end first are left out.
    public var ports: [Int]
    /// See ``Assignment/organisation`` and ``Assignment/permissions``.
    public var organisation: String?
    public var permissions: Permissions?
    /// See ``Assignment/registryLogin``.
    public var registryLogin: RegistryCredentials?
    /// Set for a restore. The node then fetches these backups beside its volumes, and checks nothing else.
    public var seed: VolumeSeed?
    /// The instance is restored on another node, so this one only reads the backups through; nil for false.
    public var onlyReads: Bool?
    /// nil until the agent has something to report.
    public var result: Result?

    public init(replaces: Int64, component: ComponentSpecification, ports: [Int]) {
        self.replaces = replaces
        self.component = component
        self.ports = ports
    }
}
