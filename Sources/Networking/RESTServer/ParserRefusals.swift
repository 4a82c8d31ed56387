internal import HTTPTypes
internal import NIOCore
internal import NIOHTTP1
internal import NIOHTTPTypes
import REST

/// Gives the answer to an unreadable request a ``Problem`` as its body.
///
/// Hummingbird sends an empty 400 after the answers to earlier requests. Replacing that one keeps their order.
final class ParserRefusals: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPRequestPart
    typealias OutboundIn = HTTPResponsePart
    typealias OutboundOut = HTTPResponsePart

    /// The limit of the URL, and of each header.
    static let mostFieldBytes = 32 << 10
    static let mostHeadBytes = 64 << 10
    static let mostHeaders = 200

    private var failure: HTTPParserError?

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if failure == nil { failure = error as? HTTPParserError }
        context.fireErrorCaught(error)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        // Each refusal of a route has a content type.
        guard let failure, case .head(let response) = unwrapOutboundIn(data), response.status.code == 400,
            response.headerFields[.contentType] == nil
        else { return context.write(data, promise: promise) }
        let reply = Reply(Self.problem(for: failure))
        guard case .bytes(let bytes) = reply.body else { return context.write(data, promise: promise) }
        var headers: [String: String] = reply.headers
        headers["content-length"] = "\(bytes.count)"
        headers["connection"] = "close"
        context.write(wrapOutboundOut(ReplyWriter.head(status: reply.status, headers: headers)), promise: nil)
        context.write(wrapOutboundOut(.body(ByteBuffer(bytes: bytes))), promise: promise)
    }

    /// The parser does not say whether the URL or a header was too long, so the status is neither 414 nor 431.
    private static func problem(for failure: HTTPParserError) -> Problem {
        guard case .headerOverflow = failure else {
            return Problem(400, "the request is not valid HTTP/1.1; check its first line and its headers")
        }
        let each = "at most \(mostFieldBytes) bytes in the URL and in each header"
        let all = "\(mostHeadBytes) bytes in all, and \(mostHeaders) headers"
        return Problem(400, "the URL or the headers are too long; send \(each), \(all)", cause: .init(.tooLarge))
    }
}
