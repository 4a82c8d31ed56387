import Accounts
import ArgumentParser
import Certificates
import EtcdClient
import Foundation
import HostPort
import LocalCredentials
import Logging
import REST
import RESTServer
import StoreFlags
import TextParsing

/// The checked values of the flags, of their variables in the environment, or the defaults.
struct Settings: Sendable {
    static let defaultListen = "127.0.0.1:9000"
    static let defaultDatabase = "megam-gateway.db"

    var server: RESTServer.Configuration
    /// The hosts of `--cluster-certificate`; empty without it.
    let certifiedHosts: [String]
    let isBehindIngress: Bool
    /// Whether `--listen` is given.
    let namesListener: Bool
    let database: String
    /// Whether `--database` or its variable is given.
    let namesDatabase: Bool
    let sharingRole: SharingRole?
    /// nil to keep the whole audit.
    let auditRetentionMilliseconds: Int64?
    let pageDirectory: String?
    let logLevel: Logger.Level
    /// Empty if none are named.
    private let endpoints: [EtcdEndpoint]
    private let allowsPlainHTTP: Bool
    private let store: StoreFlags<EtcdctlNames>

    init(_ flags: Flags) throws {
        let listen = Given("listen", flags.listen)
        server = .init(listen: try listen.value(or: Self.defaultListen, "HOST:PORT", HostAndPort.init))
        let url = "a URL without a path, as https://megam.example.org"
        server.publicURL = try Given("public-url", flags.publicURL).value(url, Self.origin)
        server.allowedOrigins = try Given("allow-origin", flags.allowOrigin).list(url, Self.origin)
        server.allowedHosts = try Given("host-whitelist", flags.hostWhitelist)
            .list("host names or IP addresses", RESTServer.Configuration.host)
        server.trustedProxies = try Given("trusted-proxy", flags.trustedProxy).list("IP or IP/BITS", IPNetwork.init)
        let timeout = try Given("idle-timeout", flags.idleTimeout).value("a duration from 1s to 24h") { text in
            (try? GoDuration.parse(text)).flatMap { (Duration.seconds(1) ... .seconds(86_400)).contains($0) ? $0 : nil }
        }
        if let timeout { server.idleTimeout = timeout }
        switch (Given("cert-file", flags.certFile).text, Given("key-file", flags.keyFile).text) {
        case (let certificate?, let key?): server.identity = (certificate, key)
        case (nil, nil): break
        default: throw ValidationError("give both --cert-file and --key-file, or neither")
        }
        certifiedHosts = try Given("cluster-certificate", flags.clusterCertificate)
            .list("host names or IP addresses, without ports or wildcards") { CertifiedHost($0)?.text }
        if server.identity != nil, !certifiedHosts.isEmpty {
            throw ValidationError("give either --cluster-certificate or --cert-file, not both")
        }
        endpoints = try Given("endpoints", flags.endpoints).list("HOST:PORT") { try? EtcdEndpoint($0) }
        store = flags.store
        let namedDatabase = Given("database", flags.database).text
        database = namedDatabase ?? Self.defaultDatabase
        namesDatabase = namedDatabase != nil
        sharingRole = try Given("share-database", flags.shareDatabase).value("start or join", SharingRole.init)
        // The lower limit keeps 6m, meant as months, from deleting the audit.
        auditRetentionMilliseconds = try Given("audit-retention", flags.auditRetention)
            .value("an age of at least a day, such as 90d") { TimeText.age($0).flatMap { $0 >= 86_400_000 ? $0 : nil } }
        pageDirectory = Given("page-dir", flags.pageDir).text
        let levels: [String: Logger.Level] = ["debug": .debug, "info": .info, "warn": .warning, "error": .error]
        logLevel = try Given("log-level", flags.logLevel).value(or: "info", "debug, info, warn or error") { levels[$0] }
        allowsPlainHTTP = try Given("insecure-http", flags.insecureHTTP ? "true" : nil)
            .value(or: "false", "true or false") { Bool($0) }
        isBehindIngress = try Given("behind-doors", flags.behindDoors ? "true" : nil)
            .value(or: "false", "true or false") { Bool($0) }
        namesListener = listen.text != nil
        if isBehindIngress { try requireFitForIngress() }
    }

    private func requireFitForIngress() throws {
        guard server.identity == nil, certifiedHosts.isEmpty, server.trustedProxies.isEmpty else {
            throw ValidationError("with --behind-doors, remove --cert-file, --cluster-certificate and --trusted-proxy")
        }
        // A gateway that joins takes the address from each request, because the cluster's may change.
        guard server.publicURL?.hasPrefix("https:") ?? (sharingRole == .join) else {
            throw ValidationError("--behind-doors needs --public-url https://ADDRESS, for login links")
        }
        let listen = server.listen
        guard IPNetwork.isAddress(listen.host), !["0.0.0.0", "::"].contains(listen.host), listen.port > 0 else {
            throw ValidationError(
                "with --behind-doors, --listen is the IP:PORT that the ingress nodes dial; or leave it out")
        }
    }

    /// Reads the TLS settings and the user for the store. The commands that use only the database do not need their files.
    func storeSearch() throws -> StoreSearch {
        let environment = ProcessInfo.processInfo.environment
        return StoreSearch(
            for: .gateway, endpoints: endpoints.isEmpty ? nil : endpoints,
            access: try store.access(environment: environment, prefix: "MEGAM_GATEWAY_"), environment: environment)
    }

    /// The URL for links that are made without a request.
    var url: String {
        var address = server.listen
        if let host = certifiedHosts.first {
            return server.publicURL ?? "https://\(HostAndPort(host: host, port: address.port))"
        }
        if ["0.0.0.0", "::"].contains(address.host) { address.host = ProcessInfo.processInfo.hostName }
        return server.publicURL ?? "\(server.scheme)://\(address)"
    }

    func requireProtectedPasswords() throws {
        if server.listen.isLoopback || url.hasPrefix("https:") || !certifiedHosts.isEmpty || allowsPlainHTTP { return }
        throw ValidationError(
            """
            on \(server.listen) passwords would cross the network in plain HTTP; give --cert-file and --key-file, \
            --cluster-certificate HOST in a secure cluster, --public-url https://… if a balancer does TLS, or --insecure-http
            """)
    }

    /// Writes a URL as a browser does in the header `Origin`.
    private static func origin(_ text: String) -> String? {
        guard var url = URLComponents(string: text.lowercased()), url.host?.isEmpty == false, !text.contains("*"),
            let usualPort = ["http": 80, "https": 443][url.scheme ?? ""], ["", "/"].contains(url.path),
            url.user == nil, url.query == nil, url.fragment == nil
        else { return nil }
        url.path = ""
        if url.port == usualPort { url.port = nil }
        return url.string
    }
}

/// The text of a flag, or else of its variable. An error names the one that it came from.
private struct Given {
    let text: String?
    private let source: String

    init(_ flag: String, _ typed: String?) {
        let variable = "MEGAM_GATEWAY_" + String(flag.uppercased().map { $0 == "-" ? "_" : $0 })
        text = typed ?? ProcessInfo.processInfo.environment[variable].flatMap { $0.isEmpty ? nil : $0 }
        source = typed == nil ? variable : "--" + flag
    }

    init(_ flag: String, _ typed: [String]) { self.init(flag, typed.isEmpty ? nil : typed.joined(separator: ",")) }

    func value<T>(_ form: String, _ parse: (String) -> T?) throws -> T? { try text.map { try read($0, form, parse) } }

    func value<T>(or fallback: String, _ form: String, _ parse: (String) -> T?) throws -> T {
        try read(text ?? fallback, form, parse)
    }

    func list<T>(_ form: String, _ parse: (String) -> T?) throws -> [T] {
        let items = text?.components(separatedBy: ",") ?? []
        return try items.map { try read($0.trimmingCharacters(in: .whitespaces), form, parse) }
    }

    private func read<T>(_ text: String, _ form: String, _ parse: (String) -> T?) throws -> T {
        guard let value = parse(text) else { throw ValidationError("\(source) \"\(text)\": write \(form)") }
        return value
    }
}
