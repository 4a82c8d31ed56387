import Foundation
import HostPort
import Logging
import MemberIdentity
import MemberProcess
import Proxy
import StandardLog
import TLS
import Waiting

/// Runs `gulpd gateway start` and `gulpd grpc-proxy start` until SIGTERM or SIGINT arrives.
enum ProxyProgram {
    /// Returns the process's exit code, or nil if the arguments name neither command.
    static func main() async -> Int32? {
        guard let (kind, arguments) = ProxyCommand.find(in: SystemText.arguments) else { return nil }
        do {
            guard let command = try ProxyCommand(kind, arguments: arguments) else {
                return ServiceProcess.show(kind.usage)
            }
            try await run(command)
            return 0
        } catch {
            StandardLog.print(SystemText.bytes(of: "gulpd: \(error)"))
            return (error as? ConfigurationError)?.exitCode ?? 1
        }
    }

    private static func run(_ command: ProxyCommand) async throws {
        let logger = StandardLog.logger(label: "gulpd", level: command.server.logLevel.loggerLevel)
        for warning in command.warnings { logger.warning("\(warning)") }
        let endpoints = try await endpoints(of: command)
        switch command.kind {
        case .gateway:
            let gateway = try await TCPGateway(
                command, endpoints: endpoints, tls: endpointCheck(of: command, endpoints), logger: logger)
            await waitForSignal(logger) { true }
            await gateway.stop()
        case .grpcProxy:
            try await serveAsProxy(command, endpoints: endpoints.map(\.text), logger: logger)
        }
        logger.info("stopped")
    }

    /// Serves until a signal arrives, and starts again whenever a restored cluster has taken the place of the old one.
    private static func serveAsProxy(_ command: ProxyCommand, endpoints: [String], logger: Logger) async throws {
        let first = try await ProxyServer.start(command, endpoints: endpoints, logger: logger)
        try await withThrowingTaskGroup { group in
            group.addTask { await waitForSignal(logger) { await first.whenReady() } }
            group.addTask {
                var proxy = first
                for await _ in Ticks(every: .seconds(1)) {
                    guard let successor = try await proxy.view().successor else { continue }
                    logger.warning("the cluster was restored; this proxy serves the new one")
                    await Task { [proxy] in await proxy.stop() }.value
                    proxy = try await ProxyServer.start(
                        command, endpoints: endpoints + (command.followsMembers ? successor.endpoints : []),
                        cluster: successor.cluster, logger: logger)
                }
                await Task { [proxy] in await proxy.stop() }.value
            }
            try await group.next()
            group.cancelAll()
            try await group.waitForAll()
        }
    }

    /// As with etcd, SRV records win over `--endpoints`.
    private static func endpoints(of command: ProxyCommand) async throws -> [MemberURL] {
        guard let domain = command.srvDomain else { return command.endpoints }
        let suffix = (command.srvName.map { "-\($0)" } ?? "") + "._tcp.\(domain)"
        if !command.expectsTLS {
            let plain = try await lookUp("_etcd-client" + suffix)
            if !plain.isEmpty { return plain }
        }
        var found = try await lookUp("_etcd-client-ssl" + suffix).map { try $0.secured() }
        if found.isEmpty, command.acceptsPlainRecords, command.expectsTLS {
            found = try await lookUp("_etcd-client" + suffix)
        }
        guard found.isEmpty else { return found }
        let service = (command.expectsTLS ? "_etcd-client-ssl" : "_etcd-client") + suffix
        guard !command.endpoints.isEmpty else {
            throw ConfigurationError(
                "--discovery-srv: \(service) has no SRV records; add them, or give --endpoints")
        }
        return command.endpoints
    }

    private static func lookUp(_ service: String) async throws -> [MemberURL] {
        try await ServiceRecords.lookUp(service).map { .http(host: $0.host, port: $0.port) }
    }

    /// Returns how the gateway checks its endpoints' certificates; nil for no check.
    private static func endpointCheck(of command: ProxyCommand, _ endpoints: [MemberURL]) -> TLSClientSettings? {
        guard let authorities = command.endpointAuthoritiesFile else { return nil }
        var settings = TLSClientSettings()
        settings.authoritiesFile = authorities
        // DNS can name any host. So, as with etcd, a member that it names must be certified for the domain.
        if endpoints != command.endpoints { settings.serverName = command.srvDomain }
        return settings
    }

    private static func waitForSignal(_ logger: Logger, whenReady: @escaping @Sendable () async -> Bool) async {
        let (signals, continuation) = AsyncStream.makeStream(of: Void.self)
        let sources = StopSignals { _ in continuation.finish() }
        // As with etcd, the service counts as started once it listens, even if the cluster is unreachable.
        ServiceNotice.ready()
        Task { if await whenReady() { logger.info("ready to serve client requests") } }
        for await _ in signals {}
        sources.cancel()
        ServiceNotice.stopping()
    }
}
