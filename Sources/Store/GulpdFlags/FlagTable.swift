import StandardLog

extension Flag {
    /// Every name that gulpd accepts: the flags of etcd 3.5 and 3.6, and its own.
    /// Names, kinds and defaults are facts of etcd's interface (its `--help` and configuration documentation).
    static let all: [Flag] = current + current.compactMap(\.experimentalForm) + obsolete

    /// The flags under their present names.
    static let current: [Flag] = served + idle + refused + [AgentSettings.withoutProbes]

    static let served: [Flag] = sections.flatMap(\.flags)

    /// The served flags in the order of `--help`.
    static let sections: [(title: String, flags: [Flag])] = [
        ("Member", member + CatchUpSettings.flags + [FeatureGates.flag]),
        ("Listeners", listeners + BrowserPolicy.flags),
        ("TLS", TransportSecurity.flags),
        ("Logins", LoginSettings.flags),
        ("Log", LogSettings.flags + timing),
        ("Backups", BackupSettings.flags),
        ("Discovery", DiscoverySettings.flags),
        ("Membership and self-repair", MembershipSettings.flags + AutopilotSettings.flags),
        ("Corruption checks", CorruptionCheckSettings.flags),
        ("Agent", AgentSettings.flags + StoreAccessSettings.flags),
    ]

    static let member: [Flag] = [
        Flag("name", .text, "default", "The member's name, unique in the cluster; --initial-cluster lists it."),
        Flag("data-dir", .path, "", "Where the member keeps its data. Default: NAME.etcd in the working directory."),
        Flag("wal-dir", .path, "", "Where the Raft log is kept, if not under the data directory."),
        Flag("listen-client-urls", .urls, "http://localhost:2379", "Where clients are served."),
        Flag(
            "advertise-client-urls", .urls, "http://localhost:2379",
            "Where clients can reach this member. Required with --listen-client-urls."),
        Flag("listen-peer-urls", .urls, "http://localhost:2380", "Where the other members are served."),
        Flag(
            "initial-advertise-peer-urls", .urls, "http://localhost:2380",
            "Where the other members can reach this one."),
        Flag(
            "initial-cluster", .text, "default=http://localhost:2380",
            "The founding members, NAME=PEER-URL separated by commas. Default: this member alone."),
        Flag(
            "initial-cluster-state", .choice(["new", "existing"]), "new",
            "'new' to found a cluster, 'existing' to join one."),
        Flag("initial-cluster-token", .text, "etcd-cluster", "Distinguishes clusters with the same members."),
        Flag("heartbeat-interval", .unsigned, "100", "Milliseconds between a leader's heartbeats."),
        Flag(
            "election-timeout", .unsigned, "1000",
            "Milliseconds without a leader after which a member campaigns; at least 5 heartbeats, at most 50000."),
        Flag("snapshot-count", .unsigned, "100000", "Log entries applied between two snapshots."),
        Flag("snapshot-catchup-entries", .unsigned, "5000", "Log entries kept before a snapshot, for slow followers.")
            .onceExperimental,
        Flag("max-request-bytes", .unsigned, "1572864", "The largest request of a client, in bytes."),
        Flag("max-txn-ops", .unsigned, "128", "The most operations in one transaction."),
        Flag(
            "watch-progress-notify-interval", .duration, "10m",
            "How often a watch that asks for it hears of the revision while it has no events; at least 100ms."
        ).onceExperimental,
        Flag(
            "quota-backend-bytes", .integer, "0",
            "How large the data may grow before writes are refused: 0 for 2 GiB, negative for no limit."),
        Flag(
            "auto-compaction-mode", .text, "periodic",
            "What --auto-compaction-retention counts: 'periodic' for time, 'revision' for revisions."),
        Flag(
            "auto-compaction-retention", .text, "0",
            "How much history the cluster keeps by itself: hours, a duration like 30m, or revisions. 0 keeps all. Where it is not set, all is "
                + "kept until an agent registers, and then an hour of it."),
        Flag(
            "config-file", .path, "",
            "A YAML file of these settings. With it, other flags and the environment are ignored."),
        Flag("version", .boolean, "false", "Print the version and exit."),
    ]

    private static let timing: [Flag] = [
        Flag(
            "warning-apply-duration", .duration, "0s",
            "Warn when a batch of writes, or a call on keys or leases, takes longer; 0 for never."
        ).onceExperimental,
        Flag("warning-unary-request-duration", .duration, "0s", "The same for calls alone.").onceExperimental,
        Flag("metrics", .text, "basic", "With extensive, /metrics has the durations of all calls."),
    ]

    private static let listeners: [Flag] = [
        Flag(
            "listen-client-http-urls", .optionalURLs, "",
            "Where HTTP is served: JSON, health and metrics. --listen-client-urls then serves only gRPC."),
        Flag("listen-metrics-urls", .optionalURLs, "", "Further URLs that serve only /metrics and the health pages."),
        Flag("enable-grpc-gateway", .boolean, "true", "Serve the API as JSON under /v3/."),
        Flag("enable-v2", .boolean, "false", "Serve etcd's v2 API under /v2/. Give it to all voters, or to none."),
        Flag("enable-v2v3", .text, "", "The prefix under which --enable-v2 stores its keys; empty means /_v2.")
            .onceExperimental,
        Flag(
            "socket-reuse-port", .boolean, "false", "Listen with SO_REUSEPORT, so that others may bind the ports too."),
        Flag(
            "max-concurrent-streams", .unsigned, "4294967295",
            "The most calls that a client may have open on one connection; more than 65536 count as that."),
        Flag(
            "fair-share", .boolean, "true",
            "Slow a connection with many calls in flight down while other clients are active."),
        Flag(
            "grpc-keepalive-min-time", .duration, "5s",
            "How long a client must wait between two pings; one that does not is disconnected."),
        Flag("grpc-keepalive-interval", .duration, "2h", "After how long a silent client is pinged. 0 for never."),
        Flag("grpc-keepalive-timeout", .duration, "20s", "How long it may take to answer that before it is given up."),
    ]

    /// Flags that are safe to ignore: gulpd does it anyway, or has nothing for them to work on.
    /// docs/store/store.md lists them.
    static let idle: [Flag] = [
        Flag("pre-vote", .boolean, "true", idle: "a member always asks before it starts an election"),
        Flag("initial-election-tick-advance", .boolean, "true", idle: "a member times its first election itself"),
        Flag("raft-read-timeout", .duration, "5s", idle: ownTransport),
        Flag("raft-write-timeout", .duration, "5s", idle: ownTransport),
        Flag("set-member-localaddr", .boolean, "false", idle: "the routing table chooses the source address")
            .onceExperimental,
        Flag("socket-reuse-address", .boolean, "false", idle: "listeners always set SO_REUSEADDR"),
        Flag("unsafe-no-fsync", .boolean, "false", idle: "every write is synced before it is acknowledged"),
        Flag("max-snapshots", .unsigned, "5", idle: ownFiles),
        Flag("max-wals", .unsigned, "5", idle: ownFiles),
        Flag("backend-bbolt-freelist-type", .choice(["map", "array"]), "map", idle: otherStorage).onceExperimental,
        Flag("backend-batch-interval", .duration, "0s", idle: otherStorage),
        Flag("backend-batch-limit", .integer, "0", idle: otherStorage),
        Flag("bootstrap-defrag-threshold-megabytes", .unsigned, "0", idle: otherStorage).onceExperimental,
        Flag("memory-mlock", .boolean, "false", idle: otherStorage).onceExperimental,
        Flag("txn-mode-write-with-shared-buffer", .boolean, "true", idle: otherStorage).onceExperimental,
        Flag("compaction-batch-limit", .integer, "1000", idle: ownCompaction).onceExperimental,
        Flag("compaction-sleep-interval", .duration, "10ms", idle: ownCompaction).onceExperimental,
        Flag("stop-grpc-service-on-defrag", .boolean, "false", idle: "a member keeps serving while it defragments")
            .onceExperimental,
        Flag("enable-lease-checkpoint", .boolean, "false", idle: ownCheckpoints).onceExperimental,
        Flag("enable-lease-checkpoint-persist", .boolean, "false", idle: ownCheckpoints).onceExperimental,
        Flag("downgrade-check-time", .duration, "5s", idle: "a cluster cannot be downgraded").onceExperimental,
        Flag("wait-cluster-ready-timeout", .duration, "5s", idle: "a member listens before its cluster is ready")
            .onceExperimental,
        Flag("logger", .text, "zap", idle: "there is one logger, which writes zap's formats"),
        Flag("enable-pprof", .boolean, "false", idle: "it is for profiles of Go programs"),
        Flag("enable-distributed-tracing", .boolean, "false", idle: noTraces).onceExperimental,
        Flag("distributed-tracing-address", .text, "localhost:4317", idle: noTraces).onceExperimental,
        Flag("distributed-tracing-service-name", .text, "etcd", idle: noTraces).onceExperimental,
        Flag("distributed-tracing-instance-id", .text, "", idle: noTraces).onceExperimental,
        Flag("distributed-tracing-sampling-rate", .integer, "0", idle: noTraces).onceExperimental,
        Flag(
            "v2-deprecation", .choice(["not-yet", "write-only", "write-only-drop-data", "gone"]), "not-yet",
            equivalents: ["write-only", "write-only-drop-data", "gone"], idle: "there is no separate v2 store"),
        Flag("proxy-failure-wait", .unsigned, "5000", idle: noV2),
        Flag("proxy-refresh-interval", .unsigned, "30000", idle: noV2),
        Flag("proxy-dial-timeout", .unsigned, "1000", idle: noV2),
        Flag("proxy-write-timeout", .unsigned, "5000", idle: noV2),
        Flag("proxy-read-timeout", .unsigned, "0", idle: noV2),
    ]

    private static let ownTransport = "peers speak gulpd's protocol, which has its own deadlines"
    private static let ownFiles = "old files are removed as soon as nothing needs them"
    private static let otherStorage = "it tunes bbolt, which gulpd does not use"
    private static let ownCompaction = "a compaction works in short steps between other calls"
    private static let ownCheckpoints = "the remaining time of long leases is always stored"
    private static let noTraces = "gulpd sends no traces"
    private static let noV2 = "etcd's v2 proxy is not served"

    /// Flags that would be unsafe to ignore. They are accepted at their default.
    static let refused: [Flag] = [
        Flag(
            name: "proxy", kind: .choice(["off", "readonly", "on"]), defaultText: "off", help: nil,
            refusalReason: "the v2 proxy is not served, and without it this gulpd would start as a voting member; "
                + "use --join or gulpd grpc-proxy start")
    ]

    /// etcd accepts and ignores these. Most are from its first versions.
    static let obsolete: [Flag] = [
        "cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force", "max-result-buffer",
        "max-retry-attempts", "peer-heartbeat-interval", "peer-election-timeout", "retry-interval", "snapshot", "v",
        "vv", "test.coverprofile", "test.outputdir",
    ].map { Flag($0, .ignored, "") }

    init(
        _ name: String, _ kind: Kind, _ defaultText: String, _ help: String? = nil, equivalents: [String] = [],
        idle: String? = nil
    ) {
        self.init(
            name: name, kind: kind, defaultText: defaultText, help: help, equivalents: equivalents, idleReason: idle)
    }
}
