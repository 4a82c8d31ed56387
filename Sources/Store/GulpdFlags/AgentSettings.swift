import HostPort
import MemberIdentity
import TextParsing

/// The settings of gulpd's agent, which starts, watches and reports the components on its machine.
public struct AgentSettings: Hashable, Sendable {
    /// Where the store is, as URLs or as `HOST:PORT`; nil: at this gulpd's own member.
    ///
    /// With endpoints this gulpd runs no member.
    public var endpoints: [String]?
    /// Where the agent keeps its components' directories; nil: `agent` in the data directory.
    public var dataDirectory: String?
    /// Where the agent's own service (logs) listens; port 0 takes a free one. nil: see ``MemberConfiguration/agentAddress``.
    public var listen: HostAndPort?
    /// Where others reach this machine's components and, with a port, the agent's service; nil: likewise.
    public var advertise: HostAndPort?
    public var zone: String?
    public var labels: [String: String]
    /// The capacity that the machine offers to components; nil for all of it.
    public var millicores: Int64?
    public var memoryBytes: Int64?
    /// For how long the store waits for the agent before its node counts as lost.
    public var leaseSeconds: Int64
    /// The guard's program; nil: `gulp-guard` beside gulpd.
    public var guardPath: String?
    /// The ports that the agent gives to components; nil for the default.
    public var ports: ClosedRange<Int>?
    /// How long a directory stays that an update or a scale-down has left; nil for the default.
    public var keep: Duration?
    /// `unix:///PATH` or `tcp://HOST:PORT` of the container engine; nil: the agent runs no containers.
    public var containerEngine: String?
    /// The addresses that a secure cluster closes to components; nil for the default.
    public var metadataAddresses: [String]?
    /// The settings for image builds. They apply only with a container engine.
    public var builder = BuilderFlags()
    /// The settings of an ingress node. They apply only with the label `door=true`.
    public var door = IngressFlags()
    /// Whether the agent probes the network paths of its traffic.
    package var probesPaths = true

    public init(
        endpoints: [String]? = nil, dataDirectory: String? = nil,
        listen: HostAndPort? = nil, advertise: HostAndPort? = nil,
        zone: String? = nil, labels: [String: String] = [:], millicores: Int64? = nil, memoryBytes: Int64? = nil,
        leaseSeconds: Int64 = 10, guardPath: String? = nil
    ) {
        self.endpoints = endpoints
        self.dataDirectory = dataDirectory
        self.listen = listen
        self.advertise = advertise
        self.zone = zone
        self.labels = labels
        self.millicores = millicores
        self.memoryBytes = memoryBytes
        self.leaseSeconds = leaseSeconds
        self.guardPath = guardPath
    }

    static let flags: [Flag] =
        [
            Flag("agent", .boolean, "false", "Run components on this machine, too."),
            Flag(
                "agent-endpoints", .text, "",
                "Where the store is, if not in this gulpd, which then runs an agent and no member."),
            Flag(
                "agent-data-dir", .text, "",
                "Where the agent keeps its components. Default: agent in the data directory."),
            Flag(
                "agent-listen-address", .text, "",
                "HOST:PORT where the agent serves logs; port 0 takes a free one. Default: a free port where the member listens, "
                    + "and 127.0.0.1 without one.", equivalents: ["127.0.0.1:0"]),
            Flag(
                "agent-advertise-address", .text, "",
                "HOST or HOST:PORT where others reach the agent and this machine's components. Default: where the agent listens, "
                    + "or where the member is reached."),
            Flag(
                "agent-container-engine", .text, "",
                "This machine's Docker or podman, as unix:///run/docker.sock or tcp://HOST:PORT. Default: no containers."
            ),
            Flag(
                "agent-metadata-addresses", .text, "",
                "IP addresses that components of a secure cluster may not call, with commas, or none. Default: those of the clouds' "
                    + "metadata services, and none for a node on loopback."),
            Flag("agent-zone", .text, "", "The zone this machine is in."),
            Flag("agent-labels", .text, "", "Labels of this machine, KEY=VALUE separated by commas."),
            Flag("agent-cores", .text, "", "Cores that components may take, such as 1.5. Default: all."),
            Flag("agent-memory", .text, "", "Memory that components may take, such as 512MiB or 4GiB. Default: all."),
            Flag(
                "agent-lease-ttl", .duration, "10s",
                "How long the agent may be silent before its node counts as lost; whole seconds from 5s to 1h."),
            Flag("agent-ports", .text, "61000-65535", "FIRST-LAST: the ports that components get for `auto`."),
            Flag(
                "agent-keep", .text, "7d",
                "How long a working directory stays that an update or a scale-down has left, such as 12h or 30d."),
            Flag("agent-guard", .text, "", "The guard's program. Default: gulp-guard beside gulpd."),
        ] + BuilderFlags.flags + IngressFlags.flags

    /// `--help` does not list it. It lets a test show that it is the probes that find a fault.
    static let withoutProbes = Flag("agent-without-probes", .boolean, "false", "Do not test the network paths.")

    /// The flags that need a member. An agent without one refuses them rather than ignore them.
    private static let memberFlags = [
        "listen-client-http-urls", "listen-metrics-urls", "wal-dir", "listen-client-urls", "advertise-client-urls",
        "listen-peer-urls", "initial-advertise-peer-urls",
        "initial-cluster", "initial-cluster-state", "initial-cluster-token", "snapshot-count",
    ]

    /// nil when no agent is to run.
    ///
    /// - Throws: `ConfigurationError` for values that no agent can run by, and for settings of an agent without one.
    init?(_ settings: Settings) throws(ConfigurationError) {
        guard let agent = settings["agent"], (try? GoSyntax.bool(agent.text)) == true else {
            // A machine may set the builder's variables for all of its gulpds.
            for flag in Self.flags where !BuilderFlags.flags.contains(where: { $0.name == flag.name }) {
                guard let value = settings[flag.name], !flag.isDefault(value.text) else { continue }
                throw ConfigurationError("--\(flag.name) is for an agent; add --agent, or remove it")
            }
            return nil
        }
        self.init()
        dataDirectory = settings.given("agent-data-dir")
        // The directory's path is passed as text to the components' guards and environment, so it must be UTF-8.
        if dataDirectory == nil, let directory = settings.given("data-dir"), !SystemText.isUnicode(directory) {
            throw ConfigurationError(
                "--data-dir \(directory) is not UTF-8, and components cannot live there; name a directory for them by "
                    + "--agent-data-dir")
        }
        zone = settings.given("agent-zone")
        guardPath = settings.given("agent-guard")
        try readEndpoints(settings)
        try readAddresses(settings)
        try readLabels(settings)
        try readContainerEngine(settings)
        try readMetadataAddresses(settings)
        try readCapacity(settings)
        try readPorts(settings)
        try readKeep(settings)
        builder = try BuilderFlags(settings)
        door = try IngressFlags(settings)
        probesPaths = settings.given(Self.withoutProbes.name).flatMap { try? GoSyntax.bool($0) } != true
        if let text = settings.given("agent-lease-ttl") {
            let (seconds, rest) = ((try? GoDuration.nanoseconds(text)) ?? 0).quotientAndRemainder(
                dividingBy: 1_000_000_000)
            guard rest == 0, (5...3600).contains(seconds) else {
                throw settings.invalid("agent-lease-ttl", "write whole seconds from 5s to 1h")
            }
            leaseSeconds = seconds
        }
    }

    private mutating func readEndpoints(_ settings: Settings) throws(ConfigurationError) {
        guard let text = settings.given("agent-endpoints") else { return }
        let list = text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        for endpoint in list where !endpoint.hasPrefix("unix:///") && !endpoint.hasPrefix("unixs:///") {
            do throws(MemberURLError) {
                _ = try MemberURL(endpoint.contains("://") ? endpoint : "http://\(endpoint)")
            } catch { throw settings.invalid("agent-endpoints", error.description) }
        }
        if let flag = Self.memberFlags.first(where: { settings[$0] != nil }) {
            throw ConfigurationError(
                "--\(flag) is for a member, and with --agent-endpoints this gulpd runs none; remove one of the two")
        }
        endpoints = list
    }

    private mutating func readAddresses(_ settings: Settings) throws(ConfigurationError) {
        if let text = settings.given("agent-listen-address") {
            guard let address = HostAndPort(flag: text) else {
                throw settings.invalid("agent-listen-address", "write HOST:PORT")
            }
            listen = address
        }
        if let text = settings.given("agent-advertise-address") {
            guard let address = HostAndPort(flag: text, isPortOptional: true) else {
                throw settings.invalid("agent-advertise-address", "write HOST or HOST:PORT")
            }
            advertise = address
        }
    }

    private mutating func readContainerEngine(_ settings: Settings) throws(ConfigurationError) {
        let flag = "agent-container-engine"
        guard let text = settings.given(flag) else { return }
        let address = text.hasPrefix("/") ? "unix://\(text)" : text
        if address.hasPrefix("unix:///") {
            guard address.utf8.count - "unix://".count <= 107 else {
                throw settings.invalid(flag, "the path of a socket has at most 107 bytes")
            }
        } else if !address.hasPrefix("tcp://") || HostAndPort(flag: String(address.dropFirst(6)))?.port ?? 0 == 0 {
            throw settings.invalid(flag, "write unix:///PATH, or tcp://HOST:PORT of an engine without TLS")
        }
        containerEngine = address
    }

    private mutating func readMetadataAddresses(_ settings: Settings) throws(ConfigurationError) {
        let flag = "agent-metadata-addresses"
        guard let text = settings.given(flag) else { return }
        let list = text == "none" ? [] : text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        guard list.allSatisfy(IPNetwork.isAddress) else {
            throw settings.invalid(flag, "write IP addresses separated by commas, or none")
        }
        metadataAddresses = list
    }

    private mutating func readLabels(_ settings: Settings) throws(ConfigurationError) {
        guard let text = settings.given("agent-labels") else { return }
        for pair in text.split(separator: ",", omittingEmptySubsequences: false) {
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2, !parts[0].isEmpty else {
                throw settings.invalid("agent-labels", "write KEY=VALUE separated by commas")
            }
            guard labels.updateValue(parts[1], forKey: parts[0]) == nil else {
                throw settings.invalid("agent-labels", "\(parts[0]) is given twice")
            }
        }
    }

    private mutating func readPorts(_ settings: Settings) throws(ConfigurationError) {
        guard let text = settings.given("agent-ports") else { return }
        let ends = text.split(separator: "-", omittingEmptySubsequences: false).map { Int(UInt16($0) ?? 0) }
        guard ends.count == 2, ends[0] >= 1_024, ends[0] <= ends[1] else {
            throw settings.invalid("agent-ports", "write FIRST-LAST between 1024 and 65535, such as 61000-65535")
        }
        ports = ends[0]...ends[1]
    }

    private mutating func readKeep(_ settings: Settings) throws(ConfigurationError) {
        guard let text = settings.given("agent-keep") else { return }
        if text.hasSuffix("d"), let days = UInt16(text.dropLast()) {
            keep = .seconds(Int(days) * 86_400)
        } else if let nanoseconds = try? GoDuration.nanoseconds(text), nanoseconds >= 0 {
            keep = .nanoseconds(nanoseconds)
        } else {
            throw settings.invalid("agent-keep", "write a time such as 12h or 30d")
        }
    }

    private mutating func readCapacity(_ settings: Settings) throws(ConfigurationError) {
        if let text = settings.given("agent-cores") {
            guard let cores = Double(text) ?? SizeText.millicores(text).map({ Double($0) / 1_000 }), cores >= 0.001,
                cores <= 1_000_000
            else {
                throw settings.invalid("agent-cores", "write a number of cores above 0, such as 1.5")
            }
            millicores = Int64((cores * 1_000).rounded())
        }
        if let text = settings.given("agent-memory") {
            // This flag has always read `4gb` as `4GB`.
            guard let bytes = SizeText.bytes(text.uppercased()), bytes > 0 else {
                throw settings.invalid("agent-memory", "write a size such as 512MiB or 4GiB")
            }
            memoryBytes = bytes
        }
    }
}

extension Settings {
    /// A value that was given and is not empty.
    func given(_ name: String) -> String? { self[name].flatMap { $0.text.isEmpty ? nil : $0.text } }

    func invalid(_ name: String, _ complaint: String) -> ConfigurationError {
        guard let value = self[name] else { return ConfigurationError("--\(name): \(complaint)") }
        return Self.invalid(name, value.text, value.source, complaint)
    }
}
