import NIOCore

/// Writes what its channel reads to another channel of the same loop. The other channel is read only while this
/// channel can be written, so a slow side costs no memory.
final class Splice: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let other: any Channel

    private init(to other: any Channel) { self.other = other }

    /// Joins a client that is not active yet and a member that is not read yet.
    static func join(_ client: any Channel, _ member: any Channel) throws {
        client.closeFuture.whenComplete { _ in closeAfterWrites(member, .all) }
        member.closeFuture.whenComplete { _ in closeAfterWrites(client, .all) }
        for (channel, other) in [(client, member), (member, client)] {
            try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
            try channel.syncOptions?.setOption(.tcpOption(.tcp_nodelay), value: 1)
            try channel.syncOptions?.setOption(.socketOption(.so_keepalive), value: 1)
            try channel.pipeline.syncOperations.addHandler(Splice(to: other))
        }
    }

    private static func closeAfterWrites(_ channel: any Channel, _ mode: CloseMode) {
        channel.writeAndFlush(ByteBuffer()).whenComplete { _ in channel.close(mode: mode, promise: nil) }
    }

    func channelActive(context: ChannelHandlerContext) { channelWritabilityChanged(context: context) }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        // This fails only if the other channel has closed, which closes this channel too.
        try? other.syncOptions?.setOption(.autoRead, value: context.channel.isWritable)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { other.write(unwrapInboundIn(data), promise: nil) }

    func channelReadComplete(context: ChannelHandlerContext) { other.flush() }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed { Self.closeAfterWrites(other, .output) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
