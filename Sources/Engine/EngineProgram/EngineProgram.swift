// # EngineProgram: the flags and the startup of `megamd`
//
// `Megamd` declares the flags. This file runs the `Engine` until a signal, serves its metrics, and starts the leader's
// other controllers after each election that it wins.
import ArgumentParser
import ClusterBuilding
import Engine
import EtcdClient
import Foundation
import LocalCredentials
import Logging
import MachineBoot
import StandardLog
import StatusPages
import Trust

#if canImport(Glibc)
    import Glibc
#endif

/// The port of `--metrics-listen` cannot be opened.
struct ListenFailure: Error, CustomStringConvertible {
    let description: String
}

/// Runs the engine until the task is cancelled.
func runEngine(
    _ configuration: EngineConfiguration, _ pools: PoolManager, _ logger: Logger, metricsAddress: EtcdEndpoint?,
    isSecure: Bool, packages: String
) async throws {
    var configuration = configuration
    let (name, incidentAfter, ranges) = (configuration.name, configuration.incidentAfter, configuration.containerRanges)
    configuration.standsBack = { try await ClusterControllers.mustStandBack(name, in: $0) }
    let engine = Engine(configuration: configuration, logger: logger) { leading in
        async let upkeep: Void = ClusterControllers.run(leading, engine: name, containerRanges: ranges, logger: logger)
        async let policies: Void = PolicyManager.run(leading, logger: logger)
        async let clusters: Void = ClusterManager.run(
            leading.client, controllers: leading.controllers, packages: packages, logger: logger)
        async let certificates: Void = CertificateManager.run(
            leading, environment: ProcessInfo.processInfo.environment, logger: logger)
        async let incidents: Void = Notifier(
            leading, engine: name, after: incidentAfter, environment: ProcessInfo.processInfo.environment,
            logger: logger
        ).run()
        await pools.run(leading)
        _ = await (policies, clusters, certificates, upkeep, incidents)
    }
    if let address = metricsAddress {
        let pages = StatusPages(
            hasLocalMetrics: isSecure, trouble: { engine.hasLease ? nil : "the store gives this engine no lease" },
            metrics: {
                var page = await engine.metrics()
                pools.addMetrics(to: &page)
                return page
            })
        do { try await pages.listen(host: address.host, port: address.port) } catch {
            throw ListenFailure(
                description: "--metrics-listen: cannot listen on \(address): \(error); choose another address")
        }
    }
    logger.info(
        "starting",
        metadata: [
            "name": "\(configuration.name)",
            "endpoints": "\(configuration.endpoints.map(\.description).joined(separator: ","))",
            "lease-ttl": "\(configuration.leaseTTL)",
        ])
    try await engine.run()
}

/// `gulpctl secure` closes the ports only when an engine has credentials.
func reportCredentials(_ configuration: EngineConfiguration) async {
    var options = EtcdClientOptions()
    configuration.access.apply(to: &options, endpoints: configuration.endpoints)
    guard let client = try? EtcdClient(endpoints: configuration.endpoints, options: options) else { return }
    await client.reportCredentials(ofEngine: configuration.name)
    await client.close()
}

/// Runs the engine until a signal.
func run(
    _ given: EngineConfiguration, _ search: StoreSearch, _ level: Logger.Level, metricsAddress: EtcdEndpoint?,
    packages: String, isNamed: Bool
) async -> Int32 {
    let logger = StandardLog.logger(label: "megamd", level: level)
    let pools = PoolManager(
        boot: MachineBoot(packageFolder: packages, logger: logger), environment: ProcessInfo.processInfo.environment,
        logger: logger)
    let work: @Sendable () async throws -> Void = {
        try await search.serve(logger: logger) { store in
            var configuration = given
            configuration.endpoints = store.endpoints
            configuration.access = store.access
            // Forecasts and upgrades find an engine's node by this name, and servers may share a host name.
            if !isNamed, let name = store.machineName { configuration.name = name }
            let report = Task { [configuration] in
                if store.isLocal, store.stage == .encrypted { await reportCredentials(configuration) }
            }
            defer { report.cancel() }
            try await runEngine(
                configuration, pools, logger, metricsAddress: metricsAddress, isSecure: store.isLocal,
                packages: packages)
        }
    }
    do {
        try await runUntilSignal(logger: logger, work)
        return 0
    } catch {
        StandardLog.print("megamd: \(error)")
        return 1
    }
}

/// The program `megamd`.
package enum EngineProgram {
    /// Returns the exit code.
    package static func main() async -> Int32 {
        let configuration: EngineConfiguration
        let search: StoreSearch
        let level: Logger.Level
        let metricsAddress: EtcdEndpoint?
        let packages: String
        let isNamed: Bool
        do {
            let command = try Megamd.parse()
            configuration = try command.engineConfiguration()
            search = command.storeSearch(for: configuration)
            metricsAddress = try command.metricsAddress()
            packages = command.packages
            isNamed = command.name != nil
            level =
                switch command.logLevel {
                case .debug: .debug
                case .info: .info
                case .warn: .warning
                case .error: .error
                }
        } catch {
            let isAsked = Megamd.exitCode(for: error).isSuccess
            let text = Megamd.fullMessage(for: error)
            if isAsked { return ServiceProcess.show(text + "\n") }
            StandardLog.print(text)
            return 2
        }
        return await run(
            configuration, search, level, metricsAddress: metricsAddress, packages: packages, isNamed: isNamed)
    }
}
