import MemberIdentity
import StandardLog
import TextParsing

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

extension MemberConfiguration {
    /// The action that the command line asks for.
    public enum Resolution: Sendable, Equatable {
        /// Run a member. The warnings are lines for the log.
        case run(MemberConfiguration, warnings: [String])
        /// Print this text and exit with 0.
        case show(String)
    }

    /// Works out the settings of a member from what it was started with, by etcd's precedence.
    ///
    /// - Parameters:
    ///   - arguments: those of the program, without its own name.
    ///   - environment: all of it; `GULPD_…` wins over `ETCD_…`.
    ///   - readFile: returns the bytes of the file at a path. Called once, if a configuration file is named.
    /// - Throws: `ConfigurationError` with one line and the exit code.
    public static func resolve(
        arguments: [String], environment: [String: String],
        readFile: (String) throws -> [UInt8] = { try readWholeFile($0) }
    ) throws(ConfigurationError) -> Resolution {
        var settings = Settings()
        let stray = try settings.readArguments(arguments)
        if settings["help"] != nil { return .show(Usage.text) }
        if let version = settings["version"], (try? GoSyntax.bool(version.text)) == true {
            return .show(VersionText.report)
        }
        if let stray { throw ConfigurationError("'\(stray)' is not a valid flag") }

        var warnings: [String] = []
        if let path = [
            settings["config-file"]?.text, environment["GULPD_CONFIG_FILE"], environment["ETCD_CONFIG_FILE"],
        ].compactMap(\.self).first(where: { !$0.isEmpty }) {
            let bytes: [UInt8]
            do { bytes = try readFile(path) } catch { throw ConfigurationError("open \(path): \(error)") }
            settings = try Settings.readFile(bytes, path: path)
        } else {
            warnings = try settings.readEnvironment(environment).map { "unrecognized environment variable \($0)" }
            // A file may leave the advertised URLs out, flags may not: so it is with etcd.
            if settings["listen-client-urls"] != nil, settings["advertise-client-urls"] == nil {
                throw ConfigurationError(
                    "--advertise-client-urls is required when --listen-client-urls is set explicitly")
            }
        }
        settings.adoptExperimentalNames()
        try settings.adoptFeatureGates()
        try checkUnserved(&settings)
        let configuration = try MemberConfiguration(&settings)
        try configuration.check()
        return .run(configuration, warnings: warnings + settings.warnings + configuration.plainURLWarnings)
    }

    /// Refuses the flags that would be unsafe to ignore, and warns of the others.
    private static func checkUnserved(_ settings: inout Settings) throws(ConfigurationError) {
        for flag in Flag.refused + Flag.idle {
            guard let value = settings[flag.name], !flag.isDefault(value.text) else { continue }
            if let reason = flag.refusalReason {
                throw ConfigurationError("\(settings.spelling(flag.name)) must be '\(flag.defaultText)': \(reason)")
            }
            settings.ignore(flag.name, because: flag.idleReason ?? "")
        }
    }

    private var plainURLWarnings: [String] {
        // A metrics URL without TLS is usual, because probes have no certificate.
        clientTLS.warnings(about: listenClientURLs + listenClientHTTPURLs, as: .client)
            + peerTLS.warnings(about: listenPeerURLs, as: .peer)
    }

    private init(_ settings: inout Settings) throws(ConfigurationError) {
        let name = settings["name"]?.text ?? "default"
        let directory = settings["data-dir"].map(\.text).flatMap { $0.isEmpty ? nil : $0 }
        let logDirectory = settings["wal-dir"].map(\.text).flatMap { $0.isEmpty ? nil : $0 }
        let advertised = try settings.urls("initial-advertise-peer-urls")

        var founders = InitialCluster.single(name: name, peerURLs: advertised)
        var mistake: ConfigurationError?
        do throws(InitialClusterError) {
            if let listed = settings["initial-cluster"] {
                founders = try .parse(listed.text)
            } else {
                founders = try InitialCluster([.init(name: name, peerURLs: advertised)])
            }
        } catch {
            mistake = ConfigurationError("error setting up initial cluster: \(error)")
        }

        self.init(
            name: name, dataDirectory: directory, logDirectory: logDirectory,
            listenClientURLs: try settings.listenURLs("listen-client-urls"),
            advertiseClientURLs: try settings.urls("advertise-client-urls"),
            listenPeerURLs: try settings.listenURLs("listen-peer-urls"), initialAdvertisePeerURLs: advertised,
            initialCluster: founders,
            initialClusterState: try settings.choice("initial-cluster-state"),
            initialClusterToken: settings["initial-cluster-token"]?.text ?? Discovery.defaultToken,
            heartbeatIntervalMilliseconds: try settings.integer("heartbeat-interval"),
            electionTimeoutMilliseconds: try settings.integer("election-timeout"),
            snapshotCount: try settings.integer("snapshot-count"),
            maxRequestBytes: try settings.integer("max-request-bytes"),
            maxTransactionOperations: try settings.integer("max-txn-ops"),
            logLevel: try settings.choice("log-level"), agent: try AgentSettings(settings))
        initialClusterMistake = mistake
        discovery = try DiscoverySettings(settings)
        isNamed = settings["name"] != nil
        // 0 stands for the default, as it does for etcd: a snapshot after every entry is of no use.
        if snapshotCount == 0 { snapshotCount = MemberConfiguration().snapshotCount }
        catchUpEntries = try settings.integer("snapshot-catchup-entries")
        if catchUpEntries == 0 { catchUpEntries = MemberConfiguration().catchUpEntries }
        catchUp = try CatchUpSettings(settings)
        // As in etcd, 0 or less means the default, and an interval below 100 ms is raised to 100 ms.
        if case let interval = settings.duration("watch-progress-notify-interval"), interval > 0 {
            watchProgressIntervalMilliseconds = max(100, Int(interval / 1_000_000))
        }

        membership = try MembershipSettings(settings)
        backups = try BackupSettings(settings, runsMember: runsMember)
        autopilot = try AutopilotSettings(settings)
        let quota = settings.signed("quota-backend-bytes")
        if quota != 0 { spaceQuotaBytes = quota > 0 ? quota : nil }
        autoCompaction = try AutoCompaction(
            mode: settings.text("auto-compaction-mode"), retention: settings.text("auto-compaction-retention"))
        boundsPlatformHistory = settings["auto-compaction-retention"]?.text.isEmpty ?? true
        corruptionChecks = try CorruptionCheckSettings(settings)
        storeAccess = try StoreAccessSettings(settings)
        logins = try LoginSettings(&settings)
        log = try LogSettings(&settings)
        slowApplyNanoseconds = settings.duration("warning-apply-duration")
        let limits = [slowApplyNanoseconds, settings.duration("warning-unary-request-duration")]
        slowCallNanoseconds = limits.filter { $0 > 0 }.min() ?? 0
        timesAllCalls = settings.text("metrics") == "extensive"
        if !timesAllCalls, settings.text("metrics") != "basic" {
            settings.ignore("metrics", because: "its values are basic and extensive")
        }
        try readListeners(&settings)
        try readTLS(&settings)
    }

    private mutating func readTLS(_ settings: inout Settings) throws(ConfigurationError) {
        clientTLS = try TransportSecurity(.client, &settings)
        peerTLS = try TransportSecurity(.peer, &settings)
        let years = try settings.integer("self-signed-cert-validity")
        // A certificate's dates end with the year 9999.
        guard years == 0 else {
            selfSignedCertificateYears = min(years, 7000)
            return
        }
        // As in etcd, 0 in a file stands for the default.
        if case .file? = settings["self-signed-cert-validity"]?.source { return }
        guard !clientTLS.isAutomatic, !peerTLS.isAutomatic else {
            throw ConfigurationError(
                "\(settings.spelling("self-signed-cert-validity")) is invalid, it should be greater than 0")
        }
    }

    private mutating func readListeners(_ settings: inout Settings) throws(ConfigurationError) {
        listenClientHTTPURLs = try settings.listenURLs("listen-client-http-urls")
        listenMetricsURLs = try settings.listenURLs("listen-metrics-urls")
        servesJSON = settings.isOn("enable-grpc-gateway")
        v2Prefix = try settings.v2Prefix()
        reusesPorts = settings.isOn("socket-reuse-port")
        sharesFairly = settings.isOn("fair-share")
        browsers = try BrowserPolicy(settings)
        maxConcurrentStreams = min(
            maxConcurrentStreams, UInt32(clamping: try settings.integer("max-concurrent-streams")))
        clientPings.minimumInterval = settings.duration("grpc-keepalive-min-time")
        clientPings.interval = settings.duration("grpc-keepalive-interval")
        clientPings.timeout = settings.duration("grpc-keepalive-timeout")
    }

    /// Reads a whole file. The error is the system's words for what went wrong.
    public static func readWholeFile(_ path: String) throws -> [UInt8] {
        struct SystemError: Error, CustomStringConvertible { let description: String }
        func lastError() -> SystemError { SystemError(description: String(cString: strerror(errno)).lowercased()) }
        guard let file = SystemText.withPath(path, { fopen($0, "rb") }) else { throw lastError() }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 16 * 1024)
        while case let count = fread(&chunk, 1, chunk.count, file), count > 0 { bytes += chunk[..<count] }
        if ferror(file) != 0 { throw lastError() }
        return bytes
    }
}
