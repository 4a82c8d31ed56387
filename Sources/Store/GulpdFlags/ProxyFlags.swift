/// The flags of `etcd gateway start` and `etcd grpc-proxy start`.
extension ProxyCommand.Kind {
    var flags: [Flag] { Self.commonFlags + (self == .gateway ? Self.gatewayFlags : Self.grpcProxyFlags) }

    /// The text of `--help`.
    public var usage: String {
        let purpose =
            self == .gateway
            ? "Pass each TCP connection on to a member." : "Serve the v3 API for a cluster, without a vote or data."
        var lines = ["Usage:", "", "  gulpd \(rawValue) start [flags]", "    \(purpose)", "", "Flags:"]
        for flag in flags {
            guard let help = flag.help else { continue }
            lines += ["  --\(flag.name)" + (flag.kind == .boolean ? "" : " '\(flag.defaultText)'"), "    \(help)"]
        }
        let idle = flags.compactMap { flag in flag.idleReason.map { "  --\(flag.name): \($0)" } }
        if !idle.isEmpty { lines += ["", "Flags of etcd that are accepted and change nothing here:"] + idle }
        let refused = flags.compactMap { flag in flag.refusalReason.map { "  --\(flag.name): \($0)" } }
        if !refused.isEmpty { lines += ["", "Flags of etcd that are refused:"] + refused }
        return lines.joined(separator: "\n") + "\n"
    }

    private static let commonFlags = [
        Flag("listen-addr", .text, "127.0.0.1:23790", "HOST:PORT where clients connect."),
        Flag(
            name: "endpoints", kind: .text, defaultText: "127.0.0.1:2379",
            help: "The members' client addresses, separated by commas.", accumulates: true),
        Flag("discovery-srv", .text, "", "A domain whose _etcd-client._tcp SRV records name the members."),
        Flag("discovery-srv-name", .text, "", "A suffix for that service: _etcd-client-NAME._tcp."),
        Flag("log-level", .text, "info", "What is logged: debug, info, warn, error, panic or fatal."),
        Flag("insecure-discovery", .boolean, "false", "Use SRV records of members without TLS, despite TLS flags."),
    ]

    private static let gatewayFlags = [
        Flag("retry-delay", .duration, "1m0s", "How long an endpoint that has failed is tried only after all others."),
        Flag("metrics-addr", .text, "", "A HOST:PORT for the gateway's own /metrics and /health."),
        Flag("trusted-ca-file", .path, "", "Use only endpoints whose certificate one of these authorities has signed."),
    ]

    private static let alwaysChecked = "the proxy always checks its member, every 5 s and whenever an answer is late"

    private static let grpcProxyFlags = [
        Flag("namespace", .path, "", "A prefix that is put before all keys, and that clients do not see."),
        Flag(
            "advertise-client-url", .text, "",
            "The address that the member list names. Default: --listen-addr. If empty, the members are listed."),
        Flag("resolver-prefix", .text, "", "Register under this prefix, and list all proxies there as the members."),
        Flag("resolver-ttl", .integer, "0", "Seconds for which the registration outlives a dead proxy."),
        Flag("metrics-addr", .text, "", "A second [https://]HOST:PORT for /metrics and the health pages."),
        Flag(
            "endpoints-auto-sync-interval", .duration, "5s",
            "0 keeps to --endpoints. With any other value the proxy follows the members, every 5 s."),
        Flag("max-send-bytes", .integer, "1572864", "The members' --max-request-bytes."),
        Flag("max-recv-bytes", .integer, "2147483647", "The largest answer that is taken from a member."),
        Flag("max-concurrent-streams", .unsigned, "65536", "Calls that a client may have open on one connection."),
        Flag("grpc-keepalive-min-time", .duration, "5s", "A client that pings more often is disconnected."),
        Flag("grpc-keepalive-interval", .duration, "2h0m0s", "Silence after which a client is pinged; 0 for never."),
        Flag("grpc-keepalive-timeout", .duration, "20s", "How long the answer to that ping may take."),
        Flag(
            "experimental-serializable-ordering", .boolean, "false",
            "Never change to a member that is behind, so that serializable reads do not go back in time."),
        Flag("debug", .boolean, "false", "Log each failed attempt to reach a member."),
        Flag("data-dir", .path, "default.proxy", "Where --auto-tls keeps its certificate. Nothing else is stored."),
        Flag("dial-keepalive-time", .duration, "0s", idle: alwaysChecked),
        Flag("dial-keepalive-timeout", .duration, "20s", idle: alwaysChecked),
        Flag("permit-without-stream", .boolean, "false", idle: alwaysChecked),
        Flag("experimental-enable-grpc-logging", .boolean, "false", idle: "calls are counted in /metrics, not logged"),
        Flag("enable-pprof", .boolean, "false", idle: "the proxy is no Go program"),
        Flag(
            name: "experimental-leasing-prefix", kind: .text, defaultText: "", help: nil,
            refusalReason: "writes would not revoke what etcd's proxies have leased; remove it from all proxies"),
        // Towards the members.
        Flag("cacert", .path, "", "The authorities of the members. With it, endpoints without a scheme have TLS."),
        Flag("cert", .path, "", "The certificate that is shown to the members. No client gets the rights of its name."),
        Flag("key", .path, "", "The key of --cert."),
        Flag("insecure-skip-tls-verify", .boolean, "false", "Dial with TLS, and accept any certificate."),
        Flag("user", .text, "", "NAME[:PASSWORD] for the proxy's own calls, which list the members and register it."),
        Flag("password-file", .path, "", "A file whose first line is the password of --user."),
        // Towards the clients.
        Flag("cert-file", .path, "", "The PEM certificate with which --listen-addr serves TLS."),
        Flag("key-file", .path, "", "The key of --cert-file."),
        Flag("trusted-ca-file", .path, "", "The authorities of clients. With it, each client must show a certificate."),
        Flag("client-crl-file", .path, "", "A list of revoked client certificates, PEM or DER."),
        Flag("auto-tls", .boolean, "false", "Serve TLS with a self-signed certificate."),
        Flag("self-signed-cert-validity", .unsigned, "1", "Years for which that certificate is valid."),
        Flag(
            name: "listen-cipher-suites", kind: .text, defaultText: "",
            help: "The clients' cipher suites for TLS 1.2, by Go's names, separated by commas.", accumulates: true),
        Flag("tls-min-version", .text, "TLS1.2", "The oldest version of TLS for clients: TLS1.2 or TLS1.3."),
        Flag("tls-max-version", .text, "", "The newest version of TLS for clients. Default: TLS1.3."),
    ]
}
