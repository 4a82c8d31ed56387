import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import TLS

extension WebClient {
    typealias Connection = NIOAsyncChannel<HTTPClientResponsePart, HTTPClientRequestPart>

    func connect(to peer: Peer) async throws -> Connection {
        try await dial(peer).flatMapThrowing { try Self.speakHTTP(on: $0) }.get()
    }

    /// Opens the connection on which a request for `url` is sent.
    /// - Parameter timeout: the longest wait for the proxy's tunnel.
    func connect(
        to url: WebURL, through proxy: WebURL?, timeout: TimeAmount,
        onRejection: @escaping @Sendable (TLSError) -> Void
    ) async throws -> Connection {
        let tls = url.isSecure || proxy?.isSecure == true ? try tls() : nil
        @Sendable func secure(_ channel: any Channel, for hop: WebURL) throws {
            guard channel.isActive else { throw Failure.unreachable("the connection was closed") }
            if hop.isSecure { try tls?.secure(channel, host: hop.host, onFailure: onRejection) }
        }
        guard let proxy else {
            return try await dial(.tcp(host: url.host, port: url.port)).flatMapThrowing { channel in
                try secure(channel, for: url)
                return try Self.speakHTTP(on: channel)
            }.get()
        }
        let channel: any Channel
        do { channel = try await dial(.tcp(host: proxy.host, port: proxy.port)).get() } catch {
            guard case Failure.unreachable(let reason) = Self.classify(error) else { throw error }
            throw Failure.unreachable("the proxy \(proxy.hostAndPort): \(reason)")
        }
        do {
            try await channel.eventLoop.submit { try secure(channel, for: proxy) }.get()
            if url.isSecure { try await Tunnel.open(to: url, through: proxy, on: channel, timeout: timeout) }
            return try await channel.eventLoop.submit {
                try secure(channel, for: url)
                return try Self.speakHTTP(on: channel)
            }.get()
        } catch {
            channel.close(promise: nil)
            throw error
        }
    }

    /// Whether a port accepts a TCP connection. It uses no proxy, and sends nothing.
    package func canConnect(toHost host: String, port: Int) async -> Bool {
        guard let channel = try? await dial(.tcp(host: host, port: port)).get() else { return false }
        channel.close(promise: nil)
        return true
    }

    func dial(_ peer: Peer) -> EventLoopFuture<any Channel> {
        var bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(connectTimeout)
            .channelInitializer { [isClosed] channel in
                isClosed.map { channel.pipeline.addHandler(AddressCheck(isClosed: $0)) }
                    ?? channel.eventLoop.makeSucceededVoidFuture()
            }
        if let packetMark {
            let option = ChannelOptions.Types.SocketOption(level: .socket, name: NIOBSDSocket.Option(rawValue: SO_MARK))
            bootstrap = bootstrap.channelOption(option, value: .init(truncatingIfNeeded: packetMark))
        }
        return switch peer {
        case .unix(let path): bootstrap.connect(unixDomainSocketPath: path)
        case .tcp(let host, let port): bootstrap.connect(host: host, port: port)
        }
    }

    private static func speakHTTP(on channel: any Channel) throws -> Connection {
        guard channel.isActive else { throw Failure.unreachable("the connection was closed") }
        try channel.pipeline.syncOperations.addHTTPClientHandlers()
        return try Connection(wrappingChannelSynchronously: channel)
    }
}
