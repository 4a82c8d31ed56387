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
    /// Its scheme is `https` if the port has TLS.
    public private(set) var listenURL: MemberURL
    /// Empty if only DNS names the members.
    public private(set) var endpoints: [MemberURL] = []
    /// The domain whose SRV records name the members; nil for none.
    public let srvDomain: String?
    /// The suffix of the SRV service's name; nil for none.
    public let srvName: String?
    /// Whether endpoints without a scheme have TLS: grpc-proxy dials them so, and the gateway checks their certificates.
    public private(set) var expectsTLS = false
    /// Whether SRV records of members without TLS are used.
    public private(set) var acceptsPlainRecords = true
    /// Lines for the log.
    public private(set) var warnings: [String] = []

    /// How long the gateway avoids an endpoint that has failed.
    public private(set) var retryDelay = Duration.zero
    /// The authorities by which the gateway checks its endpoints; nil for no check.
    public private(set) var endpointAuthoritiesFile: String?

    /// The limits on clients, TLS on both sides and the log level, in the form that a member has them.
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
        srvDomain = settings.optionalText("discovery-srv")
        srvName = settings.optionalText("discovery-srv-name")
        try refuseUnserved(given)
        try readSecurity(settings)
        if srvDomain == nil || given["endpoints"] != nil { try readEndpoints(settings.text("endpoints")) }
        try readMetricsAddress(settings)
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
                throw ConfigurationError("--\(flag.name) is refused: \(flag.refusalReason ?? "remove it")")
            }
            warnings.append("--\(flag.name) changes nothing: \(reason)")
        }
    }

    private mutating func readSecurity(_ settings: Settings) throws(ConfigurationError) {
        let isLenient = settings.isOn("insecure-discovery")
        defer { acceptsPlainRecords = isLenient || !expectsTLS }
        guard kind == .grpcProxy else {
            // As with etcd, that flag switches the check off for the members that DNS names.
            endpointAuthoritiesFile = isLenient && srvDomain != nil ? nil : settings.optionalText("trusted-ca-file")
            expectsTLS = endpointAuthoritiesFile != nil
            return
        }
        server.storeAccess = Self.storeAccess(settings)
        let skipsVerification = settings.isOn("insecure-skip-tls-verify")
        expectsTLS = skipsVerification || ["cacert", "cert", "key"].contains { settings.optionalText($0) != nil }
        if skipsVerification { warnings.append("--insecure-skip-tls-verify lets anybody pose as a member") }
        server.clientTLS = try Self.listenerSecurity(settings)
        server.dataDirectory = settings.text("data-dir")
        server.selfSignedCertificateYears = try settings.integer("self-signed-cert-validity")
        guard server.selfSignedCertificateYears > 0 || !server.clientTLS.isAutomatic else {
            throw ConfigurationError("--self-signed-cert-validity must be at least 1")
        }
        if server.clientTLS.keyPair != nil || server.clientTLS.isAutomatic { listenURL = try listenURL.secured() }
    }

    private mutating func readMetricsAddress(_ settings: Settings) throws(ConfigurationError) {
        guard let text = settings.optionalText("metrics-addr") else { return }
        metricsURL = try settings.listenURL("metrics-addr", schemes: ["http", "https"])
        guard text.hasPrefix("https://") else { return }
        guard listenURL.scheme.isSecure else {
            throw ConfigurationError(
                "--metrics-addr: https needs grpc-proxy's --cert-file and --key-file, or --auto-tls")
        }
        metricsURL = try metricsURL?.secured()
    }

    private mutating func readEndpoints(_ list: String) throws(ConfigurationError) {
        for text in list.split(separator: ",", omittingEmptySubsequences: false) {
            let scheme = text.contains("://") ? "" : expectsTLS ? "https://" : "http://"
            guard let url = try? MemberURL(scheme + text), url.scheme.isLocalSocket ? kind == .grpcProxy : url.port > 0
            else { throw ConfigurationError("--endpoints: \"\(text)\" is no endpoint; write HOST:PORT") }
            if kind == .grpcProxy, expectsTLS, !url.scheme.isSecure {
                warnings.append("endpoint \(url) is dialled without TLS; write \(url.scheme)s:// to secure it")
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
        advertisedAddress = isAdvertised ? settings.optionalText("advertise-client-url") : own.description
        resolverPrefix = settings.optionalText("resolver-prefix")
        resolverTTLSeconds = try settings.limit("resolver-ttl") ?? 0
        guard (resolverPrefix != nil) == (resolverTTLSeconds > 0) else {
            throw ConfigurationError("--resolver-prefix and --resolver-ttl need each other; give both or neither")
        }
        guard resolverPrefix == nil || advertisedAddress != nil else {
            throw ConfigurationError("--advertise-client-url is empty; give the address that is to be registered")
        }
    }
}

extension MemberURL {
    /// Returns the same address with the scheme `https`.
    package func secured() throws(ConfigurationError) -> MemberURL {
        do { return try MemberURL("https://\(HostAndPort(host: host, port: port))") } catch {
            throw ConfigurationError(error.description)
        }
    }
}

extension Settings {
    /// Returns a number that fits 31 bits, or nil for 0, which stands for the default.
    fileprivate func limit(_ name: String) throws(ConfigurationError) -> Int? {
        let number = try integer(name)
        return number == 0 ? nil : min(number, Int(Int32.max))
    }

    /// - Parameter schemes: the schemes that may stand before the address.
    fileprivate func listenURL(_ name: String, schemes: [String] = ["http"]) throws(ConfigurationError) -> MemberURL {
        let text = schemes.reduce(text(name)) { String($0.trimmingPrefix("\($1)://")) }
        guard let address = HostAndPort(flag: text.hasPrefix(":") ? "0.0.0.0" + text : text) else {
            throw ConfigurationError("--\(name): \"\(text)\" is no address; write HOST:PORT")
        }
        return .http(host: address.host, port: address.port)
    }
}
