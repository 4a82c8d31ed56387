import NIOCore
import TLS

/// The first handler of an accepted connection after the transport's: tells HTTP/2 (by its preface,
/// RFC 9113, 3.4) from HTTP/1.1, puts the protocol's handlers in its place and goes.
final class ProtocolDetector: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)

    enum Verdict: Equatable { case undecided, http2, http1 }

    /// Detects the protocol from the first bytes of a connection.
    static func judge(_ bytes: ByteBuffer) -> Verdict {
        guard bytes.readableBytesView.prefix(preface.count).elementsEqual(preface.prefix(bytes.readableBytes)) else {
            return .http1
        }
        return bytes.readableBytes >= preface.count ? .http2 : .undecided
    }

    /// Whether a HEADERS frame begins among the frames behind the preface, or these are too many to wait for one.
    static func hasRequest(_ bytes: ByteBuffer) -> Bool {
        var position = bytes.readerIndex + preface.count
        // A frame begins with 3 bytes of length and 1 of type, and its header has 9. (RFC 9113, 4.1.)
        while let lengthAndType = bytes.getInteger(at: position, as: UInt32.self) {
            if lengthAndType & 0xff == 1 { return true }
            position += 9 + Int(lengthAndType >> 8)
        }
        return bytes.readableBytes > 4096
    }

    /// While clients are turned away, a gRPC client waits this long for the settings. Tools still get a status in time.
    private static let holdingTime = TimeAmount.seconds(1)

    private let loop: RPCLoop
    private var peer: Peer
    private var received = ByteBuffer()
    private var context: ChannelHandlerContext?
    private var timeout: Scheduled<Void>?
    private var isDecided = false
    private var isHolding = false
    var held = HeldBytes()

    init(loop: RPCLoop, remoteAddress: SocketAddress?, role: ListenerRole = .all, isOwnProcess: Bool = false) {
        self.loop = loop
        peer = Peer(address: remoteAddress, identity: nil, listenerRole: role, isOwnProcess: isOwnProcess)
    }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        loop.add(self)
        timeout = context.eventLoop.assumeIsolated().scheduleTask(in: loop.options.detectionTimeout) { self.abort() }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        timeout?.cancel()
        self.context = nil
        loop.remove(self)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let established = event as? TLSEstablished {
            peer.identity = established.identity
            peer.isSecure = true
        }
        context.fireUserInboundEventTriggered(event)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        received.writeBuffer(&bytes)
        guard !isDecided else { return }
        let verdict = Self.judge(received)
        guard verdict != .undecided else { return }
        // gRPC clients wait for the settings before their first call. Probes and scrapers send their request at once.
        if verdict == .http2, loop.refusesCall != nil, !peer.isOwnProcess, !Self.hasRequest(received) {
            return hold(context)
        }
        decide(verdict, in: context)
    }

    private func hold(_ context: ChannelHandlerContext) {
        guard !isHolding else { return }
        isHolding = true
        timeout?.cancel()
        timeout = context.eventLoop.assumeIsolated().scheduleTask(in: Self.holdingTime) { [self] in
            if let context = self.context, !isDecided { decide(.http2, in: context) }
        }
    }

    private func decide(_ verdict: Verdict, in context: ChannelHandlerContext) {
        isDecided = true
        do {
            try install(verdict, in: context)
        } catch {
            context.close(promise: nil)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    private func install(_ verdict: Verdict, in context: ChannelHandlerContext) throws {
        let pipeline = context.pipeline.syncOperations
        switch verdict {
        case .undecided: return
        case .http2:
            let connection = ServerConnection(loop: loop, peer: peer)
            loop.add(connection)
            try pipeline.addHandler(connection)
            connection.awaitSettings()
        case .http1:
            let connection = HTTP1Connection(loop: loop, peer: peer)
            loop.add(connection)
            try pipeline.addHandler(connection)
        }
        context.fireChannelRead(NIOAny(received))
        context.fireChannelReadComplete()
        received = ByteBuffer()
        pipeline.removeHandler(self, promise: nil)
    }
}

extension ProtocolDetector: ServedConnection {
    func beginShutdown() { abort() }
    func abort() { context?.close(promise: nil) }
}
