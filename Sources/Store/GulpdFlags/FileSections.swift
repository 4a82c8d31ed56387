/// The keys of etcd's configuration file that are not the names of flags. A dot leads into a nested mapping.
enum FileSections {
    /// The keys whose values are mappings.
    static let names: Set = [
        "client-transport-security", "peer-transport-security", "socket-options", "discovery-config",
        "discovery-config.secure", "discovery-config.auth",
    ]

    /// The flag that each key stands for.
    static let flagNames: [String: String] = {
        var names = [
            "experimental-snapshot-catch-up-entries": "experimental-snapshot-catchup-entries",
            "peer-transport-security.skip-client-san-verification": "peer-skip-client-san-verification",
            "socket-options.reuse-port": "socket-reuse-port",
            "socket-options.reuse-address": "socket-reuse-address",
            "discovery-config.auth.username": "discovery-user",
            "discovery-config.auth.password": "discovery-password",
        ]
        for side in [TransportSecurity.Side.client, .peer] {
            let section = "\(side)-transport-security."
            for key in [
                "cert-file", "key-file", "client-cert-file", "client-key-file", "client-cert-auth", "trusted-ca-file",
                "auto-tls",
            ] { names[section + key] = side.flag(key) }
            for key in ["allowed-cn", "allowed-hostname"] { names[section + key] = "\(side)-cert-\(key)" }
            // etcd's file cannot name a revocation list in any way.
            names[section + "crl-file"] = "\(side)-crl-file"
        }
        for key in ["token", "endpoints", "dial-timeout", "request-timeout", "keepalive-time", "keepalive-timeout"] {
            names["discovery-config.\(key)"] = "discovery-\(key)"
        }
        for key in ["cert", "key", "cacert", "insecure-transport", "insecure-skip-tls-verify"] {
            names["discovery-config.secure.\(key)"] = "discovery-\(key)"
        }
        return names
    }()

    /// The keys that have no effect, and why.
    static let idleKeys = [
        "debug": "etcd 3.5 ignores it too; write log-level: debug",
        "log-package-levels": "etcd 3.5 ignores it too; use log-level",
        "log-output": "etcd 3.5 ignores it too; use log-outputs",
        "grpc-additional-server-options": "it is for programs that embed etcd",
        "client-transport-security.skip-client-san-verification": "only the addresses of peers are checked",
        "discovery-config.secure.server-name": "the certificate must be valid for the endpoint's host",
        "discovery-config.max-call-send-bytes": "the messages of discovery are small",
        "discovery-config.max-call-recv-bytes": "the messages of discovery are small",
    ]
}
