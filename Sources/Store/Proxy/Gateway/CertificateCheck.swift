import NIOCore
import TLS

/// Makes a handshake with an endpoint, to see whether a trusted authority vouches for it, and closes the connection.
final class CertificateCheck: ChannelInboundHandler {
    typealias InboundIn = NIOAny

    private let verdict: EventLoopPromise<Void>

    private init(_ verdict: EventLoopPromise<Void>) { self.verdict = verdict }

    /// Adds the check to a channel that is about to connect.
    static func add(to channel: any Channel, host: String, _ tls: TLSClient, verdict: EventLoopPromise<Void>) throws {
        try tls.secure(channel, host: host) { verdict.fail($0) }
        try channel.pipeline.syncOperations.addHandler(CertificateCheck(verdict))
    }

    func channelActive(context: ChannelHandlerContext) {
        let channel = context.channel
        let deadline = context.eventLoop.scheduleTask(in: .seconds(5)) { [verdict] in
            verdict.fail(ChannelError.connectTimeout(.seconds(5)))
        }
        verdict.futureResult.whenComplete { _ in
            deadline.cancel()
            channel.close(promise: nil)
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is TLSEstablished { verdict.succeed() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { verdict.fail(error) }

    func channelInactive(context: ChannelHandlerContext) { verdict.fail(ChannelError.eof) }
}
