import NIOCore
import NIOHTTP1

/// Sends one request at a time on a kept connection, and gathers its answer. It closes a connection that cannot take another.
final class AnswerReader: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    struct Request: Sendable {
        var head: HTTPRequestHead
        var body: [UInt8]
        var patience: TimeAmount
        var limitMebibytes: Int
    }

    private var pending: (request: Request, promise: EventLoopPromise<WebClient.Answer>)?
    private var answer = WebClient.Answer.empty
    private var isReusable = false
    private var timer: Scheduled<Void>?

    /// The caller closes the channel if the promise fails.
    func send(_ request: Request, on channel: any Channel, answering promise: EventLoopPromise<WebClient.Answer>) {
        pending = (request, promise)
        restartTimer(on: channel.eventLoop)
        // A failed write closes the channel. The server's answer may arrive before that, and says more.
        channel.write(HTTPClientRequestPart.head(request.head), promise: nil)
        if !request.body.isEmpty {
            channel.write(HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: request.body))), promise: nil)
        }
        channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let (request, promise) = pending else { return context.close(promise: nil) }
        restartTimer(on: context.eventLoop)
        switch unwrapInboundIn(data) {
        case .head(let head):
            answer.status = Int(head.status.code)
            answer.headers = head.headers
            // A server that refuses a body may not have read all of it.
            isReusable = head.isKeepAlive && (request.body.isEmpty || answer.status / 100 == 2)
        case .body(let bytes):
            do { try answer.append(.body(bytes), limitMebibytes: request.limitMebibytes) } catch {
                errorCaught(context: context, error: error)
            }
        case .end:
            let whole = answer
            reset()
            if !isReusable { context.close(promise: nil) }
            promise.succeed(whole)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        fail(error)
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        fail(WebClient.Failure.unreachable("the connection was closed"))
    }

    private func fail(_ error: any Error) {
        let promise = pending?.promise
        reset()
        promise?.fail(error)
    }

    private func reset() {
        pending = nil
        answer.body = []
        timer?.cancel()
        timer = nil
    }

    private func restartTimer(on loop: any EventLoop) {
        guard let (request, promise) = pending else { return }
        timer?.cancel()
        timer = loop.scheduleTask(in: request.patience) { promise.fail(WebClient.Failure.timedOut) }
    }
}
