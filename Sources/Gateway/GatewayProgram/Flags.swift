import ArgumentParser
import StoreFlags

/// The flags as they were typed. ``Settings`` adds the environment and the defaults.
struct Flags: ParsableArguments {
    @Option(help: .init("The address to serve on. (default: \(Settings.defaultListen))", valueName: "host:port"))
    var listen: String?

    @Option(help: .init("The store's members. (default: this machine's gulpd)", valueName: "host:port,…"))
    var endpoints: String?

    @Option(
        help: .init(
            "A file for SQLite, postgres://… or \"host=… dbname=…\". (default: \(Settings.defaultDatabase))",
            valueName: "where"))
    var database: String?

    @Option(
        help: .init(
            "Shares the SQLite file with other gateways through a secure cluster's store: start puts it there, and join takes it from there.",
            valueName: "start|join"))
    var shareDatabase: String?

    @Option(help: .init("The URL by which people reach the gateway, for links and cookies.", valueName: "url"))
    var publicURL: String?

    @Option(help: .init("Serves HTTPS with this certificate chain (PEM).", valueName: "file"))
    var certFile: String?

    @Option(help: .init("The certificate's key (PEM).", valueName: "file"))
    var keyFile: String?

    @Option(
        help: .init(
            "Serves HTTPS with a certificate for these hosts from a secure cluster's authority.", valueName: "host,…"))
    var clusterCertificate: [String] = []

    @Flag(help: "Serves only through the ingress of a secure cluster's voters, at the cluster's own address.")
    var behindDoors = false

    @Flag(help: "Serves plain HTTP beyond loopback, where others can read the passwords.")
    var insecureHTTP = false

    @Option(help: .init("Other sites whose pages may call the API.", valueName: "url,…"))
    var allowOrigin: [String] = []

    @Option(help: .init("The only hosts under which it may be called. (default: all)", valueName: "host,…"))
    var hostWhitelist: [String] = []

    @Option(help: .init("Balancers whose X-Forwarded-For is believed: 10.0.0.7, 10.0.0.0/24.", valueName: "address,…"))
    var trustedProxy: [String] = []

    @Option(help: .init("Closes a connection that neither asks nor reads. (default: 75s)", valueName: "duration"))
    var idleTimeout: String?

    @Option(help: .init("Deletes older entries of the audit, such as 90d. (default: keeps all)", valueName: "age"))
    var auditRetention: String?

    @Option(help: .init("Serves the web UI's files from here instead of the built-in ones.", valueName: "directory"))
    var pageDir: String?

    @Option(help: .init("debug (every request), info, warn or error. (default: info)", valueName: "level"))
    var logLevel: String?

    @OptionGroup(title: "TLS and logins of the store")
    var store: StoreFlags<EtcdctlNames>
}
