import MemberIdentity
import Trust

/// How a gulpd without data finds the other founders, and whether it hands out tokens itself.
public struct DiscoverySettings: Hashable, Sendable {
    /// The place where the founders meet.
    public enum Source: Hashable, Sendable {
        /// etcd's v2 protocol. The URL is the cluster's token too, so it is kept as it was written.
        case url(String)
        /// etcd's v3 protocol, on any running store.
        case store(token: String, endpoints: [MemberURL])
        /// DNS SRV records. `suffix` tells the clusters of one domain apart, and may be empty.
        case dns(domain: String, suffix: String)
    }

    /// The choice of a gulpd that finds the cluster full.
    public enum Fallback: String, Sendable { case proxy, exit }

    /// nil if `--initial-cluster` lists the founders.
    public var source: Source?
    /// Members or proxies of a running cluster, which make the source unnecessary.
    public var join: [JoinAddress] = []
    /// The URL of a secure cluster, from `--discovery` or `--join`. ``source`` or ``join`` has its part before the secret.
    package var joinURL: JoinURL?
    /// The value of `--found`: the number of voters to which the secure cluster grows that this machine founds alone.
    package var foundedSize: Int?
    /// Whether `--initial-cluster` was given. A gulpd without data then goes by that list, and not by ``join``.
    public var hasListOfFounders = false
    public var fallback = Fallback.proxy
    /// Caps the size of a token.
    public var maxVoters = 5
    /// Whether `GET /new` on the client port makes tokens.
    public var servesNewTokens = false
    /// The URL of the HTTP proxy for ``Source/url(_:)``; empty for none.
    public var proxy = ""

    /// Paths of PEM files; empty for none.
    public var authoritiesFile = ""
    public var certificateFile = ""
    public var keyFile = ""
    public var verifiesServer = true
    /// The login at a store; empty for none.
    public var user = ""
    public var password = ""

    public var dialTimeoutNanoseconds: Int64 = 2_000_000_000
    public var requestTimeoutNanoseconds: Int64 = 5_000_000_000
    public var keepaliveTimeNanoseconds: Int64 = 2_000_000_000
    public var keepaliveTimeoutNanoseconds: Int64 = 6_000_000_000

    /// No discovery.
    public init() {}

    static let flags: [Flag] = [
        Flag(
            "discovery", .text, "", "The discovery URL at which the founders meet. A member with data goes by its data."
        ),
        Flag(
            "join", .text, "",
            "HOST[:PORT],… of any member or proxy, or a join URL. Without data, gulpd becomes a proxy of that cluster."),
        Flag(
            "found", .unsigned, "0",
            "Without data, found a secure cluster alone. It grows to this many voters as machines join."),
        Flag(
            "discovery-fallback", .choice(["proxy", "exit"]), "proxy",
            "'proxy' or 'exit', if the cluster is full already."),
        Flag("discovery-proxy", .text, "", "The HTTP proxy through which --discovery is reached."),
        Flag("max-voters", .unsigned, "5", "Caps the size of a discovery token. The first founder's value counts."),
        Flag("discovery-serve", .boolean, "false", "Hand out discovery URLs at /new?size=N on the client URLs."),
        Flag("discovery-srv", .text, "", "The DNS domain whose _etcd-server._tcp SRV records list the founders."),
        Flag("discovery-srv-name", .text, "", "Look up _etcd-server-NAME._tcp instead."),
        Flag("discovery-token", .text, "", "The token under which the founders meet at --discovery-endpoints."),
        Flag("discovery-endpoints", .text, "", "Client URLs of the etcd or gulpd that has --discovery-token."),
        Flag("discovery-dial-timeout", .duration, "2s", "How long connecting to the discovery service may take."),
        Flag("discovery-request-timeout", .duration, "5s", "How long a request to the discovery service may take."),
        Flag(
            "discovery-keepalive-time", .duration, "2s",
            "After how long a silent endpoint is pinged; less than 10s counts as that."),
        Flag("discovery-keepalive-timeout", .duration, "6s", "How long the endpoint may take to answer a ping."),
        Flag(
            "discovery-insecure-transport", .boolean, "true",
            "Set it to false for TLS to endpoints that are written without a scheme."),
        Flag(
            "discovery-insecure-skip-tls-verify", .boolean, "false", "Accept any certificate of the discovery service."),
        Flag(
            "discovery-cacert", .text, "",
            "The authorities that sign the discovery service's certificate. Default: the system's."),
        Flag("discovery-cert", .text, "", "The certificate that is shown to the discovery service."),
        Flag("discovery-key", .text, "", "The key of --discovery-cert."),
        Flag("discovery-user", .text, "", "NAME or NAME:PASSWORD of a user at --discovery-endpoints."),
        Flag("discovery-password", .text, "", "The password of --discovery-user."),
    ]

    /// Each first flag is of no use without the second.
    private static let needs = [
        ("discovery-token", "discovery-endpoints"), ("discovery-endpoints", "discovery-token"),
        ("discovery-cert", "discovery-key"), ("discovery-key", "discovery-cert"),
        ("discovery-user", "discovery-endpoints"), ("discovery-password", "discovery-user"),
        ("discovery-proxy", "discovery"), ("discovery-srv-name", "discovery-srv"),
    ]

    init(_ settings: Settings) throws(ConfigurationError) {
        try Self.checkCombination(settings)
        let discoveryURL = try readPlaces(settings)
        foundedSize = try Self.readFoundedSize(settings)
        hasListOfFounders = settings["initial-cluster"]?.text.isEmpty == false
        fallback = try settings.choice("discovery-fallback")
        maxVoters = try settings.integer("max-voters")
        guard maxVoters > 0 else { throw ConfigurationError("--max-voters must be at least 1; 3 and 5 are usual") }
        servesNewTokens = settings.isOn("discovery-serve")
        proxy = settings.text("discovery-proxy")
        authoritiesFile = settings.text("discovery-cacert")
        certificateFile = settings.text("discovery-cert")
        keyFile = settings.text("discovery-key")
        verifiesServer = !settings.isOn("discovery-insecure-skip-tls-verify")
        (user, password) = (settings.text("discovery-user"), settings.text("discovery-password"))
        if password.isEmpty, !user.isEmpty {
            guard let colon = user.firstIndex(of: ":") else {
                throw ConfigurationError("--discovery-user needs --discovery-password, or the form NAME:PASSWORD")
            }
            (user, password) = (String(user[..<colon]), String(user[colon...].dropFirst()))
        }
        func time(_ name: String) throws(ConfigurationError) -> Int64 {
            guard (1...3_600_000_000_000).contains(settings.duration(name)) else {
                throw ConfigurationError("--\(name) must be more than 0s and at most 1h")
            }
            return settings.duration(name)
        }
        dialTimeoutNanoseconds = try time("discovery-dial-timeout")
        requestTimeoutNanoseconds = try time("discovery-request-timeout")
        keepaliveTimeNanoseconds = try time("discovery-keepalive-time")
        keepaliveTimeoutNanoseconds = try time("discovery-keepalive-timeout")

        if let discoveryURL {
            source = .url(discoveryURL)
        } else if case let token = settings.text("discovery-token"), !token.isEmpty {
            source = .store(token: token, endpoints: try endpoints(settings))
        } else if case let domain = settings.text("discovery-srv"), !domain.isEmpty {
            source = .dns(domain: domain, suffix: settings.text("discovery-srv-name"))
        }
    }

    private static func readFoundedSize(_ settings: Settings) throws(ConfigurationError) -> Int? {
        let size = try settings.integer("found")
        guard size != 0 else { return nil }
        guard size <= 9 else { throw ConfigurationError("--found: give the number of voters, from 1 to 9") }
        let others = [
            "initial-cluster", "discovery", "join", "discovery-endpoints", "discovery-srv", "agent-endpoints",
        ]
        if let other = others.first(where: { settings[$0]?.text.isEmpty == false }) {
            throw ConfigurationError("--found makes a cluster of its own, and --\(other) names another; choose one")
        }
        return size
    }

    /// Reads `--join` and `--discovery`, and returns the discovery URL without a secret.
    private mutating func readPlaces(_ settings: Settings) throws(ConfigurationError) -> String? {
        var discoveryURL: String?
        for flag in ["discovery", "join"] {
            let text = settings.text(flag)
            guard !text.isEmpty else { continue }
            var base: JoinURL.Base =
                flag == "join" ? .members(text.split(separator: ",").map(String.init)) : .discovery(text)
            if JoinURL.isMeant(by: text) { base = try readJoinURL(text, of: flag, settings).base }
            switch base {
            case .members(let addresses): for address in addresses { join.append(try JoinAddress(address)) }
            case .discovery(let url):
                guard discoveryURL == nil else { throw Self.twoURLs }
                discoveryURL = url
            }
        }
        return discoveryURL
    }

    private static let twoURLs = ConfigurationError("--discovery and --join both have a URL; remove one of the two")

    private mutating func readJoinURL(
        _ text: String, of flag: String, _ settings: Settings
    ) throws(ConfigurationError) -> JoinURL {
        guard joinURL == nil else { throw Self.twoURLs }
        let others = ["initial-cluster", "discovery-endpoints", "discovery-srv", "agent-endpoints"]
        if let other = others.first(where: { !settings.text($0).isEmpty && settings[$0] != nil }) {
            throw ConfigurationError("a secure cluster's URL is all that a machine needs to join; remove --\(other)")
        }
        let url: JoinURL
        do { url = try JoinURL(text) } catch { throw ConfigurationError("\(settings.spelling(flag)): \(error)") }
        joinURL = url
        return url
    }

    private static func checkCombination(_ settings: Settings) throws(ConfigurationError) {
        func isGiven(_ name: String) -> Bool { settings[name]?.text.isEmpty == false }
        let ways = ["initial-cluster", "discovery", "discovery-endpoints", "discovery-srv", "agent-endpoints"].filter(
            isGiven)
        guard ways.count <= 1 else {
            throw ConfigurationError(
                "multiple discovery or bootstrap flags are set; choose one of --\(ways.joined(separator: ", --"))")
        }
        for (flag, needed) in needs where isGiven(flag) && !isGiven(needed) {
            throw ConfigurationError("--\(flag) needs --\(needed); add that, or remove this")
        }
        if isGiven("join"), isGiven("agent-endpoints") {
            throw ConfigurationError(
                "--join makes this gulpd a proxy, and with --agent-endpoints it is none; choose one")
        }
        if settings.isOn("discovery-serve"), isGiven("agent-endpoints") {
            throw ConfigurationError(
                "--discovery-serve is for a member, and with --agent-endpoints this gulpd runs none")
        }
    }

    /// As in etcd, an endpoint without a scheme gets TLS if any flag of TLS is set.
    private func endpoints(_ settings: Settings) throws(ConfigurationError) -> [MemberURL] {
        let isPlain =
            settings.isOn("discovery-insecure-transport") && verifiesServer && authoritiesFile.isEmpty
            && keyFile.isEmpty
        var urls: [MemberURL] = []
        for text in settings.text("discovery-endpoints").split(separator: ",", omittingEmptySubsequences: false) {
            guard
                let url = try? MemberURL(
                    text.contains("://") ? String(text) : "\(isPlain ? "http" : "https")://\(text)"),
                !url.scheme.isLocalSocket, !url.host.isEmpty
            else {
                throw ConfigurationError(
                    "--discovery-endpoints: write \"\(text)\" as HOST:PORT, with or without http:// or https://")
            }
            urls.append(url)
        }
        return urls
    }
}

extension MemberConfiguration {
    /// Returns the configuration with the founders that discovery has found, as if the flags had listed them.
    public func founding(_ cluster: InitialCluster, token: String) -> MemberConfiguration {
        var configuration = self
        configuration.initialCluster = cluster
        configuration.initialClusterToken = token
        configuration.initialClusterMistake = nil
        return configuration
    }
}
