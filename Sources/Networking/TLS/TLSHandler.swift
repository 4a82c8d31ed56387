import NIOCore

/// Passes a channel's bytes through a ``TLSSession``. Writes wait for the end of the handshake.
///
///     handshake ──▶ open ──▶ ended
///         └─────────────────▶ ended, with a reason
final class TLSHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    enum Role {
        case client(TLSSession, onFailure: (TLSError) -> Void)
        case server(TLSServer, offersHTTP2: Bool)
    }

    private enum Phase { case handshake, open, ended }

    private let role: Role
    private let connections: OpenConnections?
    private var phase = Phase.handshake
    private var context: ChannelHandlerContext?
    /// Nil while a server's worker has it, and before a server has received anything.
    private var session: TLSSession?
    @exclusivity(unchecked) private var writer = RecordWriter()
    @exclusivity(unchecked) private var spare = SpareBuffer()
    /// No more bytes will come: the other side has sent close_notify, or has closed its half of the socket.
    private var inputHasEnded = false
    private var outputHasEnded = false

    // The state of the handshake.
    private var received = ByteBuffer()
    private var earlyWrites: [(bytes: ByteBuffer, promise: EventLoopPromise<Void>?)] = []
    private var hasReceived = false
    private var step: HandshakeStep?
    private var stepCount = 0
    private var readIsPending = false
    private var timer: Scheduled<Void>?
    private var remoteAddress: SocketAddress?
    private var allowedHalfClosure = false

    /// How long a rejected client has to read the alert. Closing with unread bytes would reset the connection.
    private static let linger = TimeAmount.seconds(1)

    init(_ role: Role, connections: OpenConnections?) {
        self.role = role
        self.connections = connections
    }

    /// The other side's certificate, once the handshake is complete.
    var identity: TLSIdentity? { phase == .open ? session?.identity : nil }

    // MARK: Channel

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        switch role {
        case .client(let session, _):
            self.session = session
            if context.channel.isActive { shakeHands(context) }
        case .server(let server, _):
            remoteAddress = context.remoteAddress
            // A client may close its half while a worker still has its last bytes.
            allowedHalfClosure = allowsHalfClosure(context)
            try? context.channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
            let timeout = server.settings.handshakeTimeout
            timer = context.eventLoop.assumeIsolated().scheduleTask(in: timeout) {
                self.fail(TLSError(.timedOut, "no TLS handshake within \(timeout.nanoseconds / 1_000_000) ms"))
            }
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        end()
        self.context = nil
    }

    func channelActive(context: ChannelHandlerContext) {
        if case .client = role { shakeHands(context) }
        context.fireChannelActive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        switch phase {
        case .open:
            guard let session, !inputHasEnded else { return }
            session.incoming = bytes
            decrypt(session, context)
        case .handshake:
            guard let first = bytes.readableBytesView.first else { return }
            // A server may also begin with an alert, whose first byte is one less.
            guard hasReceived || first == TLSServer.firstByte || first == TLSServer.firstByte - 1 else {
                return fail(
                    TLSError(.plainText, "TLS failed: the other side speaks plain text; compare the URLs' schemes"))
            }
            hasReceived = true
            received.writeImmutableBuffer(bytes)
            shakeHands(context)
        case .ended:
            break
        }
    }

    func read(context: ChannelHandlerContext) {
        if step == nil { context.read() } else { readIsPending = true }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case ChannelEvent.inputClosed? = event as? ChannelEvent else {
            return context.fireUserInboundEventTriggered(event)
        }
        switch phase {
        case .handshake:
            inputHasEnded = true
            if step == nil { giveUpHandshake(context) } else if stepCount == 1 { step?.abandon() }
        case .open: if !inputHasEnded { endInput(context) }
        case .ended: context.close(promise: nil)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A client that ends with unread bytes resets its connection.
        guard phase == .handshake, case .server = role, error is IOError else {
            return context.fireErrorCaught(error)
        }
        giveUpHandshake(context)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let bytes = unwrapOutboundIn(data)
        if phase == .handshake { return earlyWrites.append((bytes, promise)) }
        encrypt(bytes, promise: promise)
        sendRecords(context)
    }

    func flush(context: ChannelHandlerContext) {
        if phase == .open, let session {
            do { try writer.finishRecord(to: session) } catch { return fail(error) }
            sendRecords(context)
        }
        context.flush()
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        guard mode != .input else { return context.close(mode: mode, promise: promise) }
        guard phase == .open, let session else {
            if phase == .handshake, hasReceived, case .server(let server, _) = role {
                step?.isReported = true
                server.report(
                    TLSError(.timedOut, "the listener stopped waiting for the handshake"), from: remoteAddress)
            }
            end()
            return context.close(promise: promise)
        }
        let wasActive = context.channel.isActive
        if !outputHasEnded {
            outputHasEnded = true
            try? writer.finishRecord(to: session)
            session.notifyClose()
            writer.collect(from: session)
            sendRecords(context)
            context.flush()
        }
        // The flush may have found the socket broken, and closed it.
        if wasActive, !context.channel.isActive {
            promise?.succeed()
        } else {
            context.close(mode: mode, promise: promise)
        }
    }

    // MARK: The handshake

    private func shakeHands(_ context: ChannelHandlerContext) {
        guard phase == .handshake, step == nil else { return }
        let bytes = received
        received = ByteBuffer()
        switch role {
        case .client(let session, _):
            session.incoming = bytes
            finishStep(Result { () throws(TLSError) in try session.shakeHands() }, context)
        case .server(let server, let offersHTTP2):
            stepCount += 1
            let step = HandshakeStep(
                number: stepCount, session: session.take(), input: bytes, offersHTTP2: offersHTTP2, from: remoteAddress)
            self.step = step
            server.perform(step, for: context.eventLoop).assumeIsolated().whenSuccess { outcome in
                guard self.phase == .handshake, let context = self.context else {
                    // The connection broke meanwhile. The worker may still have found out why.
                    if case .failure(let error) = outcome.result, !step.isReported {
                        server.report(error, from: step.source)
                    }
                    return
                }
                self.step = nil
                self.session = outcome.session
                self.finishStep(outcome.result, context)
                if self.readIsPending, self.step == nil {
                    self.readIsPending = false
                    context.read()
                }
            }
        }
    }

    private func finishStep(_ result: Result<Bool, TLSError>, _ context: ChannelHandlerContext) {
        if let session { writer.collect(from: session) }
        switch result {
        case .failure(let error):
            fail(error)
        case .success(true):
            if let session { open(session, context) }
        case .success(false):
            sendRecords(context)
            context.flush()
            if received.readableBytes > 0 { shakeHands(context) } else if inputHasEnded { giveUpHandshake(context) }
        }
    }

    private func open(_ session: TLSSession, _ context: ChannelHandlerContext) {
        phase = .open
        timer.take()?.cancel()
        if case .server = role {
            try? context.channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: allowedHalfClosure)
        }
        session.incoming.writeImmutableBuffer(received)
        received = ByteBuffer()
        let hasInputEnded = inputHasEnded
        inputHasEnded = false
        let writes = earlyWrites
        earlyWrites = []
        for write in writes { encrypt(write.bytes, promise: write.promise) }
        sendRecords(context)
        flush(context: context)
        guard phase == .open else { return }
        if let identity = session.identity { connections?.add(context.channel, of: identity) }
        context.fireUserInboundEventTriggered(TLSEstablished(identity: session.identity))
        if session.incoming.readableBytes > 0 {
            decrypt(session, context)
            context.fireChannelReadComplete()
        }
        if hasInputEnded, !inputHasEnded, phase == .open { endInput(context) }
    }

    private func giveUpHandshake(_ context: ChannelHandlerContext) {
        // Load balancers open and close connections to see whether the port is open. That is no rejection.
        if hasReceived, case .server(let server, _) = role {
            server.report(
                TLSError(.closed, "the client closed the connection during the handshake"), from: remoteAddress)
        }
        end()
        context.close(promise: nil)
    }

    // MARK: Records

    private func decrypt(_ session: TLSSession, _ context: ChannelHandlerContext) {
        let heldBytes = session.isWithinRecord ? TLSSession.recordBytes : 0
        var plain = spare.take(capacity: session.incoming.readableBytes + heldBytes)
        let outcome = session.decrypt(into: &plain)
        // The channel uses its buffer again if nobody else holds it.
        session.incoming = ByteBuffer()
        spare.keep(plain)
        let hasReply = session.outgoing.readableBytes > 0
        writer.collect(from: session)
        if plain.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(plain)) }
        guard phase == .open else { return }
        switch outcome {
        case .failed(let error):
            fail(error)
        case .closed:
            context.fireChannelReadComplete()
            endInput(context)
        case .open where hasReply:
            // Each request to renegotiate gets an alert. They would pile up for a client that does not read.
            guard context.channel.isWritable else {
                return fail(TLSError(.protocolViolation, "TLS failed: the other side does not read its alerts"))
            }
            sendRecords(context)
            context.flush()
        case .open:
            break
        }
    }

    private func encrypt(_ bytes: ByteBuffer, promise: EventLoopPromise<Void>?) {
        guard phase == .open, !outputHasEnded, let session else {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        do {
            try writer.write(bytes, to: session)
            if promise != nil { try writer.finishRecord(to: session, promise: promise) }
        } catch {
            promise?.fail(error)
            fail(error)
        }
    }

    /// A write may make the handlers above write again. The queue keeps the records in order even then.
    private func sendRecords(_ context: ChannelHandlerContext) {
        while let piece = writer.next() { context.write(wrapOutboundOut(piece.records), promise: piece.promise) }
    }

    // MARK: Ends

    private func allowsHalfClosure(_ context: ChannelHandlerContext) -> Bool {
        (try? context.channel.syncOptions?.getOption(.allowRemoteHalfClosure)) ?? false
    }

    private func endInput(_ context: ChannelHandlerContext) {
        inputHasEnded = true
        guard allowsHalfClosure(context) else { return close(context: context, mode: .all, promise: nil) }
        context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
    }

    private func fail(_ error: TLSError) {
        guard phase != .ended, let context else { return }
        let wasOpen = phase == .open
        step?.isReported = true
        phase = .ended
        // Report before writing: a write to a broken socket closes the channel at once, and without this reason.
        switch role {
        case .client(_, let onFailure): onFailure(error)
        case .server(let server, _): if !wasOpen { server.report(error, from: remoteAddress) }
        }
        // The alert tells the other side why.
        sendRecords(context)
        context.flush()
        end()
        guard case .server = role, !wasOpen, !inputHasEnded, error.reason != .timedOut else {
            context.fireErrorCaught(error)
            return context.close(promise: nil)
        }
        context.close(mode: .output, promise: nil)
        guard context.channel.isActive else { return }
        timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.linger) { self.context?.close(promise: nil) }
    }

    private func end() {
        phase = .ended
        timer.take()?.cancel()
        step.take()?.abandon()
        received = ByteBuffer()
        let writes = earlyWrites
        earlyWrites = []
        for write in writes { write.promise?.fail(ChannelError.ioOnClosedChannel) }
        while let piece = writer.next() { piece.promise?.fail(ChannelError.ioOnClosedChannel) }
    }
}
