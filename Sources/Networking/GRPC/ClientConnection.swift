import NIOCore

/// One call on the client's side; lives on its connection's loop.
final class ClientStream: HTTP2Stream {
    let call: RPCClientStream
    var response: ResponseReader
    var timeout: Scheduled<Void>?
    /// The caller has been told how the call ended.
    var hasEnded = false
    /// Set for an ``RPCRelayStream``, whose messages do not go through `call`.
    var receiver: ((RPCRelayStream.Event) -> Void)?
    /// While the receiver pauses, the bytes by which the window has not been opened again.
    var withheldBytes: Int?

    init(id: Int32, call: RPCClientStream, response: ResponseReader) {
        self.call = call
        self.response = response
        super.init(id: id)
    }
}

/// The client's end of one HTTP/2 connection. All members are for its event loop.
final class ClientConnection: HTTP2Connection, CallCarrier {
    private let options: RPCClientOptions
    private let target: String
    /// Completed when the connection is usable or has failed. It is set to nil then, because its future retains this
    /// connection.
    private var ready: EventLoopPromise<NIOLoopBound<any CallCarrier>>?
    private var calls: [ObjectIdentifier: ClientStream] = [:]
    private var goneAway = false
    private var drainIsScheduled = false

    // The timer of the next liveness check. It runs only while calls are open, so an idle connection causes no wakeups.
    private var lookout: (at: NIODeadline, task: Scheduled<Void>)?
    /// When a call was opened on the idle connection.
    private var busySince = NIODeadline.now()
    /// When the client first sent a request after the last bytes from the server. The server has owed an answer since then.
    private var askedAt: NIODeadline?
    private var lastPingAt: NIODeadline?
    private var awaitsPing = false
    var keepaliveExtension = TimeAmount.zero
    private var keepaliveInterval: TimeAmount? { options.keepaliveInterval.map { $0 + keepaliveExtension } }
    private var keepaliveTimeout: TimeAmount { options.keepaliveTimeout + keepaliveExtension }
    /// How long an answer may take before the server is asked whether it lives. A firewall that forgot the connection says nothing.
    private static let probeDelay = TimeAmount.seconds(1)

    init(
        eventLoop: any EventLoop, options: RPCClientOptions, target: String,
        ready: EventLoopPromise<NIOLoopBound<any CallCarrier>>
    ) {
        self.options = options
        self.target = target
        self.ready = ready
        let limits = HTTP2Session.Limits(
            streamWindowBytes: options.streamWindowBytes, connectionWindowBytes: options.connectionWindowBytes,
            opensStreamWindows: false)
        super.init(role: .client, limits: limits, eventLoop: eventLoop, output: OutputBuffer())
    }

    /// Records that the client has sent a request or opened a call, and moves the next liveness check forward if necessary.
    private func noteAsked(opensCall: Bool) {
        guard let interval = keepaliveInterval else { return }
        let now = NIODeadline.now()
        if opensCall, streams.count == 1 { busySince = now }
        if askedAt.map({ $0 <= lastReadAt }) ?? true { askedAt = now }
        look(notAfter: now + min(interval, Self.probeDelay))
    }

    private func look(notAfter due: NIODeadline) {
        if let lookout {
            if lookout.at <= due { return }
            lookout.task.cancel()
        }
        let task = eventLoop.assumeIsolated().scheduleTask(deadline: due) { [weak self] in
            guard let self else { return }
            checkLiveness()
        }
        lookout = (due, task)
    }

    /// Asks a silent server whether it lives, and ends the connection when it does not answer, so that a
    /// call on a dead host fails instead of hanging. A server that owes an answer is asked sooner.
    private func checkLiveness() {
        lookout = nil
        // Servers disconnect a client that pings without an open call.
        guard session != nil, let interval = keepaliveInterval, !streams.isEmpty else { return }
        let now = NIODeadline.now()
        if awaitsPing, let lastPingAt {
            let limit = max(lastPingAt, lastReadAt) + keepaliveTimeout
            guard now < limit else {
                context?.close(promise: nil)
                return
            }
            return look(notAfter: limit)
        }
        var due = max(lastReadAt, busySince) + interval
        if let askedAt, askedAt > lastReadAt { due = min(due, askedAt + Self.probeDelay) }
        // Servers also disconnect a client that pings too often.
        if let lastPingAt { due = max(due, lastPingAt + interval) }
        guard now >= due else { return look(notAfter: due) }
        awaitsPing = true
        lastPingAt = now
        session?.submitPing()
        needsDrain()
        look(notAfter: now + keepaliveTimeout)
    }

    override func pingAnswered() { awaitsPing = false }

    /// Whether the server was asked whether it lives, and has been silent since for longer than a round trip takes.
    var isUnresponsive: Bool {
        guard awaitsPing, let lastPingAt, lastReadAt < lastPingAt else { return false }
        return NIODeadline.now() - lastPingAt >= .milliseconds(250)
    }

    var acceptsCalls: Bool { session != nil && !goneAway }

    // MARK: Calls

    func open(_ call: RPCClientStream, path: String, metadata: RPCClient.Metadata, timeout: TimeAmount?) {
        guard let session, !goneAway else {
            call.deliverEnd(RPCError(.unavailable, "the connection to \(target) is closed", origin: .neverSent))
            return
        }
        var headers: [(String, String)] = [
            (":method", "POST"), (":scheme", options.tls == nil ? options.scheme : "https"), (":path", path),
            (":authority", options.authority ?? target), ("te", "trailers"),
            ("content-type", "application/grpc"), ("user-agent", options.userAgent),
        ]
        if let timeout { headers.append(("grpc-timeout", RPCTimeout.encode(timeout))) }
        headers += metadata
        let opened = session.submitRequest(headers.map { ($0.0, Array($0.1.utf8)) }) { id in
            ClientStream(id: id, call: call, response: ResponseReader(maxMessageBytes: options.maxReceiveBytes))
        }
        guard let stream = opened else {
            call.deliverEnd(
                RPCError(.unavailable, "the connection to \(target) takes no more calls", origin: .neverSent))
            return
        }
        remember(stream)
        calls[ObjectIdentifier(call)] = stream
        noteAsked(opensCall: true)
        if let timeout {
            stream.timeout = eventLoop.assumeIsolated().scheduleTask(in: timeout) {
                self.abandon(stream, RPCError(.deadlineExceeded, "context deadline exceeded", origin: .client))
            }
        }
        needsDrain()
    }

    func send(_ message: ByteBuffer, on call: RPCClientStream) {
        guard let stream = openStream(of: call) else { return }
        stream.outgoing.append { $0.writeImmutableBuffer(message) }
        unsentBytes += message.readableBytes + MessageReader.prefixBytes
        noteAsked(opensCall: false)
        pushOutput(of: stream)
    }

    func finish(_ call: RPCClientStream) {
        guard let stream = openStream(of: call) else { return }
        stream.outgoing.finish(.halfClose)
        pushOutput(of: stream)
    }

    func cancel(_ call: RPCClientStream) {
        guard let stream = calls[ObjectIdentifier(call)] else { return }
        abandon(stream, RPCError(.cancelled, "context canceled", origin: .client))
    }

    /// The reader took messages that held this much of the stream's window.
    func openWindow(of call: RPCClientStream, bytes: Int) {
        guard let stream = calls[ObjectIdentifier(call)] else { return }
        session?.consumeStream(stream.id, bytes: bytes)
        needsDrain()
    }

    /// Hands the call's messages and its end to `receiver`. Returns false if the call is not open.
    func setReceiver(of call: RPCClientStream, _ receiver: @escaping (RPCRelayStream.Event) -> Void) -> Bool {
        guard let stream = calls[ObjectIdentifier(call)] else { return false }
        stream.receiver = receiver
        return true
    }

    func setPaused(_ call: RPCClientStream, _ isPaused: Bool) {
        guard let stream = calls[ObjectIdentifier(call)] else { return }
        if isPaused {
            stream.withheldBytes = stream.withheldBytes ?? 0
        } else if let bytes = stream.withheldBytes.take() {
            openWindow(of: call, bytes: bytes)
        }
    }

    private func consume(_ bytes: Int, of stream: ClientStream) {
        if let withheld = stream.withheldBytes {
            stream.withheldBytes = withheld + bytes
        } else {
            session?.consumeStream(stream.id, bytes: bytes)
        }
    }

    /// The call's stream, if it may still send.
    private func openStream(of call: RPCClientStream) -> ClientStream? {
        guard let stream = calls[ObjectIdentifier(call)], !stream.hasEnded, stream.outgoing.end == nil else {
            return nil
        }
        return stream
    }

    private func pushOutput(of stream: ClientStream) {
        if stream.waitsForOutput {
            stream.waitsForOutput = false
            session?.resumeOutput(of: stream)
        }
        needsDrain()
    }

    /// Ends the call from our side.
    private func abandon(_ stream: ClientStream, _ error: RPCError) {
        guard !stream.hasEnded else { return }
        conclude(stream, error)
        session?.reset(stream.id, code: HTTP2Session.cancel)
        needsDrain()
    }

    private func conclude(_ stream: ClientStream, _ error: RPCError?) {
        guard !stream.hasEnded else { return }
        stream.hasEnded = true
        stream.timeout?.cancel()
        unsentBytes -= stream.outgoing.bufferedBytes
        stream.outgoing.discard()
        calls[ObjectIdentifier(stream.call)] = nil
        stream.call.deliverEnd(error)
        stream.receiver.take()?(.end(error))
    }

    /// One drain for all that the loop does before it looks at its sockets again.
    override func needsDrain() {
        guard !drainIsScheduled else { return }
        drainIsScheduled = true
        eventLoop.assumeIsolated().execute {
            self.drainIsScheduled = false
            self.drain()
        }
    }

    // MARK: What the session reports

    override func settingsReceived() {
        guard let ready = ready.take() else { return }
        ready.succeed(NIOLoopBound(self, eventLoop: eventLoop))
    }

    override func headerReceived(_ id: Int32, name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
        stream(id)?.response.add(name: name, value: value)
    }

    override func headersEnded(_ id: Int32, endsStream: Bool) {
        guard let stream = stream(id) else { return }
        if let failure = stream.response.headersEnded(endsStream: endsStream) { abandon(stream, failure) }
    }

    override func dataReceived(_ id: Int32, _ bytes: UnsafeRawBufferPointer) {
        // Free the connection's window at once, so that this data never blocks other streams.
        session?.consumeConnection(bytes: bytes.count)
        guard let stream = stream(id), !stream.hasEnded else { return }
        var chunk = buffer(of: bytes)
        while true {
            let before = chunk.readerIndex
            let element = stream.response.next(from: &chunk)
            let windowBytes = chunk.readerIndex - before
            switch element {
            case .message(let message):
                if let receiver = stream.receiver {
                    consume(windowBytes, of: stream)
                    receiver(.message(message))
                } else {
                    stream.call.deliver(message, windowBytes: windowBytes)
                }
            case .needsMore:
                // The window opens at once for the part of a message: one that is larger than the window
                // could not become whole otherwise, and `maxReceiveBytes` bounds it.
                consume(windowBytes, of: stream)
                return
            case .failure(let status):
                abandon(stream, RPCError(status.code, status.message, origin: .client))
                return
            }
        }
    }

    override func streamClosed(_ id: Int32, code: UInt32) {
        guard let stream = stream(id) else { return }
        conclude(stream, stream.response.outcome(resetCode: code))
        forget(stream)
    }

    override func goAwayReceived(code: UInt32) { goneAway = true }

    override func quiesce() { goneAway = true }

    override func connectionEnded(_ open: [HTTP2Stream]) {
        let text = "the connection to \(target) was lost"
        let error = RPCError(.unavailable, text, origin: .connectionLost)
        ready.take()?.fail(RPCError(.unavailable, text, origin: .neverSent))
        lookout.take()?.task.cancel()
        for case let stream as ClientStream in open { conclude(stream, error) }
    }

    private func stream(_ id: Int32) -> ClientStream? {
        // Every stream of this session is one of ours.
        session?.stream(id).map { unsafeDowncast($0, to: ClientStream.self) }
    }
}
