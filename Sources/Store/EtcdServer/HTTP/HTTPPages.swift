import DiscoveryService
import GRPC
import NIOCore
import V2API

/// Serves HTTP/1.1 on the client port: the health pages, `/version`, `/metrics`, `/debug/vars`, discovery, the v2 API and the JSON API (``GatewayRoute``).
extension CallRouter {
    func handleHTTP(_ exchange: HTTPExchange) {
        let parts = exchange.uri.split(separator: "?", maxSplits: 1)
        let path = parts.first ?? "/"
        if GatewayRoute.isGateway(path) { return handleGateway(exchange, path: path) }
        if let v2, V2API.owns(path) { return v2.handle(exchange, by: self, as: .member) }
        let configuration = calls.member.configuration
        if handleDiscovery(exchange, path: path, configuration, as: .member(configuration.ownEndpoint)) { return }
        let isHealth = ["/health", "/livez", "/readyz"].contains { path == $0 || path.hasPrefix($0 + "/") }
        guard isHealth || ["/version", "/metrics", "/debug/vars"].contains(path) else { return notFound(exchange) }
        guard exchange.method == "GET" || exchange.method == "HEAD" else {
            exchange.respond(405, "text/plain; charset=utf-8", "Method Not Allowed\n", [("Allow", "GET")])
            return
        }
        if !isHealth, let refusal = calls.access.refusal(ofPage: exchange, isVersion: path == "/version") {
            return exchange.respond(refusal.status, "text/plain; charset=utf-8", refusal.text + "\n")
        }
        switch path {
        case "/version":
            exchange.respond(
                200, "application/json",
                #"{"etcdserver":"\#(VersionText.etcd)","etcdcluster":"\#(calls.member.status.etcdClusterVersion)"}"#)
        case "/debug/vars":
            let page = calls.member.status.debugVariables(memberID: calls.member.memberID.hexText)
            exchange.respond(200, "application/json; charset=utf-8", page)
        case "/metrics":
            calls.member.measureSize()
            let text = calls.member.metrics.page(
                calls.member.status, calls.member.overview, memberID: calls.member.memberID.hexText,
                quota: calls.member.quota)
            exchange.respond(200, MetricsPage.contentType, text)
        default:
            let query = QueryItems(parts.count > 1 ? parts[1] : "")
            if !healthPages.handle(exchange, path: path, query: query) { notFound(exchange) }
        }
    }

    private func notFound(_ exchange: HTTPExchange) {
        exchange.respond(404, "text/plain; charset=utf-8", "404 page not found\n")
    }
}

extension HTTPExchange {
    package func respond(_ status: Int, _ contentType: String, _ text: String, _ headers: [(String, String)] = []) {
        respond(
            status: status, headers: headers + [("Content-Type", contentType)],
            body: ByteBuffer(string: text))
    }
}

extension V2Service {
    /// Returns nil without `--enable-v2`.
    package convenience init?(_ configuration: MemberConfiguration) {
        guard let prefix = configuration.v2Prefix else { return nil }
        self.init(prefix: prefix, methods: APITable.methods.map(\.path), maxMessageBytes: configuration.maxReceiveBytes)
    }
}
