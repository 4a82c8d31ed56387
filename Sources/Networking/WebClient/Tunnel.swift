import NIOCore
import NIOHTTP1

/// Asks a proxy for a tunnel by CONNECT (RFC 9110, 9.3.6).
enum Tunnel {
    /// Returns when the channel's bytes go to the host of `url`. The caller closes the channel after a failure.
    static func open(to url: WebURL, through proxy: WebURL, on channel: any Channel, timeout: TimeAmount) async throws {
        let head = HTTPRequestHead(
            version: .http1_1, method: .CONNECT, uri: url.hostAndPort,
            headers: HTTPHeaders([("Host", url.hostAndPort)] + proxy.proxyHeaders))
        let answer: EventLoopFuture<Int> = channel.eventLoop.flatSubmit {
            let promise = channel.eventLoop.makePromise(of: Int.self)
            do {
                guard channel.isActive else { throw StatusReader.closed }
                let pipeline = channel.pipeline.syncOperations
                try pipeline.addHandler(HTTPRequestEncoder(), name: "encoder")
                try pipeline.addHandler(ByteToMessageHandler(HTTPResponseDecoder()), name: "decoder")
                try pipeline.addHandler(StatusReader(promise), name: "reader")
                channel.write(HTTPClientRequestPart.head(head), promise: nil)
                channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
            } catch { promise.fail(error) }
            let timer = channel.eventLoop.scheduleTask(in: timeout) {
                promise.fail(WebClient.Failure.unreachable("the proxy \(proxy.hostAndPort) does not answer in time"))
            }
            return promise.futureResult.always { _ in timer.cancel() }
        }
        let status = try await withTaskCancellationHandler {
            try await answer.get()
        } onCancel: {
            channel.close(promise: nil)
        }
        // A proxy answers 502 to 504 while the host is down, so a later attempt may succeed.
        guard status < 500 else {
            throw WebClient.Failure.unreachable("the proxy \(proxy.hostAndPort) answers CONNECT with HTTP \(status)")
        }
        guard status / 100 == 2 else { throw ProxyError(proxy, refuses: url, status: status) }
        for name in ["reader", "decoder", "encoder"] { try await channel.pipeline.removeHandler(name: name).get() }
    }
}

/// Reads the status of the proxy's answer.
private final class StatusReader: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPClientResponsePart

    static let closed = WebClient.Failure.unreachable("the proxy has closed the connection")
    private let promise: EventLoopPromise<Int>

    init(_ promise: EventLoopPromise<Int>) { self.promise = promise }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if case .head(let head) = unwrapInboundIn(data) { promise.succeed(Int(head.status.code)) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { promise.fail(error) }

    func handlerRemoved(context: ChannelHandlerContext) { promise.fail(Self.closed) }
}
