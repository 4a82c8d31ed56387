import Logging
import MemberIdentity
import NIOCore
import NIOPosix
import StatusPages
import Synchronization
import TLS
import Transport

/// The server of `gulpd gateway start`: passes each TCP connection on to one endpoint, without reading it.
public final class TCPGateway: Sendable {
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let rotation: Mutex<EndpointRotation>
    private let logger: Logger
    private let connections = Atomic(0)
    private let refusals = Atomic(0)
    private let failures: Mutex<[String: Int]>
    /// Checks an endpoint's certificate before its first use and after each failure; nil for no check.
    private let tls: TLSClient?
    private let verified = Mutex<Set<MemberURL>>([])

    /// Listens on the command's address.
    /// - Parameter tls: how the endpoints' certificates are checked; nil to use the endpoints unchecked.
    /// - Throws: `ConfigurationError` if the address cannot be bound; `TLSError`.
    public init(_ command: ProxyCommand, endpoints: [MemberURL], tls: TLSClientSettings?, logger: Logger) async throws {
        self.tls = try tls.map { try TLSClient($0, logger: logger) }
        rotation = Mutex(EndpointRotation(endpoints, retryDelay: command.retryDelay))
        failures = Mutex(Dictionary(endpoints.map { ("\($0)", 0) }, uniquingKeysWith: +))
        self.logger = logger
        let url = command.listenURL
        do {
            _ = try await ServerBootstrap(group: group)
                .serverChannelOption(.backlog, value: 4096)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelInitializer { client in
                    // The client is not read until this succeeds, and is closed if it fails.
                    self.connect(client, to: self.rotation.withLock { $0.nextOrder(at: .now) }[...])
                }
                .bind(host: url.host == "localhost" ? "127.0.0.1" : url.host, port: url.port).get()
        } catch {
            await stop()
            throw ConfigurationError("--listen-addr: cannot listen on \(url): \(describeNetworkError(error))")
        }
        guard let pages = command.metricsURL else { return }
        do { try await StatusPages(metrics: metrics).listen(host: pages.host, port: pages.port) } catch {
            await stop()
            throw ConfigurationError("--metrics-addr: cannot listen on \(pages): \(describeNetworkError(error))")
        }
    }

    private func metrics() -> MetricsPage {
        var page = MetricsPage()
        page.add(
            "gulpd_gateway_connections", .gauge, "Open connections of clients.", connections.load(ordering: .relaxed))
        page.add(
            "gulpd_gateway_refusals_total", .counter, "Connections that were closed because no endpoint answered.",
            refusals.load(ordering: .relaxed))
        page.add(
            "gulpd_gateway_endpoint_failures_total", .counter, "Failed attempts to reach an endpoint.",
            failures.withLock { $0 }.sorted(by: <).map { ([("endpoint", $0.key)], $0.value) })
        return page
    }

    /// Closes the port and all connections.
    public func stop() async { try? await group.shutdownGracefully() }

    private func connect(_ client: any Channel, to endpoints: ArraySlice<MemberURL>) -> EventLoopFuture<Void> {
        guard let endpoint = endpoints.first else {
            refusals.add(1, ordering: .relaxed)
            return client.eventLoop.makeFailedFuture(ChannelError.eof)
        }
        return verify(endpoint, for: client)
            .flatMap { self.dial(endpoint, for: client) { try $0.syncOptions?.setOption(.autoRead, value: false) } }
            .flatMapThrowing { member in
                self.rotation.withLock { $0.recordSuccess(of: endpoint) }
                try Splice.join(client, member)
                self.connections.add(1, ordering: .relaxed)
                client.closeFuture.whenComplete { _ in self.connections.subtract(1, ordering: .relaxed) }
            }
            .flatMapError { error in
                self.verified.withLock { _ = $0.remove(endpoint) }
                self.failures.withLock { $0["\(endpoint)", default: 0] += 1 }
                if self.rotation.withLock({ $0.recordFailure(of: endpoint, at: .now) }) {
                    self.logger.warning(
                        "the gateway cannot reach an endpoint",
                        metadata: ["endpoint": "\(endpoint)", "reason": "\(describeNetworkError(error))"])
                }
                return self.connect(client, to: endpoints.dropFirst())
            }
    }

    private func verify(_ endpoint: MemberURL, for client: any Channel) -> EventLoopFuture<Void> {
        guard let tls, !verified.withLock({ $0.contains(endpoint) }) else {
            return client.eventLoop.makeSucceededVoidFuture()
        }
        let verdict = client.eventLoop.makePromise(of: Void.self)
        dial(endpoint, for: client) { try CertificateCheck.add(to: $0, host: endpoint.host, tls, verdict: verdict) }
            .cascadeFailure(to: verdict)
        return verdict.futureResult.map { self.verified.withLock { _ = $0.insert(endpoint) } }
    }

    private func dial(
        _ endpoint: MemberURL, for client: any Channel, prepare: @escaping @Sendable (any Channel) throws -> Void
    ) -> EventLoopFuture<any Channel> {
        let listener = client.parent?.localAddress
        return ClientBootstrap(group: client.eventLoop)
            .connectTimeout(.seconds(2))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let listener { try channel.pipeline.syncOperations.addHandler(LoopGuard(listener: listener)) }
                    try prepare(channel)
                }
            }
            .connect(host: endpoint.host, port: endpoint.port)
    }
}
