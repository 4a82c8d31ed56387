import GRPC
import NIOCore
import NIOPosix
import Prometheus
import TLS

/// # StatusPages: `/metrics` and `/health` for programs that have no other pages
///
/// The program gives its own figures, and those of the process are added here.
package final class StatusPages: RPCLoopService, Sendable {
    private let trouble: @Sendable () -> StaticString?
    private let metrics: @Sendable () async -> MetricsPage
    private let hasLocalMetrics: Bool

    /// - Parameters:
    ///   - hasLocalMetrics: serves `/metrics` only on loopback, for a plain port in a secure cluster.
    ///   - trouble: returns why the program cannot do its work, in words without quotes; nil if it can.
    package init(
        hasLocalMetrics: Bool = false, trouble: @escaping @Sendable () -> StaticString? = { nil },
        metrics: @escaping @Sendable () async -> MetricsPage
    ) {
        self.hasLocalMetrics = hasLocalMetrics
        self.trouble = trouble
        self.metrics = metrics
    }

    /// Serves the pages on a port of their own until the process ends.
    package func listen(host: String, port: Int) async throws {
        var options = RPCServerOptions()
        options.maxConnections = 128
        options.maxHTTPBodyBytes = 1_024
        let group = MultiThreadedEventLoopGroup.singleton
        try await RPCServer(group: group, methods: [], options: options) { _ in self }
            .listen(host: host == "localhost" ? "127.0.0.1" : host, port: port)
    }

    /// There are no gRPC methods, so no call comes.
    package func handle(_ batch: [RPCEvent]) {}

    package func handleHTTP(_ exchange: HTTPExchange) {
        @Sendable func answer(_ status: Int, _ type: String, _ text: String) {
            let headers = [("content-type", type), ("allow", "GET, HEAD")]
            exchange.respond(status: status, headers: headers, body: ByteBuffer(string: text))
        }
        guard ["GET", "HEAD"].contains(exchange.method) else { return answer(405, "text/plain", "only GET\n") }
        switch exchange.uri.prefix(while: { $0 != "?" }) {
        case "/health":
            guard let reason = trouble() else { return answer(200, "application/json", #"{"health":"true"}"# + "\n") }
            answer(503, "application/json", #"{"health":"false","reason":"\#(reason)"}"# + "\n")
        case "/metrics" where hasLocalMetrics && exchange.remoteAddress?.isOfThisMachine != true:
            answer(403, "text/plain", "the cluster is secure, so these metrics are served only on loopback\n")
        case "/metrics":
            Task {
                var page = await metrics()
                page.addProcess()
                exchange.eventLoop.execute { [page] in answer(200, MetricsPage.contentType, page.text) }
            }
        default: answer(404, "text/plain", "there are /health and /metrics\n")
        }
    }
}
