import NIOCore

/// Fails a connection to a closed address before its first packet.
final class AddressCheck: ChannelOutboundHandler, Sendable {
    typealias OutboundIn = NIOAny

    private let isClosed: @Sendable (String) -> Bool

    init(isClosed: @escaping @Sendable (String) -> Bool) { self.isClosed = isClosed }

    func connect(context: ChannelHandlerContext, to address: SocketAddress, promise: EventLoopPromise<Void>?) {
        guard let text = address.ipAddress, isClosed(text) else {
            return context.connect(to: address, promise: promise)
        }
        promise?.fail(WebClient.Failure.unacceptable("the address \(text) is closed"))
    }
}
