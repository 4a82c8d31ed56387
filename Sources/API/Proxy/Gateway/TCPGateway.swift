import Discovery
import Logging
import NIOCore
import NIOPosix
import Synchronization
import Transport

/// The server of `gulpd gateway start`: passes each TCP connection on to one endpoint, without reading it.
public final class TCPGateway: Sendable {
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let rotation: Mutex<EndpointRotation>
    private let logger: Logger

    /// Listens on the command's address.
    /// - Throws: `ConfigurationError` if the address cannot be bound.
    public init(_ command: ProxyCommand, endpoints: [MemberURL], logger: Logger) async throws {
        rotation = Mutex(EndpointRotation(endpoints, retryDelay: command.retryDelay))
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
    }

    /// Closes the port and all connections.
    public func stop() async { try? await group.shutdownGracefully() }

    private func connect(_ client: any Channel, to endpoints: ArraySlice<MemberURL>) -> EventLoopFuture<Void> {
        guard let endpoint = endpoints.first else { return client.eventLoop.makeFailedFuture(ChannelError.eof) }
        return ClientBootstrap(group: client.eventLoop)
            .connectTimeout(.seconds(2))
            .channelOption(.autoRead, value: false)
            .connect(host: endpoint.host, port: endpoint.port)
            .flatMapThrowing { member in
                self.rotation.withLock { $0.recordSuccess(of: endpoint) }
                try Splice.join(client, member)
            }
            .flatMapError { error in
                if self.rotation.withLock({ $0.recordFailure(of: endpoint, at: .now) }) {
                    self.logger.warning(
                        "the gateway cannot reach an endpoint",
                        metadata: ["endpoint": "\(endpoint)", "reason": "\(describeNetworkError(error))"])
                }
                return self.connect(client, to: endpoints.dropFirst())
            }
    }
}
