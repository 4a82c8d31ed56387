import NIOCore

/// A request over HTTP/2 that is no call of gRPC: what HTTP/1.1 serves, asked by a client that prefers HTTP/2.
///
/// It lives as long as its stream, on the connection's loop. The limit of streams holds for it as for calls.
final class PlainRequest: HTTPCarrier {
    private let request: HTTPRequest
    private let maxBodyBytes: Int
    private(set) var body = ByteBuffer()
    /// nil once it is closed: its object may be another's then.
    private var stream: ServerStream?
    private var exchange: HTTPExchange?
    private var takenActions: [() -> Void] = []

    init(_ request: HTTPRequest, on stream: ServerStream, maxBodyBytes: Int) {
        self.request = request
        self.stream = stream
        self.maxBodyBytes = maxBodyBytes
    }

    func receive(_ part: ByteBuffer) {
        guard body.readableBytes + part.readableBytes <= maxBodyBytes else {
            body = ByteBuffer()
            let text = ByteBuffer(string: "the body is larger than \(maxBodyBytes) bytes\n")
            return respond(status: 413, headers: [("content-type", "text/plain; charset=utf-8")], body: text)
        }
        body.writeImmutableBuffer(part)
    }

    /// The request is whole. The service hears of it when the connection has read what it was given.
    func handOver(to loop: RPCLoop, _ peer: Peer, _ connection: ServerConnection) {
        let exchange = HTTPExchange(
            request, body: body, peer: peer, loop: loop, carrier: self, connection: ObjectIdentifier(connection))
        body = ByteBuffer()
        self.exchange = exchange
        loop.eventLoop.assumeIsolated().execute { [weak self] in
            if self?.stream != nil { loop.serve(exchange) }
        }
    }

    /// The stream is gone.
    func end() {
        stream = nil
        for action in takenActions { action() }
        takenActions = []
        exchange.take()?.clientIsGone()
    }

    // MARK: HTTPCarrier

    var isWritable: Bool { stream.map { $0.connection.isWritable && $0.outgoing.isEmpty } ?? false }

    func respond(status: Int, headers: [(String, String)], body: ByteBuffer) {
        guard let stream else { return }
        start(status: status, headers: headers)
        if request.method != "HEAD" { stream.connection.sendPlain(body, on: stream) }
        finish()
    }

    func start(status: Int, headers: [(String, String)]) {
        guard let stream else { return }
        // Names have no capitals there. (RFC 9113, 8.2.1)
        stream.connection.startPlain(
            stream,
            [(":status", Array(String(status).utf8))] + headers.map { ($0.0.lowercased(), Array($0.1.utf8)) })
    }

    func write(_ bytes: ByteBuffer, whenTaken: @escaping () -> Void) {
        guard let stream, request.method != "HEAD" else { return whenTaken() }
        takenActions.append(whenTaken)
        stream.connection.sendPlain(bytes, on: stream)
        stream.connection.whenDrained(stream) { [weak self] in
            guard let self else { return }
            let taken = takenActions
            takenActions = []
            for action in taken { action() }
        }
    }

    func finish() {
        guard let stream else { return }
        exchange = nil
        stream.connection.endPlain(stream)
    }

    /// Over HTTP/2 a WebSocket is asked for in another way (RFC 8441), which is not offered.
    func acceptWebSocket(onMessage: @escaping (ByteBuffer) -> Void) {}
}
