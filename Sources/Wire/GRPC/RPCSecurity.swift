import NIOCore
import TLS

/// Whether a listener's connections use TLS.
public enum RPCSecurity: Sendable {
    case plain
    case tls(TLSServer)
    /// The first byte of each connection decides.
    case both(TLSServer)

    /// Adds the handlers that come before the protocol's.
    func prepare(_ channel: any Channel) throws {
        switch self {
        case .plain: break
        case .tls(let server): try server.secure(channel, offersHTTP2: true)
        case .both(let server): try channel.pipeline.syncOperations.addHandler(SchemeDetector(server))
        }
    }
}

/// Puts TLS in its own place if the connection begins with a handshake, and goes.
private final class SchemeDetector: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private let server: TLSServer

    init(_ server: TLSServer) { self.server = server }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let first = unwrapInboundIn(data).readableBytesView.first else { return }
        do {
            if first == TLSServer.firstByte {
                try server.secure(context.channel, offersHTTP2: true, position: .after(self))
            }
        } catch {
            return context.close(promise: nil)
        }
        context.fireChannelRead(data)
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }
}
