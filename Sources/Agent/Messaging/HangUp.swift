import NIOCore

/// Closes a connection as soon as its client stops sending.
///
/// The server would wait some seconds, in case the client still reads. But a killed worker looks the same, and its long poll
/// would then hide the next message for the whole visibility time.
final class HangUp: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard event as? ChannelEvent == .inputClosed else { return context.fireUserInboundEventTriggered(event) }
        context.close(promise: nil)
    }
}
