/// How gulpd's own clients reach a store that has TLS or logins: its agent, its proxy, and a machine that joins.
///
/// The flags are etcdctl's, with `store-` before them. None takes a password, because components can read gulpd's arguments.
public struct StoreAccessSettings: Hashable, Sendable {
    /// The given values, by the flag's name in etcdctl.
    public var values: [String: String] = [:]

    public init() {}

    static let flags: [Flag] = [
        Flag("store-cacert", .text, "", "The authorities that gulpd trusts as a client of the store (PEM)."),
        Flag("store-cert", .text, "", "The certificate that gulpd shows as a client of the store (PEM)."),
        Flag("store-key", .text, "", "The key of that certificate (PEM)."),
        Flag("store-user", .text, "", "The user as whom gulpd logs in to other members or to --agent-endpoints."),
        Flag("store-password-file", .text, "", "A file whose first line is that user's password."),
        Flag("store-insecure-skip-tls-verify", .boolean, "false", "As a client of the store, accept any certificate."),
    ]

    init(_ settings: Settings) throws(ConfigurationError) {
        for flag in Self.flags { values[String(flag.name.dropFirst("store-".count))] = settings[flag.name]?.text }
        guard values["user"]?.contains(":") != true else {
            throw ConfigurationError("--store-user takes only a name; put the password in --store-password-file")
        }
    }
}
