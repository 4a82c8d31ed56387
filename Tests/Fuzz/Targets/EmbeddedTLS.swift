import Foundation
import NIOCore
import NIOEmbedded

@testable import TLS

/// A TLS client and a server that verify each other, joined in memory.
public final class EmbeddedTLS {
    /// One end, and what its handlers above TLS have seen.
    public final class End: ChannelInboundHandler {
        public typealias InboundIn = ByteBuffer

        public let channel = EmbeddedChannel()
        public private(set) var received = ByteBuffer()
        public private(set) var identity: TLSIdentity?
        public private(set) var failure: TLSError?
        /// The sizes of the writes that have left this end.
        public fileprivate(set) var sent: [Int] = []

        public func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            received.writeImmutableBuffer(unwrapInboundIn(data))
        }

        public func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if let established = event as? TLSEstablished { identity = established.identity }
        }

        public func errorCaught(context: ChannelHandlerContext, error: any Error) { failure = error as? TLSError }
    }

    public let client = End()
    public let server = End()

    /// Both sides keep the last good files, so the folder can go at once.
    private static let sides = Result {
        let folder = NSTemporaryDirectory() + "embedded-tls-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let keyPair = try SelfSignedCertificate.keyPair(in: folder, hosts: ["127.0.0.1"], years: 1)
        var listening = TLSServerSettings(keyPair: keyPair)
        listening.authoritiesFile = keyPair.certificateFile
        let server = try TLSServer(listening, logger: nil, workers: nil, resolver: .system)
        let clients = try [TLSVersion.tls13, .tls12].map { version in
            var dialling = TLSClientSettings()
            dialling.keyPair = keyPair
            dialling.authoritiesFile = keyPair.certificateFile
            dialling.protocols.maximumVersion = version
            return try TLSClient(dialling)
        }
        return (server: server, tls13: clients[0], tls12: clients[1])
    }

    public init(_ version: TLSVersion) throws {
        let sides = try Self.sides.get()
        try sides.server.secure(server.channel, offersHTTP2: true)
        try (version == .tls13 ? sides.tls13 : sides.tls12).secure(client.channel, host: "127.0.0.1", offersHTTP2: true)
        for end in [server, client] {
            try end.channel.pipeline.syncOperations.addHandler(end)
            try end.channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        }
    }

    deinit {
        for end in [server, client] { _ = try? end.channel.finish(acceptAlreadyClosed: true) }
    }

    /// Carries bytes both ways until none is left.
    /// - Parameter tamper: may change the bytes on their way, and returns the pieces in which they arrive.
    public func carry(tamper: (ByteBuffer) -> [ByteBuffer] = { [$0] }) throws {
        var hasMoved = true
        while hasMoved {
            hasMoved = false
            for (from, to) in [(client, server), (server, client)] {
                from.channel.embeddedEventLoop.run()
                while let bytes = try from.channel.readOutbound(as: ByteBuffer.self) {
                    hasMoved = true
                    if bytes.readableBytes > 0 { from.sent.append(bytes.readableBytes) }
                    for piece in tamper(bytes) where to.channel.isActive { to.channel.pipeline.fireChannelRead(piece) }
                }
            }
        }
    }
}
