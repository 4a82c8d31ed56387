internal import HTTPTypes
internal import HummingbirdCore
import Logging
internal import NIOCore
internal import NIOHTTPTypes
import REST
import Synchronization
import TLS

/// Gives requests to the table and sends its replies.
final class Responder: Sendable {
    let configuration: RESTServer.Configuration
    let logger: Logger
    private let table: RouteTable
    private let metrics: RequestMetrics
    private let browsers: BrowserPolicy
    private let streams = Mutex<[ObjectIdentifier: any Channel]>([:])

    init(table: RouteTable, configuration: RESTServer.Configuration, metrics: RequestMetrics, logger: Logger) {
        self.table = table
        self.configuration = configuration
        self.metrics = metrics
        self.logger = logger
        browsers = BrowserPolicy(allowedOrigins: configuration.allowedOrigins)
    }

    /// An error closes the connection.
    func respond(to request: Request, on channel: any Channel) async throws {
        let start = ContinuousClock.now
        let head = head(of: request, on: channel)
        let writer = ReplyWriter(channel: channel, stallTimeout: TimeAmount(configuration.idleTimeout))
        let body = BodyReader(request, from: head.peer, writer: writer)
        let (reply, route) = await answer(head, body, on: channel)
        metrics.count(route, status: reply.status, duration: .now - start)
        logger.debug(
            "answered \(head.method) \(head.path)", metadata: ["status": "\(reply.status)", "peer": "\(head.peer)"])

        var headers = browsers.headers(of: reply, to: head)
        configuration.doors?.amend(&headers, of: reply, to: head)
        // NIO reads no further request after the offer of an upgrade, even if the offer is ignored.
        let isLast =
            body.isWithheld || head.headers["connection"]?.lowercased() == "close" || head.headers["upgrade"] != nil
        if isLast { headers["connection"] = "close" }
        try await send(reply, headers: headers, to: head, by: writer)
        if isLast { channel.close(mode: .output, promise: nil) }
    }

    /// Closes the connections of all events and downloads.
    func endStreams() {
        for channel in streams.withLock({ Array($0.values) }) { channel.close(promise: nil) }
    }

    private func head(of request: Request, on channel: any Channel) -> CallHead {
        var headers: [String: String] = [:]
        for field in request.headers {
            let name = field.name.canonicalName
            headers[name] = headers[name].map { $0 + (name == "cookie" ? "; " : ", ") + field.value } ?? field.value
        }
        let host = request.head.authority ?? configuration.listen.description
        headers["host"] = host
        let peer = ForwardedFor.client(
            peer: channel.remoteAddress?.ipAddress ?? "", header: headers["x-forwarded-for"],
            proxies: configuration.trustedProxies)
        var head = CallHead(
            method: request.method.rawValue, target: request.head.path ?? "", headers: headers, peer: peer,
            baseURL: configuration.publicURL ?? "\(configuration.scheme)://\(host)")
        configuration.doors?.amend(&head, host: host)
        return head
    }

    private func answer(_ head: CallHead, _ body: BodyReader, on channel: any Channel) async -> (
        reply: Reply, route: Route?
    ) {
        if let port = configuration.clusterPort, !port.admits(await channel.tlsIdentity?.holder, head.path) {
            return (ClusterPort.refusal, nil)
        }
        guard configuration.serves(hostHeader: head.headers["host"] ?? "") else {
            let reason = "the Host header is refused to prevent DNS rebinding; add the host to --host-whitelist"
            return (Reply(Problem.forbidden(reason)), nil)
        }
        if let reply = browsers.intercept(head) { return (reply, nil) }
        return await table.answer(head, readBody: body.read, identify: body.identify) { [logger] error in
            logger.error("failed to answer \(head.method) \(head.path)", metadata: ["error": "\(error)"])
        }
    }

    private func send(_ reply: Reply, headers: [String: String], to head: CallHead, by writer: ReplyWriter) async throws
    {
        var headers = headers
        var start: HTTPResponsePart { ReplyWriter.head(status: reply.status, headers: headers) }
        switch reply.body {
        case .bytes(let bytes):
            headers["content-length"] = "\(bytes.count)"
            try await writer.write(start, .body(ByteBuffer(bytes: head.method == "HEAD" ? [] : bytes)), .end(nil))
        case _ where head.method == "HEAD":
            // Without a length, NIO would send the end of a chunked body.
            headers["content-length"] = "0"
            try await writer.write(start, .end(nil))
        case .stream(let produce):
            try await stream(start, to: head, by: writer) { try await produce(writer.write(bytes:)) }
        case .events(let feed):
            try await stream(start, to: head, by: writer) {
                // Some browsers and balancers pass the head on only with the first bytes of the body.
                try await writer.write(bytes: Array(": open\n\n".utf8))
                try await feed.produce { try await writer.write(bytes: $0.bytes) }
            }
        }
    }

    private func stream(
        _ start: HTTPResponsePart, to head: CallHead, by writer: ReplyWriter, produce: () async throws -> Void
    ) async throws {
        streams.withLock { $0[ObjectIdentifier(writer.channel)] = writer.channel }
        metrics.openStreams.add(1, ordering: .relaxed)
        defer {
            streams.withLock { $0[ObjectIdentifier(writer.channel)] = nil }
            metrics.openStreams.subtract(1, ordering: .relaxed)
        }
        try await writer.write(start)
        do { try await produce() } catch  where writer.channel.isActive {
            logger.warning("broke off the answer to \(head.path)", metadata: ["error": "\(error)"])
            // Hummingbird would take some errors for a bad request and send a second head.
            throw CancellationError()
        }
        try await writer.write(.end(nil))
    }
}
