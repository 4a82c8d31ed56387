import MemberIdentity
import StandardLog
import Trust

/// Everything a member can be told, with etcd's defaults. `resolve` fills it from flags, environment and file; a
/// program or a test may also build it directly, and call `check()` itself.
public struct MemberConfiguration: Hashable, Sendable {
    /// Whether the member founds a cluster or joins one.
    public enum ClusterState: String, Sendable { case new, existing }

    /// How much is logged. `panic` and `fatal` are etcd's names for what is worse than an error.
    public enum LogLevel: String, Sendable, CaseIterable { case debug, info, warn, error, panic, fatal }

    /// Unique in the cluster.
    public var name: String
    /// Whether somebody chose the name. If not, all members and agents of the world are called `default`.
    public var isNamed: Bool
    public var dataDirectory: String
    /// Where the Raft log is kept; nil for a place under the data directory.
    public var logDirectory: String?
    /// The machine's place in a secure cluster; nil in an open one. No flag sets it: it comes from the data directory.
    package var trust: MachineTrust?

    public var listenClientURLs: [MemberURL]
    public var advertiseClientURLs: [MemberURL]
    public var listenPeerURLs: [MemberURL]
    public var initialAdvertisePeerURLs: [MemberURL]
    /// If there are any, they serve HTTP, and ``listenClientURLs`` serve only gRPC.
    public var listenClientHTTPURLs: [MemberURL] = []
    /// They serve only `/metrics` and the health pages.
    public var listenMetricsURLs: [MemberURL] = []
    /// Every URL on which ``clientTLS`` applies.
    public var allClientURLs: [MemberURL] { listenClientURLs + listenClientHTTPURLs + listenMetricsURLs }
    /// Whether listeners set SO_REUSEPORT.
    public var reusesPorts = false
    /// Whether a greedy connection gives way to the other clients.
    public var sharesFairly = true
    /// Whether the API is served as JSON too.
    public var servesJSON = true
    /// The prefix that holds the keys of the v2 API, without a slash at its end; nil if that API is not served.
    public var v2Prefix: String?
    /// The web pages that may call.
    public var browsers = BrowserPolicy()

    /// TLS towards clients.
    public var clientTLS = TransportSecurity()
    /// TLS between members.
    public var peerTLS = TransportSecurity(checksSourceAddress: true)
    /// How long a certificate is valid that the member makes itself, in years of 365 days.
    public var selfSignedCertificateYears = 1
    /// Tokens and password hashes.
    public var logins = LoginSettings()
    /// When the members compare their data.
    public var corruptionChecks = CorruptionCheckSettings()

    public var initialCluster: InitialCluster
    /// The error from reading `--initial-cluster`, if any. Only `checkFounding()` throws it, because a member that has data
    /// ignores that flag.
    var initialClusterMistake: ConfigurationError?
    public var initialClusterState: ClusterState
    public var initialClusterToken: String
    /// The other ways to find the founders.
    public var discovery = DiscoverySettings()

    public var membership = MembershipSettings()
    public var autopilot = AutopilotSettings()

    /// The time between a leader's heartbeats, which is also Raft's tick.
    public var heartbeatIntervalMilliseconds: Int
    public var electionTimeoutMilliseconds: Int
    /// Entries applied between two snapshots.
    public var snapshotCount: Int
    /// Entries that stay in the log before a snapshot, for slow followers.
    public var catchUpEntries = 5000
    public var catchUp = CatchUpSettings()
    public var maxRequestBytes: Int
    public var maxTransactionOperations: Int
    /// How often a watch that asked for it hears of the revision while it has no events.
    public var watchProgressIntervalMilliseconds = 600_000
    /// How large the state may grow before writes are refused, in bytes; nil for no limit. etcd's default.
    public var spaceQuotaBytes: Int64? = 2 << 30
    public var autoCompaction = AutoCompaction.off
    /// Whether ``AutoCompaction/ofPlatform`` applies once agents are registered, although `autoCompaction` is off. False if
    /// `--auto-compaction-retention` was given, so that an explicit 0 keeps the whole history.
    public var boundsPlatformHistory = true

    /// The schedule of backups; nil for none.
    public var backups: BackupSettings?

    /// Calls that a client may have open on one connection.
    public var maxConcurrentStreams: UInt32 = 65_536
    public var clientPings = ClientPings()

    public var logLevel: LogLevel
    /// The log's format and outputs.
    public var log = LogSettings()
    /// A batch of writes that takes longer to apply is logged; 0 for none.
    public var slowApplyNanoseconds: Int64 = 0
    /// A call on keys or leases that takes longer is logged; 0 for never.
    public var slowCallNanoseconds: Int64 = 0
    /// Whether `/metrics` has the durations of all calls (`--metrics extensive`).
    public var timesAllCalls = false

    /// The agent that runs beside the member, or in its place; nil for none.
    public var agent: AgentSettings?
    /// How this gulpd's own clients connect to the store.
    public var storeAccess = StoreAccessSettings()

    /// Whether a member of the store runs in this gulpd.
    public var runsMember: Bool { agent?.endpoints == nil }

    /// How connections that are silent are found dead, and how often a client may ask; in nanoseconds.
    public struct ClientPings: Hashable, Sendable {
        /// A client that asks more often is disconnected.
        public var minimumInterval: Int64 = 5_000_000_000
        /// Silence after which a client is asked; 0 for never.
        public var interval: Int64 = 7_200_000_000_000
        /// How long its answer may take.
        public var timeout: Int64 = 20_000_000_000
        public init() {}
    }

    /// - Parameters:
    ///   - dataDirectory: `NAME.etcd` when nil.
    ///   - initialCluster: this member alone, at its advertised peer URLs, when nil.
    public init(
        name: String = "default", dataDirectory: String? = nil, logDirectory: String? = nil,
        listenClientURLs: [MemberURL] = [.http(host: "localhost", port: 2379)],
        advertiseClientURLs: [MemberURL] = [.http(host: "localhost", port: 2379)],
        listenPeerURLs: [MemberURL] = [.http(host: "localhost", port: 2380)],
        initialAdvertisePeerURLs: [MemberURL] = [.http(host: "localhost", port: 2380)],
        initialCluster: InitialCluster? = nil, initialClusterState: ClusterState = .new,
        initialClusterToken: String = Discovery.defaultToken, heartbeatIntervalMilliseconds: Int = 100,
        electionTimeoutMilliseconds: Int = 1000, snapshotCount: Int = 100_000, maxRequestBytes: Int = 1_572_864,
        maxTransactionOperations: Int = 128, logLevel: LogLevel = .info,
        agent: AgentSettings? = nil
    ) {
        self.name = name
        isNamed = name != "default"
        self.dataDirectory = dataDirectory ?? "\(name).etcd"
        self.logDirectory = logDirectory
        self.listenClientURLs = listenClientURLs
        self.advertiseClientURLs = advertiseClientURLs
        self.listenPeerURLs = listenPeerURLs
        self.initialAdvertisePeerURLs = initialAdvertisePeerURLs
        self.initialCluster = initialCluster ?? .single(name: name, peerURLs: initialAdvertisePeerURLs)
        self.initialClusterState = initialClusterState
        self.initialClusterToken = initialClusterToken
        self.heartbeatIntervalMilliseconds = heartbeatIntervalMilliseconds
        self.electionTimeoutMilliseconds = electionTimeoutMilliseconds
        self.snapshotCount = snapshotCount
        self.maxRequestBytes = maxRequestBytes
        self.maxTransactionOperations = maxTransactionOperations
        self.logLevel = logLevel
        self.agent = agent
    }

    /// Refuses settings that contradict each other or could not work, in etcd's order and words where it has some.
    public func check() throws(ConfigurationError) {
        try check(listenPeerURLs, of: "listen-peer-urls") { url throws(MemberURLError) in try url.checkBindable() }
        try check(listenClientURLs, of: "listen-client-urls") { url throws(MemberURLError) in try url.checkBindable() }
        try check(initialAdvertisePeerURLs, of: "initial-advertise-peer-urls") { url throws(MemberURLError) in
            try url.checkReachable()
        }
        try check(advertiseClientURLs, of: "advertise-client-urls") { url throws(MemberURLError) in
            try url.checkReachable()
        }
        try checkFurtherListeners()
        try checkCertificates()
        try checkTimes()
        try checkAgentAddress()
    }

    private func checkCertificates() throws(ConfigurationError) {
        let seeksAuthority = discovery.joinURL != nil || discovery.foundedSize != nil
        if seeksAuthority, trust == nil { return try refuseOwnCredentials() }
        do {
            try clientTLS.checkListening(on: allClientURLs, as: .client)
            try peerTLS.checkListening(on: listenPeerURLs, as: .peer)
        } catch {
            // A machine of a secure cluster has its certificate in the data directory.
            guard TrustDirectory(dataDirectory: dataDirectory).isAdmitted else { throw error }
        }
    }

    private func checkFurtherListeners() throws(ConfigurationError) {
        var earlier = [("listen-client-urls", listenClientURLs), ("listen-peer-urls", listenPeerURLs)]
        let further = [("listen-client-http-urls", listenClientHTTPURLs), ("listen-metrics-urls", listenMetricsURLs)]
        for (flag, urls) in further where !urls.isEmpty {
            try check(urls, of: flag) { url throws(MemberURLError) in try url.checkBindable() }
            for url in urls where url.port != 0 || url.scheme.isLocalSocket {
                for (other, taken) in earlier
                where taken.contains(where: { $0.host == url.host && $0.port == url.port }) {
                    throw ConfigurationError(
                        "cannot bind both --\(other) and --\(flag) on the same url \(url); give each its own port")
                }
            }
            earlier.append((flag, urls))
        }
    }

    private func checkTimes() throws(ConfigurationError) {
        let (heartbeat, election) = (heartbeatIntervalMilliseconds, electionTimeoutMilliseconds)
        guard heartbeat > 0 else {
            throw ConfigurationError("--heartbeat-interval must be >0 (set to \(heartbeat)ms)")
        }
        guard election > 0 else {
            throw ConfigurationError("--election-timeout must be >0 (set to \(election)ms)")
        }
        guard election / 5 >= heartbeat else {
            throw ConfigurationError(
                "--election-timeout[\(election)ms] should be at least as 5 times as "
                    + "--heartbeat-interval[\(heartbeat)ms]")
        }
        guard election <= 50_000 else {
            throw ConfigurationError(
                "--election-timeout[\(election)ms] is too long, and should be set less than 50000ms")
        }
    }

    private func check(
        _ urls: [MemberURL], of flag: String, _ rule: (MemberURL) throws(MemberURLError) -> Void
    ) throws(ConfigurationError) {
        guard !urls.isEmpty else { throw ConfigurationError("--\(flag) names no URL") }
        for url in urls {
            do throws(MemberURLError) {
                try rule(url)
            } catch {
                throw ConfigurationError("--\(flag): \(error)")
            }
        }
    }

    /// Refuses settings by which no member can begin: a list that is none or lacks this member, or one that has it at other
    /// URLs than it advertises, where the others would look for it in vain. To be called before a member without data
    /// starts. A member with data ignores these settings, as in etcd.
    ///
    /// A name and an address are taken for the same host here, since only a resolver could tell.
    public func checkFounding() throws(ConfigurationError) {
        if let initialClusterMistake { throw initialClusterMistake }
        guard initialCluster[name] != nil else {
            throw ConfigurationError(
                "couldn't find local name \"\(name)\" in the initial cluster configuration \(initialCluster.text); "
                    + "add it to --initial-cluster, or start with the --name it lists")
        }
        let listed = initialCluster[name]?.peerURLs ?? []
        func agree(_ a: MemberURL, _ b: MemberURL) -> Bool {
            a == b || (a.scheme == b.scheme && a.port == b.port && !(a.hasAddress && b.hasAddress))
        }
        let advertised = initialAdvertisePeerURLs
        if let url = advertised.first(where: { url in !listed.contains { agree($0, url) } }) {
            throw ConfigurationError(
                "--initial-advertise-peer-urls has \(url) but missing from --initial-cluster=\(initialCluster.text)")
        }
        if let url = listed.first(where: { url in !advertised.contains { agree($0, url) } }) {
            throw ConfigurationError(
                "--initial-cluster has \(name)=\(url) but missing from --initial-advertise-peer-urls="
                    + advertised.map(\.text).joined(separator: ","))
        }
        // Two hosts under one name would get the same id, and both would vote with it.
        guard listed.count <= advertised.count else {
            throw ConfigurationError(
                "--initial-cluster lists the name \(name) \(listed.count) times, more often than "
                    + "--initial-advertise-peer-urls has URLs; give each member a name of its own")
        }
    }
}
