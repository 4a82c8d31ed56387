import HostPort
import MemberIdentity

/// The settings of `gulpd gateway start` and `gulpd grpc-proxy start`. As with etcd, they come from flags alone.
public struct ProxyCommand: Hashable, Sendable {
    /// The two commands, by their names.
    public enum Kind: String, Sendable {
        case gateway
        case grpcProxy = "grpc-proxy"
    }

    public let kind: Kind
    public let listenURL: MemberURL
    /// Empty if only DNS names the members.
    public private(set) var endpoints: [MemberURL] = []
    /// The domain whose SRV records name the members; nil for none.
    public let srvDomain: String?
    /// The suffix of the SRV service's name; nil for none.
    public let srvName: String?
    /// Lines for the log.
    public private(set) var warnings: [String] = []

    /// How long the gateway avoids an endpoint that has failed.
    public private(set) var retryDelay = Duration.zero

    /// The limits on clients and the log level, in the form that a member has them.
    public private(set) var server = MemberConfiguration()
    public private(set) var maxAnswerBytes = 0
    public private(set) var metricsURL: MemberURL?
    public private(set) var namespace: [UInt8] = []
    /// The address that the member list names; nil to list the cluster's members.
    public private(set) var advertisedAddress: String?
    /// The prefix under which proxies register; nil for none.
    public private(set) var resolverPrefix: String?
    public private(set) var resolverTTLSeconds = 0
    public private(set) var followsMembers = true
    /// Whether a serializable read must never show an older revision than an earlier answer did.
    public private(set) var ordersReads = false

    /// Reads the arguments after the command's name. Returns nil if they ask for ``Kind/usage``.
    public init?(_ kind: Kind, arguments: [String]) throws(ConfigurationError) {
        guard let verb = arguments.first, !["--help", "-h", "help"].contains(verb) else { return nil }
        let command = "gulpd \(kind.rawValue) start"
        guard verb == "start" else {
            throw ConfigurationError("unknown command \"\(verb)\"; write: \(command) [flags]", exitCode: 2)
        }
        var given = Settings()
        let stray = try given.readArguments(arguments.dropFirst(), of: command) { name in
            kind.flags.first { $0.name == name }
        }
        if given["help"] != nil { return nil }
        if let stray { throw ConfigurationError("'\(stray)' is not a valid flag") }
        var settings = given
        for flag in kind.flags where given[flag.name] == nil { try settings.set(flag, flag.defaultText, from: .flag) }

        self.kind = kind
        listenURL = try settings.listenURL("listen-addr")
        srvDomain = settings.nonEmpty("discovery-srv")
        srvName = settings.nonEmpty("discovery-srv-name")
        try refuseUnserved(given)
        if srvDomain == nil || given["endpoints"] != nil { try readEndpoints(settings.text("endpoints")) }
        if settings.nonEmpty("metrics-addr") != nil { metricsURL = try settings.listenURL("metrics-addr") }
        server.logLevel = try settings.choice("log-level")
        switch kind {
        case .gateway: retryDelay = .nanoseconds(max(0, settings.duration("retry-delay")))
        case .grpcProxy:
            try readServer(settings)
            try readRegistration(settings, isAdvertised: given["advertise-client-url"] != nil)
        }
    }

    private mutating func refuseUnserved(_ given: Settings) throws(ConfigurationError) {
        for flag in kind.flags where !flag.isServed {
            guard let value = given[flag.name], !flag.isDefault(value.text) else { continue }
            guard let reason = flag.idleReason else {
                throw ConfigurationError(
                    "--\(flag.name) is not served yet by gulpd \(VersionText.own); "
                        + "leave it at its default '\(flag.defaultText)'")
            }
            warnings.append("--\(flag.name) changes nothing: \(reason)")
        }
    }

    private mutating func readEndpoints(_ list: String) throws(ConfigurationError) {
        for text in list.split(separator: ",", omittingEmptySubsequences: false) {
            guard let url = try? MemberURL(text.contains("://") ? String(text) : "http://\(text)"),
                !url.scheme.isLocalSocket, url.port > 0
            else { throw ConfigurationError("--endpoints: \"\(text)\" is no endpoint; write HOST:PORT") }
            // The gateway passes TLS on without looking at it.
            guard kind == .gateway || !url.scheme.isSecure else {
                throw ConfigurationError("--endpoints: \(url): TLS is not served yet; use http")
            }
            let local = ["localhost", "127.0.0.1", "0.0.0.0", "::"]
            let isSameHost = url.host == listenURL.host || local.contains(url.host) && local.contains(listenURL.host)
            guard !isSameHost || url.port != listenURL.port else {
                throw ConfigurationError("--endpoints: \(text) is this proxy's own --listen-addr; name the members")
            }
            endpoints.append(url)
        }
    }

    private mutating func readServer(_ settings: Settings) throws(ConfigurationError) {
        server.listenClientURLs = [listenURL]
        if settings.isOn("debug") { server.logLevel = .debug }
        server.maxRequestBytes = try settings.limit("max-send-bytes") ?? server.maxRequestBytes
        maxAnswerBytes = try settings.limit("max-recv-bytes") ?? Int(Int32.max)
        if let streams = try settings.limit("max-concurrent-streams") { server.maxConcurrentStreams = UInt32(streams) }
        server.clientPings.minimumInterval = settings.duration("grpc-keepalive-min-time")
        server.clientPings.interval = settings.duration("grpc-keepalive-interval")
        server.clientPings.timeout = settings.duration("grpc-keepalive-timeout")
        namespace = SystemText.bytes(of: settings.text("namespace"))
        followsMembers = settings.duration("endpoints-auto-sync-interval") > 0
        ordersReads = settings.isOn("experimental-serializable-ordering")
    }

    private mutating func readRegistration(_ settings: Settings, isAdvertised: Bool) throws(ConfigurationError) {
        var own = HostAndPort(host: listenURL.host, port: listenURL.port)
        if own.isUnspecified { own.host = "127.0.0.1" }
        advertisedAddress = isAdvertised ? settings.nonEmpty("advertise-client-url") : own.description
        resolverPrefix = settings.nonEmpty("resolver-prefix")
        resolverTTLSeconds = try settings.limit("resolver-ttl") ?? 0
        guard (resolverPrefix != nil) == (resolverTTLSeconds > 0) else {
            throw ConfigurationError("--resolver-prefix and --resolver-ttl need each other; give both or neither")
        }
        guard resolverPrefix == nil || advertisedAddress != nil else {
            throw ConfigurationError("--advertise-client-url is empty; give the address that is to be registered")
        }
    }
}

extension Settings {
    fileprivate func nonEmpty(_ name: String) -> String? { self[name].flatMap { $0.text.isEmpty ? nil : $0.text } }

    /// Returns a number that fits 31 bits, or nil for 0, which stands for the default.
    fileprivate func limit(_ name: String) throws(ConfigurationError) -> Int? {
        let number = try integer(name)
        return number == 0 ? nil : min(number, Int(Int32.max))
    }

    fileprivate func listenURL(_ name: String) throws(ConfigurationError) -> MemberURL {
        let text = String(text(name).trimmingPrefix("http://"))
        guard let address = HostAndPort(flag: text.hasPrefix(":") ? "0.0.0.0" + text : text) else {
            throw ConfigurationError("--\(name): \"\(text)\" is no address; write HOST:PORT")
        }
        return .http(host: address.host, port: address.port)
    }
}
