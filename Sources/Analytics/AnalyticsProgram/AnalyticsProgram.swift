// AnalyticsProgram has the flags and the startup of `megam-analytics`.
import Analytics
import ArgumentParser
import EtcdClient
import Foundation
import LocalCredentials
import Logging
import Prometheus
import REST
import RESTServer
import StandardLog
import Trust

func connect(_ choice: StoreChoice, _ logger: Logger) throws -> EtcdClient {
    var options = EtcdClientOptions.ofPlatform(followsMembers: true)
    options.onStoreReplaced = { logger.warning("\($0); reading everything again") }
    choice.access.apply(to: &options, endpoints: choice.endpoints)
    options.sealSecrets()
    return try EtcdClient(endpoints: choice.endpoints, options: options)
}

func serve(_ flags: Flags, _ settings: Settings, _ choice: StoreChoice, _ logger: Logger) async throws {
    let store = try connect(choice, logger)
    let analytics = try Analytics(
        store: store, directory: flags.dataDir, retention: settings.retention, receivers: settings.receivers,
        logger: logger)
    let requests = RequestMetrics()
    let metrics = Route.metrics { page in
        requests.add(to: &page, prefix: "megam_analytics")
        analytics.addMetrics(to: &page)
        settings.ganglia.addMetrics(to: &page)
        page.add(analytics.newest.health)
    }
    let table = try analytics.routes(searchTime: settings.searchTime, with: [metrics])
    let configuration = try RESTServer.Configuration(settings, credentialsOf: store)
    let server = RESTServer(table, configuration: configuration, metrics: requests, logger: logger)
    let (ports, listening) = AsyncStream.makeStream(of: Int.self)
    try await withThrowingDiscardingTaskGroup { group in
        group.addTask { try await server.run { listening.yield($0) } }
        group.addTask {
            try await settings.ganglia.run(analytics.newest, isSecure: configuration.clusterPort != nil, logger: logger)
        }
        // A failure cancels only the group's tasks, so this must be one of them.
        group.addTask {
            for await port in ports {
                let address = settings.advertisedAddress(boundTo: port)
                logger.info("serving searches", metadata: ["address": "\(address)", "data-dir": "\(flags.dataDir)"])
                await analytics.run(advertising: address, takeOverDelay: settings.takeOverDelay)
            }
        }
    }
}

/// The program `megam-analytics`.
package enum AnalyticsProgram {
    /// Returns the exit code: 0 after SIGTERM or SIGINT, 1 when it could not go on, and 2 for flags that cannot be used.
    package static func main() async -> Int32 {
        // The archive has the lines of all organisations.
        umask(0o077)
        do {
            let flags = try Flags.parse()
            let settings = try Settings(flags)
            let logger = StandardLog.logger(label: "megam-analytics", level: settings.logLevel)
            if flags.retire {
                let store = try connect(await settings.store.choose(within: .seconds(10)), logger)
                if try await Analytics.retire(from: store) {
                    return ServiceProcess.show("the cluster has no analytics now\n")
                }
                StandardLog.print("megam-analytics: one still runs; stop it first, and wait 10 s if it was killed")
                return 1
            }
            try await runUntilSignal(logger: logger) {
                try await settings.store.serve(logger: logger) { try await serve(flags, settings, $0, logger) }
            }
            return 0
        } catch {
            switch Flags.exitCode(for: error) {
            case .success: return ServiceProcess.show(Flags.fullMessage(for: error) + "\n")
            case let code:
                StandardLog.print("megam-analytics: \(Flags.message(for: error))")
                return code == .validationFailure ? 2 : 1
            }
        }
    }
}
