/// How the agent finds out that an instance works. An instance with a check counts as running while the check passes.
public struct HealthCheck: Record {
    public enum Kind: String, Codable, Sendable, CaseIterable { case command, http, tcp }
    public var kind: Kind
    /// For `command`: the program and its arguments. Exit code 0 passes.
    public var command: [String]?
    /// For `http` and `tcp`: the name of one of the component's ports, or a number; nil for its first port.
    public var port: String?
    /// For `http`: the path to get. A status from 200 to 399 passes.
    public var path: String?
    /// For `http`: the `Host` header; nil for the address that is probed. If it is an IP address of the node, that
    /// address is probed first, also by `tcp`.
    public var host: String?
    /// For `http`: more headers. They replace the agent's own of the same name.
    public var headers: [String: String]?
    public var intervalMilliseconds: Int64 = 5_000
    public var timeoutMilliseconds: Int64 = 2_000
    /// This many failures in a row make an instance unhealthy.
    public var threshold = 3
    /// Failures do not count for this long after a start, unless the check has passed already.
    public var graceMilliseconds: Int64 = 30_000

    public init(_ kind: Kind, command: [String]? = nil, port: String? = nil, path: String? = nil) {
        self.kind = kind
        self.command = command
        self.port = port
        self.path = path
    }
}

/// A directory of each instance that stays on its node until a person deletes it. `MEGAM_VOLUME_NAME` has its path.
public struct VolumeSpecification: Record {
    public var name: String
    /// Where a container sees it; nil for `/volumes/NAME`. A process has none.
    public var path: String?
    /// A new volume begins with the image's files at ``path``; nil for false.
    public var isFilledFromImage: Bool?
    /// A new volume begins with these files, in place of the image's.
    public var content: FileBundle?
    /// The container cannot write at ``path``; nil for false.
    public var isReadOnly: Bool?
    /// Set if all instances that name the volume share it. It is kept as that of this component's instance 0, also when
    /// the assembly no longer has that component.
    public var holder: String?
    /// The volume follows its name to another component, as one of Compose does; nil for false.
    public var isNamed: Bool?
    /// The component fills it from its primary, so it may start empty on another node; nil for false.
    public var isCopy: Bool?

    public init(name: String, path: String? = nil) {
        self.name = name
        self.path = path
    }
}

/// A port that each instance listens on. `MEGAM_PORT_NAME` has its number, and `PORT` that of the first.
public struct PortSpecification: Record {
    public var name: String
    /// The number at the node's address; nil if the agent chooses a free one.
    public var number: Int?
    /// The number inside a container with a network of its own, and at the component's name; nil for the same.
    public var inside: Int?
    /// nil for TCP.
    public var isUDP: Bool?
    /// The ends of the range from which the agent chooses the number; nil for the agent's own range. See ``choices``.
    public var lowest: Int?
    public var highest: Int?

    /// The numbers among which each instance gets a free one; nil if the file names no range.
    public var choices: ClosedRange<Int>? {
        guard let lowest, let highest, 1 <= lowest, lowest <= highest, highest <= 65_535 else { return nil }
        return lowest...highest
    }

    public init(name: String, number: Int? = nil, inside: Int? = nil) {
        self.name = name
        self.number = number
        self.inside = inside
    }
}

/// A variable whose value the agent reads at each start, so that no revision holds it.
public struct SecretReference: Record {
    /// A file on the node, or a key of the store.
    public enum Source: String, Codable, Sendable, CaseIterable { case file, key }
    public var variable: String
    public var source: Source
    /// The file's absolute path, or the key.
    public var location: String

    public init(variable: String, source: Source, location: String) {
        self.variable = variable
        self.source = source
        self.location = location
    }
}

/// Gives a component the addresses and outputs of another one, which must run before it starts.
public struct Binding: Record {
    public enum Reaction: String, Codable, Sendable, CaseIterable { case restart, signal, ignore }
    /// A component of the same assembly, the name of its replicas, or a ``ForeignComponent``.
    public var component: String
    /// Set if ``component`` names the replicas of this one.
    public var replicasOf: String?
    public var onChange: Reaction
    /// For `signal`: a name that ``StopSignal`` knows; nil for SIGHUP.
    public var signal: String?

    public init(component: String, onChange: Reaction = .restart, signal: String? = nil) {
        self.component = component
        self.onChange = onChange
        self.signal = signal
    }
}

/// How an update or a drain replaces a component's instances.
public struct UpdateRule: Record {
    /// Says whether a new run may begin before the old one ends.
    public enum Order: String, Codable, Sendable, CaseIterable {
        case startFirst = "start-first"
        case stopFirst = "stop-first"
    }
    /// The most instances that are being replaced or are out of service at once. With 0, one is replaced at a time,
    /// and only by a new run that is healthy before the old one stops.
    public var maxUnavailable = 1
    /// The update goes back if a new run is not healthy after this time.
    public var healthyWithinMilliseconds: Int64 = 120_000
    /// How long an old run with a port serves on after its address was withdrawn, so that clients can follow.
    public var lingerMilliseconds: Int64 = 2_000
    /// How long a new run must stay healthy before it counts as updated; nil for the engine's default.
    public var stableForMilliseconds: Int64?
    /// nil: the old run stops first only if it must. See ``ComponentSpecification/stopsFirst``.
    public var order: Order?
    /// How long an old run may finish the requests that the ingress nodes have passed to it; nil for the default.
    public var finishWithinMilliseconds: Int64?

    /// The default of ``finishWithinMilliseconds``.
    public static let defaultFinishMilliseconds: Int64 = 30_000
    /// The default of ``stableForMilliseconds``, unless megamd is given another.
    public static let defaultStableForMilliseconds: Int64 = 10_000
    /// The default of ``healthyWithinMilliseconds`` for a job, which is stopped if it has not completed by then.
    public static let defaultJobMilliseconds: Int64 = 3_600_000

    public init() {}
}

/// The image and surroundings of a component of the kind `container`.
public struct ContainerSpecification: Record {
    public enum Network: String, Codable, Sendable, CaseIterable { case host, bridge }
    public enum Pull: String, Codable, Sendable, CaseIterable { case missing, always, never }
    /// An image's `HEALTHCHECK`, and its `VOLUME`s.
    public enum Inheritance: String, Codable, Sendable, CaseIterable { case health, volumes }
    public var image: String
    /// It is `bridge` also with the next two fields.
    public var network = Network.host
    /// The component in whose network it runs.
    public var networkOwner: String?
    /// It has only loopback; nil for false.
    public var hasNoNetwork: Bool?
    public var pull = Pull.missing
    /// The most that a container may use; 0 for no limit.
    public var limits = Resources()
    /// The registry's digest of the build that the revision pins; nil if it pins none.
    public var digest: String?
    /// The id of the pinned build, for an image that no registry has.
    public var imageId: String?
    /// Set if the cluster builds the image. ``imageId`` then names the result.
    public var imageBuild: ImageBuild?
    /// The size of /dev/shm; nil for the engine's default.
    public var sharedMemoryBytes: Int64?
    /// The ports that only other components reach, by name. Those that the image exposes count too.
    public var exposedPorts: [NetworkPort]?
    /// The ports of `expose` in an assembly without names. Each stays closed until a route leads to it.
    public var portsForRoutes: [NetworkPort]?
    public var mounts: [MountSpecification]?
    /// nil if it has none.
    public var options: ContainerOptions?
    /// The declarations of the image that count; nil for none.
    public var inherits: [Inheritance]?

    public init(image: String) { self.image = image }
}
