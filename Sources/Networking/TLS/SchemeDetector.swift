import NIOCore

extension TLSServer {
    /// Adds TLS to the channel's pipeline if the connection begins with a handshake. Any other connection stays plain.
    package func secureIfAsked(_ channel: any Channel, offersHTTP2: Bool = false) throws {
        try channel.pipeline.syncOperations.addHandler(SchemeDetector(self, offersHTTP2: offersHTTP2))
    }
}

/// Looks at a connection's first byte, puts TLS in its own place if that begins a handshake, and leaves the pipeline.
private final class SchemeDetector: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private let server: TLSServer
    private let offersHTTP2: Bool

    init(_ server: TLSServer, offersHTTP2: Bool) {
        self.server = server
        self.offersHTTP2 = offersHTTP2
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let first = unwrapInboundIn(data).readableBytesView.first else { return }
        do {
            if first == TLSServer.firstByte {
                try server.secure(context.channel, offersHTTP2: offersHTTP2, position: .after(self))
            }
        } catch {
            return context.close(promise: nil)
        }
        context.fireChannelRead(data)
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }
}
