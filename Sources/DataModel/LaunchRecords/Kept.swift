/// A directory that a node keeps of an instance that is not assigned to it any more: its working directory and its logs.
///
/// Nothing but a ``Deletion`` removes it.
public struct KeptDirectory: Record {
    /// `INSTANCE@TOKEN`, with the token of the last assignment that it was used under.
    public struct ID: Hashable, Sendable, Comparable, CustomStringConvertible {
        public var instance: InstanceID
        public var token: Int64

        public init(_ instance: InstanceID, token: Int64) {
            self.instance = instance
            self.token = token
        }

        /// Parses `INSTANCE@TOKEN`; nil for any other text.
        public init?(_ text: some StringProtocol) {
            let parts = text.split(separator: "@", omittingEmptySubsequences: false)
            guard parts.count == 2, let instance = InstanceID(parts[0]), let token = Int64(parts[1]), token >= 0,
                String(token) == parts[1]
            else { return nil }
            self.init(instance, token: token)
        }

        public var description: String { "\(instance)@\(token)" }

        public static func < (a: Self, b: Self) -> Bool { (a.instance, a.token) < (b.instance, b.token) }
    }

    /// Since when it is kept.
    public var since: Timestamp
    /// The disk use of its files; nil until it is measured.
    public var bytes: Int64?
    /// The ``ClusterIdentity/id`` of the cluster that it belongs to, if that is known.
    public var cluster: String?
    /// When the agent deletes it, if an update or a scale-down has left it.
    public var until: Timestamp?

    public init(since: Timestamp, bytes: Int64? = nil, cluster: String? = nil) {
        self.since = since
        self.bytes = bytes
        self.cluster = cluster
    }
}

/// A person's order to delete what a node keeps. It waits for the node, however long that is unreachable, and its agent
/// removes the order when it has been carried out.
///
/// It covers only directories whose token is lower than the revision that last wrote the order, so a later launch of
/// the same name is safe.
public struct Deletion: Record {
    public enum Subject: Hashable, Sendable, Comparable, CustomStringConvertible {
        /// The working directories and logs of an assembly.
        case assembly(String)
        case directory(KeptDirectory.ID)
        case volume(VolumeRecord.ID)
        /// `ASSEMBLY:*`: all volumes of an assembly.
        case volumes(assembly: String)
        /// `INSTANCE@TOKEN+keep`: the directory that an update or a scale-down has left. The agent deletes it after
        /// `--agent-keep`, unless the instance returns.
        case retired(KeptDirectory.ID)

        /// Parses the description of a subject; nil for any other text.
        public init?(_ text: some StringProtocol) {
            if let directory = KeptDirectory.ID(text) {
                self = .directory(directory)
            } else if let volume = VolumeRecord.ID(text) {
                self = .volume(volume)
            } else if text.hasSuffix(":*"), Names.complaint(about: String(text.dropLast(2))) == nil {
                self = .volumes(assembly: String(text.dropLast(2)))
            } else if text.hasSuffix("+keep"), let directory = KeptDirectory.ID(text.dropLast(5)) {
                self = .retired(directory)
            } else if Names.complaint(about: String(text)) == nil {
                self = .assembly(String(text))
            } else {
                return nil
            }
        }

        public var description: String {
            switch self {
            case .assembly(let name): name
            case .directory(let directory): "\(directory)"
            case .volume(let volume): "\(volume)"
            case .volumes(let assembly): "\(assembly):*"
            case .retired(let directory): "\(directory)+keep"
            }
        }

        public static func < (a: Self, b: Self) -> Bool { a.description < b.description }
    }

    public var since: Timestamp
    /// `user@host`, as the command found it; nobody has checked it.
    public var by: String?

    public init(since: Timestamp, by: String? = nil) {
        self.since = since
        self.by = by
    }
}
