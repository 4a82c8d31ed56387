import NIOCore
import TLS

/// The transport that brings a request and takes its answer.
protocol HTTPCarrier: AnyObject {
    /// Whether the socket has taken enough of the answer to go on writing.
    var isWritable: Bool { get }
    /// An answer in one piece, with its length among the headers.
    func respond(status: Int, headers: [(String, String)], body: ByteBuffer)
    /// Begins an answer in pieces.
    func start(status: Int, headers: [(String, String)])
    /// - Parameter whenTaken: called once, when the socket has taken the bytes or never will.
    func write(_ bytes: ByteBuffer, whenTaken: @escaping () -> Void)
    func finish()
    /// Goes on as a WebSocket, as the client offered; each of its messages is handed to `onMessage`.
    func acceptWebSocket(onMessage: @escaping (ByteBuffer) -> Void)
}

/// One HTTP request and the way to answer it, on the loop that delivered it.
///
/// It is answered once: by `respond`, or by `startStreaming`, any number of `write`, and `finish`. Later calls do
/// nothing, nor do calls after the client has gone. Over a WebSocket each `write` is a message, and so is the body of
/// `respond`.
///
/// `@unchecked Sendable`, so that it can be carried to where the answer is found and back: what is public
/// and readable anywhere never changes, and every member that touches the rest first checks to be on
/// `eventLoop`.
public final class HTTPExchange: @unchecked Sendable {
    public let method: String
    /// The request's target as sent: path and query, not decoded.
    public let uri: String
    /// Names as sent, in order.
    public let headers: [(name: String, value: String)]
    public let body: ByteBuffer
    /// The client's certificate, if the listener has verified one.
    public let clientIdentity: TLSIdentity?
    /// Whether the request came over TLS.
    public let isSecure: Bool
    /// The role of the listener that took the request.
    public let listenerRole: ListenerRole
    public let remoteAddress: SocketAddress?
    public let eventLoop: any EventLoop

    private var closeAction: (() -> Void)?
    private var drainAction: (() -> Void)?
    private enum Phase { case waiting, streaming, done }
    private var phase = Phase.waiting
    private weak var carrier: (any HTTPCarrier)?
    /// Tells the requests of one connection from those of others.
    let connection: ObjectIdentifier
    let counters: CallCounters
    let timeCall: (@Sendable (Int, GRPCStatus.Code, Int64) -> Void)?
    /// Whether the client offers to go on as a WebSocket.
    public let offersWebSocket: Bool
    private var isWebSocket = false
    private var addedHeaders: [(String, String)] = []

    init(
        _ request: HTTPRequest, body: ByteBuffer, peer: Peer, loop: RPCLoop, carrier: any HTTPCarrier,
        connection: ObjectIdentifier, webSocket: WebSocketOffer? = nil
    ) {
        counters = loop.counters
        timeCall = loop.timeCall
        self.connection = connection
        method = request.method
        uri = request.target
        headers = request.headers + (webSocket?.authorization.map { [("authorization", $0)] } ?? [])
        offersWebSocket = webSocket != nil
        self.body = body
        clientIdentity = peer.identity
        isSecure = peer.isSecure
        listenerRole = peer.listenerRole
        remoteAddress = peer.address
        eventLoop = loop.eventLoop
        self.carrier = carrier
    }

    /// The first header of this name, in any case.
    public func header(_ name: String) -> String? {
        headers.first { $0.name.utf8.count == name.utf8.count && $0.name.lowercased() == name.lowercased() }?.value
    }

    /// Whether the client is there and the answer not complete.
    public var isOpen: Bool {
        eventLoop.preconditionInEventLoop()
        return phase != .done
    }

    /// Whether the socket has taken enough of the answer to go on writing.
    public var isWritable: Bool {
        eventLoop.preconditionInEventLoop()
        return carrier?.isWritable ?? false
    }

    /// Bytes written by `write` that the socket has not taken yet.
    public private(set) var unsentBytes = 0

    /// Calls `action` once, on the loop, when the socket has taken all that was written; soon, if it has already.
    public func whenDrained(_ action: @escaping () -> Void) {
        eventLoop.preconditionInEventLoop()
        guard phase != .done else { return }
        drainAction = action
        if unsentBytes == 0 { eventLoop.assumeIsolated().execute { self.taken(0) } }
    }

    private func taken(_ bytes: Int) {
        unsentBytes -= bytes
        if unsentBytes == 0 { drainAction.take()?() }
    }

    /// Calls `action` once, on the loop, if the client goes before the answer is complete.
    public func whenClosed(_ action: @escaping () -> Void) {
        eventLoop.preconditionInEventLoop()
        guard phase != .done else { return }
        closeAction = action
    }

    /// Adds headers to the answer, whoever gives it.
    public func addToAnswer(_ headers: [(String, String)]) {
        eventLoop.preconditionInEventLoop()
        addedHeaders += headers
    }

    /// Answers in one piece; `content-length` is added.
    public func respond(status: Int, headers: [(String, String)] = [], body: ByteBuffer = ByteBuffer()) {
        eventLoop.preconditionInEventLoop()
        if isWebSocket {
            write(body)
            return finish()
        }
        guard phase == .waiting else { return }
        phase = .done
        closeAction = nil
        let length = ("content-length", "\(body.readableBytes)")
        carrier?.respond(status: status, headers: headers + addedHeaders + [length], body: body)
    }

    /// Goes on as a WebSocket, which the client offered.
    /// - Parameter onMessage: called on the loop with each message of the client until the exchange has ended.
    public func acceptWebSocket(onMessage: @escaping (ByteBuffer) -> Void) {
        eventLoop.preconditionInEventLoop()
        guard phase == .waiting, offersWebSocket else { return }
        phase = .streaming
        isWebSocket = true
        carrier?.acceptWebSocket(onMessage: onMessage)
    }

    /// Begins an answer that is sent in pieces. With a header `content-length`, a client notices if it ends early.
    public func startStreaming(status: Int, headers: [(String, String)] = []) {
        eventLoop.preconditionInEventLoop()
        guard phase == .waiting else { return }
        phase = .streaming
        carrier?.start(status: status, headers: headers + addedHeaders)
    }

    /// Sends one chunk at once.
    public func write(_ bytes: ByteBuffer) {
        eventLoop.preconditionInEventLoop()
        guard phase == .streaming, bytes.readableBytes > 0 else { return }
        let count = bytes.readableBytes
        unsentBytes += count
        carrier?.write(bytes) { self.taken(count) }
    }

    /// Ends an answer begun by `startStreaming`.
    public func finish() {
        eventLoop.preconditionInEventLoop()
        guard phase == .streaming else { return }
        phase = .done
        closeAction = nil
        carrier?.finish()
    }

    /// Whether nothing was answered yet.
    var isWaiting: Bool { phase == .waiting }

    func clientIsGone() {
        guard phase != .done else { return }
        phase = .done
        drainAction = nil
        closeAction.take()?()
    }
}
