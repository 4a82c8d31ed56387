import ArgumentParser
import Engine
import EtcdClient
import Foundation
import LaunchRecords
import LocalCredentials
import MachineBoot
import Release
import StoreFlags
import TextParsing

/// The engine as a process, until SIGTERM or SIGINT. Its exit code is 0 after a signal, 1 when it could not go on, and 2
/// for flags that cannot be used.
package struct Megamd: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "megamd",
        abstract: "Places the components of launches on the nodes of the cluster and keeps them running.",
        discussion: """
            Any number may run; one leads, the others stand by. The assemblies, their placement and their events are kept \
            in the store under /megam/. The log goes to standard error, one JSON object a line.
            """,
        version: "megamd \(Release.version)")

    @Option(
        help: ArgumentHelp(
            "Name of this engine. (default: this machine's name in a secure cluster, or else its host name)",
            valueName: "name"))
    package var name: String?

    @Option(
        help: ArgumentHelp(
            "The store's members, separated by commas. (default: this machine's gulpd)", valueName: "host:port,…"))
    var endpoints: String?

    @Option(
        help: ArgumentHelp(
            "After how long without a sign of the leader another takes over: 10s, 1m.", valueName: "duration"))
    var leaseTTL = "10s"

    @Option(
        help: ArgumentHelp(
            "How long a node must be gone, after its lease has expired, before its components are moved.",
            valueName: "duration"))
    var nodeGrace = "5s"

    @Option(
        help: ArgumentHelp(
            "How long a new run must stay healthy if its file sets no update.stable-for. (default: $MEGAMD_STABLE_FOR, or 10s)",
            valueName: "duration"))
    var stableFor: String?

    @Option(
        help: ArgumentHelp(
            "How long a fault must last to open an incident. The other times of incidents grow with it.",
            valueName: "duration"))
    var incidentAfter = "20s"

    @Option(
        help: ArgumentHelp(
            "The addresses for containers, of which each node gets a /24, or none. Give all engines the same. (default: $MEGAMD_CONTAINER_RANGES, or \(ContainerSubnet.usualRanges.map(\.description).joined(separator: ",")))",
            valueName: "range,…"))
    var containerRanges: String?

    @Option(
        help: ArgumentHelp("Serve /metrics and /health here. Without it no port is opened.", valueName: "host:port"))
    var metricsListen: String?

    @Option(
        name: .customLong("packages"),
        help: ArgumentHelp(
            "The Debian packages for the machines of pools. (default: $MEGAMD_PACKAGES, or \(MachineBoot.standardFolder))",
            valueName: "folder"))
    var packageFolder: String?

    package var packages: String {
        packageFolder ?? ProcessInfo.processInfo.environment["MEGAMD_PACKAGES"] ?? MachineBoot.standardFolder
    }

    @Option(help: ArgumentHelp("debug, info, warn or error.", valueName: "level"))
    package var logLevel = LogLevel.info

    @OptionGroup(title: "TLS and logins of the store")
    var store: StoreFlags<EtcdctlNames>

    package enum LogLevel: String, ExpressibleByArgument, CaseIterable { case debug, info, warn, error }

    package init() {}

    package func engineConfiguration() throws -> EngineConfiguration {
        let name = name ?? ProcessInfo.processInfo.hostName
        guard !name.isEmpty, !name.unicodeScalars.contains(where: { $0.properties.generalCategory == .control }) else {
            throw ValidationError("--name must be a name that can be printed")
        }
        var parsed: [EtcdEndpoint] = []
        for text in (endpoints ?? "127.0.0.1:2379").split(separator: ",") {
            do { parsed.append(try EtcdEndpoint(text.trimmingCharacters(in: .whitespaces))) } catch {
                throw ValidationError("--endpoints: \(error.message)")
            }
        }
        guard !parsed.isEmpty else { throw ValidationError("--endpoints must name at least one member, as host:port") }
        var configuration = EngineConfiguration(name: name, endpoints: parsed)
        configuration.access = try store.access(environment: ProcessInfo.processInfo.environment, prefix: "MEGAMD_")
        configuration.leaseTTL = try duration("--lease-ttl", leaseTTL, .seconds(1) ... .seconds(3_600))
        configuration.nodeGrace = try duration("--node-grace", nodeGrace, .zero ... .seconds(3_600))
        configuration.incidentAfter = try duration(
            "--incident-after", incidentAfter, .milliseconds(100) ... .seconds(3_600))
        if let text = stableFor ?? ProcessInfo.processInfo.environment["MEGAMD_STABLE_FOR"] {
            let source = stableFor == nil ? "MEGAMD_STABLE_FOR" : "--stable-for"
            configuration.stableFor = try duration(source, text, .zero ... .seconds(3_600))
        }
        if let text = containerRanges ?? ProcessInfo.processInfo.environment["MEGAMD_CONTAINER_RANGES"] {
            configuration.containerRanges = try ranges(
                containerRanges == nil ? "MEGAMD_CONTAINER_RANGES" : "--container-ranges", text)
        }
        return configuration
    }

    private func ranges(_ flag: String, _ text: String) throws -> [IPRange] {
        guard text != "none" else { return [] }
        let words = text.split { $0 == "," || $0 == " " }
        let ranges = words.compactMap { IPRange($0) }.filter { range in
            (12...24).contains(range.prefix) && (1..<224).contains(range.first.bits >> 24) && !range.first.isLoopback
        }
        guard ranges.count == words.count, (1...8).contains(ranges.count) else {
            throw ValidationError("\(flag) \(text): write up to 8 private IPv4 ranges from /12 to /24, as 10.72.0.0/16")
        }
        return ranges
    }

    /// Returns the search for this machine's credentials, which complete the configuration.
    package func storeSearch(for configuration: EngineConfiguration) -> StoreSearch {
        StoreSearch(
            for: .engine, endpoints: endpoints == nil ? nil : configuration.endpoints, access: configuration.access,
            environment: ProcessInfo.processInfo.environment)
    }

    package func metricsAddress() throws -> EtcdEndpoint? {
        guard let metricsListen else { return nil }
        guard !metricsListen.hasPrefix(":"), let address = try? EtcdEndpoint(metricsListen), !address.usesTLS,
            address.socketPath == nil
        else {
            throw ValidationError("--metrics-listen \(metricsListen): write a host and a port, as 127.0.0.1:9020")
        }
        return address
    }

    /// Reads a duration as Go writes it (`500ms`, `1m30s`), or a bare number of seconds.
    private func duration(_ flag: String, _ text: String, _ range: ClosedRange<Duration>) throws -> Duration {
        let withUnit = text.allSatisfy(\.isNumber) ? text + "s" : text
        guard let duration = try? GoDuration.parse(withUnit), range.contains(duration) else {
            throw ValidationError(
                "\(flag) \(text): write a duration from \(range.lowerBound) to \(range.upperBound), as 10s")
        }
        return duration
    }
}
