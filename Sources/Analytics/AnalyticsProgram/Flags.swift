import Analytics
import AnalyticsModel
import ArgumentParser
import AssemblyFile
import EtcdClient
import Foundation
import HostPort
import LocalCredentials
import Logging
import REST
import RESTServer
import Release
import StoreFlags
import TextParsing

/// The command line of megam-analytics.
struct Flags: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "megam-analytics",
        abstract: "Keeps the lines and samples of all components, and searches them.",
        discussion: """
            A cluster has none or one; a second waits until the first stops. Gateways and `megam search` find it \
            through the store. The log goes to standard error, one JSON object a line.
            """,
        version: "megam-analytics \(Release.version)")

    @Option(help: .init("The address to serve on.", valueName: "host:port"))
    var listen = "127.0.0.1:9010"

    @Option(help: .init("The address by which others reach it. (default: that of --listen)", valueName: "host:port"))
    var advertise: String?

    @Option(help: .init("The only hosts under which it may be called. (default: all)", valueName: "host,…"))
    var hostWhitelist: String?

    @Option(
        help: .init(
            "The store's members, separated by commas. (default: this machine's gulpd)", valueName: "host:port,…"))
    var endpoints: String?

    @Option(help: .init("The directory of the archive.", valueName: "directory"))
    var dataDir = "megam-analytics.data"

    @Option(help: .init("The oldest lines and samples are dropped beyond this size.", valueName: "size"))
    var keepSize = "4GiB"

    @Option(help: .init("Older lines and samples are dropped.", valueName: "duration"))
    var keepAge = "14d"

    @Option(help: .init("A search that takes longer answers with the lines so far.", valueName: "duration"))
    var searchTime = "2s"

    @Option(
        help: .init(
            "Waits this long for another analytics that has stopped, and then takes its place.", valueName: "duration"))
    var takeOverAfter = "0s"

    @Flag(help: "Records that the cluster has no analytics any more, and exits. The archive stays.")
    var retire = false

    @Option(help: .init("debug, info, warn or error.", valueName: "level"))
    var logLevel = "info"

    @OptionGroup(title: "TLS and logins of the store")
    var store: StoreFlags<EtcdctlNames>

    @OptionGroup(title: "Ganglia") var ganglia: GangliaFlags
    @OptionGroup(title: "Export by OTLP/HTTP") var otlp: OTLPFlags
}

/// The checked values of the flags.
struct Settings {
    let listen: HostAndPort
    let allowedHosts: [String]
    let store: StoreSearch
    let retention: Retention
    let searchTime: Duration
    let takeOverDelay: Duration
    let logLevel: Logger.Level
    let ganglia: Ganglia
    let receivers: [Receiver]
    private let advertised: HostAndPort

    init(_ flags: Flags) throws {
        listen = try readFlag("listen", flags.listen, "HOST:PORT", HostAndPort.init)
        advertised = try readFlag("advertise", flags.advertise ?? flags.listen, "HOST:PORT", HostAndPort.init)
        let hosts = flags.hostWhitelist?.components(separatedBy: ",") ?? []
        allowedHosts = try hosts.map { $0.trimmingCharacters(in: .whitespaces) }.map {
            try readFlag("host-whitelist", $0, "host names or IP addresses", RESTServer.Configuration.host)
        }
        let endpoints = try flags.endpoints?.components(separatedBy: ",").map {
            try readFlag("endpoints", $0.trimmingCharacters(in: .whitespaces), "HOST:PORT") { try? EtcdEndpoint($0) }
        }
        let environment = ProcessInfo.processInfo.environment
        let access = try flags.store.access(environment: environment, prefix: "MEGAM_ANALYTICS_")
        store = StoreSearch(for: .analytics, endpoints: endpoints, access: access, environment: environment)
        _ = try readFlag("data-dir", flags.dataDir, "a directory") { $0.first }
        let bytes = try readFlag("keep-size", flags.keepSize, "a size of at least 16MiB, as 4GiB") {
            (try? Quantity.bytes($0)).flatMap { $0 >= Retention.leastBytes ? $0 : nil }
        }
        let age = try readFlag("keep-age", flags.keepAge, "a duration of at least 1s, as 36h or 14d") {
            TimeText.age($0).flatMap { $0 >= 1_000 ? $0 : nil }
        }
        retention = Retention(bytes: bytes, milliseconds: age)
        searchTime = try readFlag("search-time", flags.searchTime, "a duration of at most 10s") {
            TimeText.age($0).flatMap { $0 <= 10_000 ? Duration.milliseconds($0) : nil }
        }
        takeOverDelay = try readFlag("take-over-after", flags.takeOverAfter, "a duration, as 3m") {
            $0 == "0s" ? Duration.zero : TimeText.age($0).map { Duration.milliseconds($0) }
        }
        ganglia = try Ganglia(flags.ganglia)
        receivers = try flags.otlp.receivers(environment: environment)
        let levels: [String: Logger.Level] = ["debug": .debug, "info": .info, "warn": .warning, "error": .error]
        logLevel = try readFlag("log-level", flags.logLevel, "debug, info, warn or error") { levels[$0] }
    }

    /// Returns the address to announce, once the server has its port.
    func advertisedAddress(boundTo port: Int) -> String {
        var address = advertised
        if address.port == 0 { address.port = port }
        if ["0.0.0.0", "::"].contains(address.host) { address.host = ProcessInfo.processInfo.hostName }
        return address.description
    }
}

/// Parses a flag's text, or throws an error that names the flag and the form to write.
func readFlag<T>(_ flag: String, _ text: String, _ form: String, _ parse: (String) -> T?) throws -> T {
    guard let value = parse(text) else { throw ValidationError("--\(flag) \"\(text)\": write \(form)") }
    return value
}
