import NIOCore
import NIOPosix
import TLS

/// A TLS handshake with an ingress node, as a browser on this computer would make it. No request follows.
struct Handshake: Hashable, Sendable {
    enum Outcome: Hashable, Sendable {
        case trusted
        case rejected(TLSError.Reason)
        /// The connection failed or ended, or the ingress node took too long.
        case unfinished
    }

    private final class Listener: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private let outcome: EventLoopPromise<Outcome>

        init(_ outcome: EventLoopPromise<Outcome>) { self.outcome = outcome }

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if event is TLSEstablished { outcome.succeed(.trusted) }
        }
    }

    private static let patience = TimeAmount.seconds(5)

    /// The name of the certificate, which may have a star.
    var host: String
    /// The ingress node's address, as the cluster names it.
    var door: String
    var outcome = Outcome.unfinished

    /// Returns the handshake with its outcome.
    func made(at ip: String, port: Int, by client: TLSClient) async -> Handshake {
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        guard let address = try? SocketAddress(ipAddress: ip, port: port),
            let channel = try? await ClientBootstrap(group: loop).connectTimeout(Self.patience).connect(to: address)
                .get()
        else { return self }
        // The first outcome counts, and a promise ignores later ones.
        let outcome = loop.makePromise(of: Outcome.self)
        let timer = loop.scheduleTask(in: Self.patience) { outcome.succeed(.unfinished) }
        channel.closeFuture.whenComplete { _ in outcome.succeed(.unfinished) }
        let name = OutsideView.example(of: host)
        loop.submit {
            try client.secure(channel, host: name) { outcome.succeed(.rejected($0.reason)) }
            try channel.pipeline.syncOperations.addHandler(Listener(outcome))
        }.whenFailure { _ in outcome.succeed(.unfinished) }
        var made = self
        made.outcome = (try? await outcome.futureResult.get()) ?? .unfinished
        timer.cancel()
        channel.close(promise: nil)
        return made
    }
}
