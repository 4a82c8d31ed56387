import NIOCore
import NIOHTTP1

/// The handler of an HTTP/1.1 connection: whole requests for the loop's service, one at a time, and none while the client does not
/// take the answers to those before. A request may turn the connection into a WebSocket.
final class HTTP1Connection: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let loop: RPCLoop
    private let peer: Peer
    private var context: ChannelHandlerContext?
    private var reader: HTTPRequestReader
    /// The bytes that were received and not yet parsed.
    private var input = ByteBuffer()
    private var isReadingOn = false
    private var readIsPending = false
    private var inputHasEnded = false
    /// The request whose body is coming.
    private var request: HTTPRequest?
    private var body = ByteBuffer()
    /// The request that is whole and not answered yet.
    private var exchange: HTTPExchange?
    /// The service does not know of it yet.
    private var isHeldBack = false
    private var webSocket: (reader: WebSocketReader, onMessage: (ByteBuffer) -> Void)?
    private var webSocketOffer: WebSocketOffer?
    private var keepsAlive = true
    /// Whether the request that is being answered is a HEAD.
    private var isHeadRequest = false
    private var minorVersion = 1
    private var isChunked = false
    /// The rest of a streamed answer that has named its length.
    private var owedBytes: Int?
    private var isShuttingDown = false
    private var idleTimer: Scheduled<Void>?
    private var farewell: LingeringClose?
    var held = HeldBytes()

    /// The most bytes that a client may send ahead of the answer that it waits for.
    private static let maxBytesAhead = 64 << 10
    /// How long the service may take to answer a client that has half-closed. The wait is limited because a client that has
    /// disconnected looks the same.
    private static let halfClosedPatience = TimeAmount.seconds(5)

    init(loop: RPCLoop, peer: Peer) {
        self.loop = loop
        self.peer = peer
        reader = HTTPRequestReader(maxHeadBytes: loop.options.maxHeaderListBytes)
    }

    // MARK: Channel

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        // Simple clients (`printf … | nc -N`) say that they are done, and then read the answer.
        try? context.channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        startIdleTimer()
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        end()
        self.context = nil
    }

    func channelInactive(context: ChannelHandlerContext) {
        end()
        context.fireChannelInactive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        if let farewell {
            farewell.hasHeard = true
            return
        }
        if input.readableBytes == 0 { input = bytes } else { input.writeBuffer(&bytes) }
        readOn()
    }

    /// Reads from the socket only what there is space for.
    func read(context: ChannelHandlerContext) {
        if farewell == nil, input.readableBytes > Self.maxBytesAhead { readIsPending = true } else { context.read() }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        readOn()
        context.fireChannelWritabilityChanged()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.inputClosed? = event as? ChannelEvent { endInput() }
        if event is ChannelShouldQuiesceEvent { beginShutdown() }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    private func endInput() {
        inputHasEnded = true
        guard farewell == nil, webSocket == nil, let exchange, exchange.isWaiting else { return abortUnlessAnswering() }
        context?.eventLoop.assumeIsolated().scheduleTask(in: Self.halfClosedPatience) { [weak self] in
            if let self, let exchange = self.exchange, exchange.isWaiting { abort() }
        }
    }

    /// Handles the end of the client's input. If a finished answer is still being sent, the connection closes after it.
    /// Otherwise the client counts as disconnected, also during a streamed answer.
    private func abortUnlessAnswering() {
        if farewell == nil, exchange == nil, !isWithinRequest, unsentBytes > 0 { sayFarewell() } else { abort() }
    }

    private var unsentBytes: Int { (try? context?.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0 }

    private var isWithinRequest: Bool { request != nil || reader.isWithinRequest }

    private func end() {
        idleTimer?.cancel()
        farewell?.cancel()
        webSocket = nil
        input = ByteBuffer()
        exchange.take()?.clientIsGone()
        loop.remove(self)
    }

    // MARK: Requests

    /// Serves what was received as far as it goes.
    ///
    /// An answer given at once makes space for the next request before this returns. A client may have sent thousands of them,
    /// so they are served in a loop here and not each deeper on the stack than the one before.
    private func readOn() {
        guard !isReadingOn else { return }
        isReadingOn = true
        while context != nil, farewell == nil, takeStep() {}
        isReadingOn = false
        guard context != nil else { return }
        if input.readableBytes == 0 { input = ByteBuffer() }
        loop.updateHeldBytes(HeldBytes(requests: body.readableBytes + input.readableBytes), of: self)
        if inputHasEnded, exchange == nil, farewell == nil { abortUnlessAnswering() } else { readAgain() }
    }

    /// - Returns: whether there may be more to do.
    private func takeStep() -> Bool {
        if webSocket != nil { return isWritable && takeFrame() }
        if let exchange {
            guard isHeldBack, isWritable else { return false }
            isHeldBack = false
            idleTimer?.cancel()
            loop.serve(exchange)
            return true
        }
        switch reader.next(from: &input) {
        case .needsMore: return false
        case .head(let head): begin(head)
        case .body(var part):
            if body.readableBytes + part.readableBytes > loop.options.maxHTTPBodyBytes {
                refuse(status: 413, "the body is larger than \(loop.options.maxHTTPBodyBytes) bytes")
            } else {
                body.writeBuffer(&part)
            }
        case .end: handOver()
        case .failure(let status, let text): refuse(status: status, text)
        }
        return true
    }

    private func begin(_ head: HTTPRequest) {
        request = head
        keepsAlive = head.keepsAlive
        isHeadRequest = head.method == "HEAD"
        minorVersion = head.minorVersion
        if case .length(let length) = head.body, length > loop.options.maxHTTPBodyBytes {
            refuse(status: 413, "the body is larger than \(loop.options.maxHTTPBodyBytes) bytes")
        } else if head.expectsContinue, head.body != .length(0), input.readableBytes == 0 {
            context?.writeAndFlush(wrapOutboundOut(ByteBuffer(string: "HTTP/1.1 100 Continue\r\n\r\n")), promise: nil)
        }
    }

    private func handOver() {
        guard let head = request.take() else { return }
        webSocketOffer = WebSocketOffer(head)
        exchange = HTTPExchange(
            head, body: body, peer: peer, loop: loop, carrier: self, connection: ObjectIdentifier(self),
            webSocket: webSocketOffer)
        body = ByteBuffer()
        isHeldBack = true
    }

    /// Answers what cannot be served. The rest of it is not read, and so the connection ends.
    private func refuse(status: Int, _ text: String) {
        if request == nil { isHeadRequest = false }
        request = nil
        body = ByteBuffer()
        keepsAlive = false
        let body = ByteBuffer(string: text + "\n")
        respond(
            status: status,
            headers: [("content-type", "text/plain; charset=utf-8"), ("content-length", "\(body.readableBytes)")],
            body: body)
    }

    // MARK: Ends

    /// A client has its time to send a request. Waiting for the answer is no fault of its own.
    /// - Parameter unsentBytes: what it had not taken of the answer before when the time began.
    private func startIdleTimer(unsentBytes: Int = .max) {
        guard let context else { return }
        idleTimer?.cancel()
        idleTimer = context.eventLoop.assumeIsolated().scheduleTask(in: loop.options.httpIdleTimeout) { [weak self] in
            guard let self else { return }
            let rest = self.unsentBytes
            // Restart the timer while the client keeps reading a long answer.
            if rest > 0 && rest < unsentBytes { startIdleTimer(unsentBytes: rest) } else { abort() }
        }
    }

    private func sayFarewell() {
        guard farewell == nil, let context else { return }
        idleTimer?.cancel()
        input = ByteBuffer()
        farewell = LingeringClose(
            context, patience: loop.options.httpIdleTimeout, pause: loop.options.farewellPause)
        readAgain()
    }

    private func readAgain() {
        guard readIsPending, input.readableBytes <= Self.maxBytesAhead else { return }
        readIsPending = false
        context?.read()
    }
}

// MARK: - Answers

extension HTTP1Connection: HTTPCarrier {
    var isWritable: Bool { context?.channel.isWritable ?? false }

    func respond(status: Int, headers: [(String, String)], body: ByteBuffer) {
        guard let context else { return }
        writeHead(status: status, headers: headers)
        if body.readableBytes > 0 && !isHeadRequest { context.write(wrapOutboundOut(body), promise: nil) }
        endAnswer()
    }

    func start(status: Int, headers: [(String, String)]) {
        owedBytes = headers.first { $0.0 == "content-length" }.flatMap { Int($0.1) }
        // HTTP/1.0 knows no chunks: there the end of the connection is that of the answer.
        isChunked = owedBytes == nil && minorVersion > 0
        if !isChunked, owedBytes == nil { keepsAlive = false }
        writeHead(status: status, headers: headers + (isChunked ? [("transfer-encoding", "chunked")] : []))
        context?.flush()
    }

    func write(_ bytes: ByteBuffer, whenTaken: @escaping () -> Void) {
        guard let context, !isHeadRequest else { return whenTaken() }
        owedBytes? -= bytes.readableBytes
        let promise = context.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { _ in whenTaken() }
        if webSocket != nil {
            context.writeAndFlush(wrapOutboundOut(WebSocketFrame.text(bytes.withoutLineFeed)), promise: promise)
        } else if isChunked {
            let size = String(bytes.readableBytes, radix: 16)
            context.write(wrapOutboundOut(ByteBuffer(string: size + "\r\n")), promise: nil)
            context.write(wrapOutboundOut(bytes), promise: nil)
            context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: "\r\n")), promise: promise)
        } else {
            context.writeAndFlush(wrapOutboundOut(bytes), promise: promise)
        }
    }

    func finish() {
        if webSocket != nil { return closeWebSocket(code: 1000) }
        if owedBytes.take() ?? 0 != 0, !isHeadRequest { keepsAlive = false }
        if isChunked, !isHeadRequest { context?.write(wrapOutboundOut(ByteBuffer(string: "0\r\n\r\n")), promise: nil) }
        endAnswer()
    }

    private func endAnswer() {
        guard let context else { return }
        exchange = nil
        isChunked = false
        startIdleTimer()
        context.flush()
        if !keepsAlive { sayFarewell() }
        readOn()
    }

    private func writeHead(status: Int, headers: [(String, String)]) {
        guard let context else { return }
        if isShuttingDown { keepsAlive = false }
        var head = "HTTP/1.1 \(status) \(HTTPResponseStatus(statusCode: status).reasonPhrase)\r\n"
        for (name, value) in headers { head += "\(name): \(value)\r\n" }
        if !keepsAlive {
            head += "connection: close\r\n"
        } else if minorVersion == 0 {
            head += "connection: keep-alive\r\n"
        }
        context.write(wrapOutboundOut(ByteBuffer(string: head + "\r\n")), promise: nil)
    }
}

// MARK: - WebSocket

extension HTTP1Connection {
    func acceptWebSocket(onMessage: @escaping (ByteBuffer) -> Void) {
        guard let context, let offer = webSocketOffer.take() else { return }
        let head = offer.answer.map { "\($0): \($1)\r\n" }.joined()
        context.writeAndFlush(
            wrapOutboundOut(ByteBuffer(string: "HTTP/1.1 101 Switching Protocols\r\n\(head)\r\n")), promise: nil)
        webSocket = (WebSocketReader(maxMessageBytes: loop.options.maxHTTPBodyBytes), onMessage)
        readOn()
    }

    /// - Returns: whether there may be more to do.
    private func takeFrame() -> Bool {
        guard let step = webSocket?.reader.next(from: &input) else { return false }
        switch step {
        case .needsMore: return false
        case .message(let message): webSocket?.onMessage(message)
        case .ping(let bytes): context?.writeAndFlush(wrapOutboundOut(WebSocketFrame.pong(bytes)), promise: nil)
        case .close: closeWebSocket(code: 1000)
        case .failure(let code): closeWebSocket(code: code)
        }
        return true
    }

    private func closeWebSocket(code: UInt16) {
        guard webSocket != nil else { return }
        webSocket = nil
        context?.writeAndFlush(wrapOutboundOut(WebSocketFrame.close(code: code)), promise: nil)
        sayFarewell()
        // This does nothing if the service has ended the exchange itself, because `exchange` is nil then.
        exchange.take()?.clientIsGone()
    }
}

extension HTTP1Connection: ServedConnection {
    func beginShutdown() {
        isShuttingDown = true
        guard exchange == nil, !isWithinRequest, farewell == nil else { return }
        if unsentBytes > 0 { sayFarewell() } else { abort() }
    }

    func endAfterNextAnswer() { isShuttingDown = true }

    func abort() { context?.close(promise: nil) }
}

extension ByteBuffer {
    /// A stream's answers end in a line feed, which a message does not need.
    fileprivate var withoutLineFeed: ByteBuffer {
        var bytes = self
        if bytes.readableBytesView.last == 0x0a { bytes.moveWriterIndex(to: bytes.writerIndex - 1) }
        return bytes
    }
}
