import GRPC
import Logging
import MemberIdentity
import Synchronization
import Trust
import V2API

/// Every HTTP request to a member or proxy passes here first. The gate answers those that the listener does not serve or
/// that ``BrowserPolicy`` refuses, and gives the others their CORS headers.
final class HTTPGate: Sendable {
    private let configuredBrowsers: BrowserPolicy
    private let trust: MachineTrust?
    private let servesJSON: Bool
    private let logger: Logger
    private let hasWarnedOfPages = Atomic(false)

    init(_ configuration: MemberConfiguration, logger: Logger) {
        self.logger = logger
        configuredBrowsers = configuration.browsers
        trust = configuration.trust
        servesJSON = configuration.servesJSON
    }

    /// In a secure cluster only the pages of listed origins may call.
    private var browsers: BrowserPolicy {
        guard let trust, trust.stage >= .closed else { return configuredBrowsers }
        var browsers = configuredBrowsers
        browsers.origins.remove("*")
        return browsers
    }

    /// Returns false if the request has been answered.
    func admits(_ exchange: HTTPExchange) -> Bool {
        guard let (status, text) = answer(to: exchange) else { return true }
        if text.isEmpty {
            exchange.respond(status: status)
        } else {
            exchange.respond(status, "text/plain; charset=utf-8", text)
        }
        return false
    }

    private func answer(to exchange: HTTPExchange) -> (status: Int, text: String)? {
        let path = exchange.uri.prefix { $0 != "?" }
        switch exchange.listenerRole {
        // A proxy knows only the advertised client URLs of its voter.
        case .grpc where path == V2API.expiryPath: break
        // Discovery URLs name an advertised client URL, so they must work there.
        case .grpc where path != "/new" && !DiscoveryProtocol.isToken(path.dropFirst().prefix { $0 != "/" }):
            return (404, "this port serves only gRPC; HTTP is served at --listen-client-http-urls\n")
        // As in etcd, any host may be named here, because probes call a machine by its address.
        case .status: return Self.isStatusPage(path) ? nil : (404, "404 page not found\n")
        case .all, .http, .grpc: break
        }
        if let refusal = checkBrowser(exchange) { return refusal }
        // A browser asks whether a page may call. The headers are the answer.
        if exchange.method == "OPTIONS" { return (200, "") }
        if !servesJSON, GatewayRoute.isGateway(path) { return (404, "404 page not found\n") }
        return nil
    }

    private static func isStatusPage(_ path: Substring) -> Bool {
        path == "/metrics" || ["/health", "/livez", "/readyz"].contains { path == $0 || path.hasPrefix($0 + "/") }
    }

    private func checkBrowser(_ exchange: HTTPExchange) -> (status: Int, text: String)? {
        let browsers = browsers
        let verdict = browsers.judge(
            isSecure: exchange.isSecure, hasCertificate: exchange.clientIdentity != nil, header: exchange.header)
        switch verdict {
        case .unknownHost:
            return (421, "the Host header is refused to prevent DNS rebinding; add the host to --host-whitelist\n")
        case .unknownOrigin: return (403, "pages of this origin may not call; add the origin to --cors\n")
        case .form: return (403, "a form of another site may not call; add its origin to --cors\n")
        case .serve(let origin):
            if let origin { exchange.addToAnswer(HTTPExchange.corsHeaders(allowing: origin)) }
            // A cache must not hand the answer for one origin to another.
            if browsers.origins != ["*"] { exchange.addToAnswer([("Vary", "Origin")]) }
            warnOnceOfUnlistedPage(exchange)
            return nil
        }
    }

    /// The default lets every page call, as etcd's does. The owner learns of it when the first one has.
    private func warnOnceOfUnlistedPage(_ exchange: HTTPExchange) {
        guard let origin = browsers.unlistedOrigin(isSecure: exchange.isSecure, header: exchange.header),
            !hasWarnedOfPages.exchange(true, ordering: .relaxed)
        else { return }
        logger.warning(
            "a web page has called the store, as any page may; list the trusted origins in --cors, or set --cors none",
            metadata: ["origin": "\(origin.prefix(200))"])
    }
}

extension HTTPExchange {
    /// The headers by which etcd lets the pages of an origin call.
    fileprivate static func corsHeaders(allowing origin: String) -> [(String, String)] {
        [
            ("Access-Control-Allow-Headers", "accept, content-type, authorization"),
            ("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"),
            ("Access-Control-Allow-Origin", origin),
        ]
    }
}
