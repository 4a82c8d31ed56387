import Agent
import EtcdClient
import Foundation
import GulpdFlags
import LaunchModel
import LocalNode
import Logging
import MemberProcess

/// The agent as it runs in gulpd: by gulpd's settings, against the member in the same process or a store elsewhere.
enum AgentProgram {
    /// Throws if the agent could not run by these settings.
    static func check(_ configuration: MemberConfiguration) throws {
        if let bucket = configuration.backups?.bucket {
            guard configuration.agent != nil else { throw ConfigurationError("--backup-to needs --agent; add it") }
            guard BackupSpecification.isBucket(bucket) else {
                throw ConfigurationError("--backup-to: write s3:https://HOST/BUCKET[/PREFIX], without keys")
            }
        }
        try agentConfiguration(configuration)?.validate()
    }

    /// Runs until cancelled, and leaves the components running then.
    static func run(_ configuration: MemberConfiguration, isBesideProxy: Bool, logger: Logger) async throws {
        guard var agent = try agentConfiguration(configuration) else { return }
        // The proxy follows the members. An agent that did so too would open a connection to every voter.
        agent.followsMembers = !isBesideProxy
        agent.ownExecutable = ownPath
        agent.containerEngine = configuration.agent?.containerEngine
        if let warning = configuration.agentAddress?.warning { logger.warning("\(warning)") }
        try await Agent(agent, logger: logger).run()
    }

    private static func agentConfiguration(_ configuration: MemberConfiguration) throws -> AgentConfiguration? {
        guard let settings = configuration.agent, let address = configuration.agentAddress else { return nil }
        let detected = AgentConfiguration.detectedCapacity()
        let dataDirectory = try absolute(directory(configuration, settings))
        var agent = AgentConfiguration(
            nodeName: configuration.isNamed ? configuration.name : Agent.nodeName(dataDirectory: dataDirectory),
            dataDirectory: dataDirectory, endpoints: try endpoints(configuration, settings),
            guardExecutable: try guardPath(settings), listenHost: address.listen.host,
            listenPort: address.listen.port, advertiseHost: address.node,
            advertiseServiceHost: address.service.host,
            advertisePort: address.service.port == 0 ? nil : address.service.port,
            zone: settings.zone, labels: settings.labels,
            capacity: Resources(
                millicores: settings.millicores ?? detected.millicores,
                memoryBytes: settings.memoryBytes ?? detected.memoryBytes),
            leaseTTL: .seconds(settings.leaseSeconds), version: VersionText.own)
        agent.access = try configuration.clientAccess()
        agent.trust = configuration.trust
        agent.listedHosts = configuration.browsers.hosts
        let told = componentEndpoints(configuration, agent)
        agent.componentEndpoints = try told.map { endpoint in
            try endpoint.socketPath.map { EtcdEndpoint(socketPath: try absolute($0), usesTLS: endpoint.usesTLS) }
                ?? endpoint
        }
        // One file may hold the authorities and the key.
        if let tls = agent.access.tls, tls.authoritiesFile != tls.keyFile {
            agent.storeAuthorities = try tls.authoritiesFile.map(absolute)
        }
        agent.metadataAddresses = settings.metadataAddresses
        agent.probesPaths = settings.probesPaths
        agent.portRange = settings.ports ?? agent.portRange
        (agent.door.http, agent.door.https) = (settings.door.http, settings.door.https)
        agent.door.tcpPorts = settings.door.tcpPorts
        agent.door.program = settings.door.program ?? agent.door.program
        if let image = settings.builder.image {
            agent.builder.image = image == "none" ? .unwanted : .file(try absolute(image))
        }
        agent.builder.memoryBytes = settings.builder.memoryBytes
        agent.builder.cacheBytes = settings.builder.cacheBytes
        agent.keep = settings.keep ?? agent.keep
        if let backups = configuration.backups, let bucket = backups.bucket {
            agent.storeUpload = StoreUpload(
                directory: try absolute(backups.directory), bucket: bucket, intervalSeconds: backups.intervalSeconds,
                keptCount: backups.keptCount)
        }
        return agent
    }

    private static func directory(_ configuration: MemberConfiguration, _ settings: AgentSettings) -> String {
        settings.dataDirectory ?? "\(configuration.dataDirectory)/agent"
    }

    private static func absolute(_ path: String) throws -> String {
        if path.hasPrefix("/") { return path }
        let current = SystemText.currentDirectory ?? "."
        // The path goes to the components' guards and into their environment, which are texts.
        guard SystemText.isUnicode(current) else {
            throw ConfigurationError(
                "--agent: the working directory \(current) is not UTF-8, and components cannot live there; name whole paths by "
                    + "--agent-data-dir and --agent-guard")
        }
        return "\(current)/\(path)"
    }

    /// Returns `--agent-endpoints`, or else this process's own member, which needs no login. While this gulpd is a proxy,
    /// its listeners serve instead.
    private static func endpoints(
        _ configuration: MemberConfiguration, _ settings: AgentSettings
    ) throws -> [EtcdEndpoint] {
        if let named = settings.endpoints { return try named.map { try EtcdEndpoint($0) } }
        return [try EtcdEndpoint(configuration.ownEndpoint)] + configuration.localEndpoints
    }

    /// Returns the endpoints for `MEGAM_ENDPOINTS`, each with the scheme that it needs.
    private static func componentEndpoints(
        _ configuration: MemberConfiguration, _ agent: AgentConfiguration
    ) -> [EtcdEndpoint] {
        guard configuration.runsMember else {
            var options = EtcdClientOptions()
            agent.access.apply(to: &options, endpoints: agent.endpoints)
            return agent.endpoints.map { $0.resolved(hasTLSSettings: options.tls != nil) }
        }
        if let trust = configuration.trust, trust.stage >= .encrypted {
            // The agent picks those that the machine's certificate names when a run starts.
            let listeners = configuration.listenClientURLs.filter { !$0.scheme.isLocalSocket }.map { url in
                EtcdEndpoint(host: ["0.0.0.0": "127.0.0.1", "::": "::1"][url.host] ?? url.host, port: url.port)
            }
            return listeners + configuration.advertiseClientURLs.compactMap { try? EtcdEndpoint($0.text) }
        }
        let plain = configuration.localEndpoints.filter { !$0.usesTLS && $0.socketPath == nil }
        // A certificate names the advertised host, and often not loopback.
        return plain.isEmpty ? configuration.advertiseClientURLs.compactMap { try? EtcdEndpoint($0.text) } : plain
    }

    /// The path of this program. /proc/self/exe has it, with a suffix, even after an upgrade has replaced the file.
    private static var ownPath: String {
        let link = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        return link?.replacingOccurrences(of: " (deleted)", with: "", options: [.anchored, .backwards])
            ?? CommandLine.arguments[0]
    }

    /// Returns `--agent-guard`, or else the guard beside this program.
    private static func guardPath(_ settings: AgentSettings) throws -> String {
        let path = try absolute(settings.guardPath ?? "\((ownPath as NSString).deletingLastPathComponent)/gulp-guard")
        guard FileManager.default.isExecutableFile(atPath: path) else {
            throw ConfigurationError(
                "no guard at \(path): components run under it; install gulp-guard beside gulpd, or name it by --agent-guard"
            )
        }
        return path
    }
}
