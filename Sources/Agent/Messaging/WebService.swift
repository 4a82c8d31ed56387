import GRPC
import NIOCore
import TLS

/// Answers the HTTP requests of one event loop, each in a task that ends when its client leaves.
final class WebService: RPCLoopService {
    private let mostRequests: Int
    private let answer: @Sendable (WebRequest) async throws -> WebReply
    private var openRequests = 0
    /// Gets each request first, and returns whether it answers that itself.
    var divert: (HTTPExchange) -> Bool = { _ in false }

    init(mostRequests: Int, answer: @escaping @Sendable (WebRequest) async throws -> WebReply) {
        self.mostRequests = mostRequests
        self.answer = answer
    }

    func handle(_ batch: [RPCEvent]) {}

    func handleHTTP(_ exchange: HTTPExchange) {
        if divert(exchange) { return }
        guard openRequests < mostRequests else {
            return send(WebReply(503, error: "too many requests are open; try again"), to: exchange)
        }
        openRequests += 1
        let reply = exchange.eventLoop.makePromise(of: WebReply.self)
        let task = reply.completeWithTask { [answer] in
            do {
                var request = try WebRequest(exchange.method, exchange.uri, body: Array(buffer: exchange.body))
                request.holder = exchange.clientIdentity?.holder
                request.authorization = exchange.header("authorization")
                return try await answer(request)
            } catch { return WebReply(error) }
        }
        // A long poll that outlived its worker would claim a message for nobody.
        exchange.whenClosed { task.cancel() }
        reply.futureResult.assumeIsolated().whenSuccess { reply in
            self.openRequests -= 1
            self.send(reply, to: exchange)
        }
    }

    private func send(_ reply: WebReply, to exchange: HTTPExchange) {
        exchange.respond(
            status: reply.status, headers: [("content-type", "application/json"), ("cache-control", "no-store")],
            body: ByteBuffer(bytes: reply.body))
    }
}
