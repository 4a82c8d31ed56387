import NIOCore
import NIOHTTP1

/// Gathers the parts of one answer.
final class AnswerReader: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPClientResponsePart

    private static let largestBodyBytes = 4 << 20
    private let promise: EventLoopPromise<WebClient.Answer>
    private var answer = WebClient.Answer(status: 0, headers: [:], body: [])

    init(_ promise: EventLoopPromise<WebClient.Answer>) { self.promise = promise }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            answer.status = Int(head.status.code)
            answer.headers = head.headers
        case .body(let bytes) where answer.body.count + bytes.readableBytes > Self.largestBodyBytes:
            errorCaught(context: context, error: WebClient.Failure.unacceptable("the answer is longer than 4 MiB"))
        case .body(let bytes): bytes.withUnsafeReadableBytes { answer.body += $0 }
        case .end: promise.succeed(answer)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        promise.fail(error)
        context.close(promise: nil)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        promise.fail(WebClient.Failure.unreachable("the connection was closed"))
    }
}
