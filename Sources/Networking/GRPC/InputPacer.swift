import NIOCore

/// Passes a connection's input on in small portions, so that the event loop serves its other sockets in between.
///
/// One read of a socket may hold thousands of calls, and parsing them at once takes the loop many milliseconds. The
/// socket is not read while input waits here.
final class InputPacer: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = NIOAny

    /// Input is portioned until this time, and passes whole afterwards.
    var pacesUntil = NIODeadline.distantPast

    private let portionBytes: Int
    private let turn: LaterTurn
    private var context: ChannelHandlerContext?
    private var unread = CircularBuffer<ByteBuffer>()
    private var awaitsTurn = false
    private var readIsPending = false

    init(portionBytes: Int, turn: LaterTurn) {
        self.portionBytes = portionBytes
        self.turn = turn
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) {
        unread.removeAll()
        self.context = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !unread.isEmpty || .now() < pacesUntil else { return context.fireChannelRead(data) }
        unread.append(unwrapInboundIn(data))
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if !awaitsTurn { passPortion() }
    }

    func read(context: ChannelHandlerContext) {
        if unread.isEmpty { context.read() } else { readIsPending = true }
    }

    private func passPortion() {
        guard let context else { return }
        awaitsTurn = false
        if var bytes = unread.popFirst() {
            let portion = .now() < pacesUntil ? bytes.readSlice(length: portionBytes) : nil
            if portion != nil, bytes.readableBytes > 0 { unread.prepend(bytes) }
            context.fireChannelRead(wrapInboundOut(portion ?? bytes))
        }
        context.fireChannelReadComplete()
        if !unread.isEmpty {
            awaitsTurn = true
            turn.add(on: context.eventLoop) { self.passPortion() }
        } else if exchange(&readIsPending, with: false) {
            context.read()
        }
    }
}
