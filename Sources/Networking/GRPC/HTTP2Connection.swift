import NIOCore

/// One stream of a connection, as far as both roles share it. Lives on its connection's event loop.
///
/// Here and in the subclasses, `@exclusivity(unchecked)` marks state of the hottest path. Each access is
/// one call of a mutating member that runs no foreign code and reaches no other stream, so accesses cannot
/// overlap; checking that at run time was a twelfth of a call's cost.
class HTTP2Stream {
    final fileprivate(set) var id: Int32
    @exclusivity(unchecked) final var outgoing = OutgoingBody()
    /// nghttp2 asked for output, there was none, and it waits to be told of more.
    final var waitsForOutput = false
    /// Its place in the connection's list of streams.
    fileprivate final var index = -1

    init(id: Int32) { self.id = id }

    final func pullOutput(into room: UnsafeMutableRawBufferPointer) -> OutgoingBody.Pulled {
        let pulled = outgoing.pull(into: room)
        waitsForOutput = pulled == .nothing
        return pulled
    }

    /// Makes a used object that nobody else holds into one of a new stream.
    final func renew(id: Int32) {
        self.id = id
        outgoing.renew()
        waitsForOutput = false
    }
}

/// Where connections of one loop put what they write next; kept from one write to the next.
final class OutputBuffer {
    /// Room for any frame that nghttp2 makes, several times.
    fileprivate static let capacity = 64 << 10
    fileprivate static let largestFrameBytes = 9 + (16 << 10)
    fileprivate var bytes = ByteBuffer()
    /// The connections that have more to write than one drain may.
    fileprivate let later = LaterTurn()
}

/// The handler of one HTTP/2 connection, as far as both roles share it: bytes in, bytes out, streams
/// kept, the end. The subclasses (`ServerConnection`, `ClientConnection`) interpret the frames, by overriding the
/// session's reports.
class HTTP2Connection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    final let eventLoop: EventLoop
    /// Nil before the channel is active and after the connection's end.
    final private(set) var session: HTTP2Session?
    /// Set between the handler's addition and its removal.
    final private(set) var context: ChannelHandlerContext?
    /// The streams that nghttp2 knows, in no order: what keeps them alive.
    @exclusivity(unchecked) final private(set) var streams: [HTTP2Stream] = []

    /// Whether bytes have arrived since the last liveness check.
    final var hasRead = false
    /// When bytes last came, on a client's side.
    final private(set) var lastReadAt = NIODeadline.now()
    /// Bytes in the streams' outgoing bodies.
    final var unsentBytes = 0
    /// Something of a stream has left since the peer's last PING.
    final var hasSentSincePing = false
    /// A GOAWAY with an error has left.
    final var hasSentError = false
    /// Further input is read and discarded.
    final var isDeaf = false

    private let role: HTTP2Session.Role
    private let limits: HTTP2Session.Limits
    /// The buffer that is being fed to the session, so that message bodies can be slices of it.
    @exclusivity(unchecked) private var input = ByteBuffer()
    private var inputBase: UnsafeRawPointer?
    private let output: OutputBuffer
    private var isHangingUp = false
    private var farewell: LingeringClose?
    /// How long a peer may read nothing of what it was sent last.
    private static let patience = TimeAmount.minutes(1)
    /// How long a peer may take to read why the connection ends.
    private static let farewell = TimeAmount.seconds(1)
    /// The session is in use further up the stack: it must not be freed now.
    private var sessionDepth = 0
    private var endsWhenLeft = false
    /// The most bytes that one drain may write. A client that reads as fast as this side writes would keep the loop for
    /// as long as there is something for it, and nobody would hear what it, or another, asks meanwhile.
    private static let bytesPerDrain = 256 << 10
    private var goesOnLater = false

    init(role: HTTP2Session.Role, limits: HTTP2Session.Limits, eventLoop: EventLoop, output: OutputBuffer) {
        self.role = role
        self.limits = limits
        self.eventLoop = eventLoop
        self.output = output
    }

    deinit { session?.free() }

    // MARK: What the session reports; overridden by the roles

    /// A header block begins: a new request's, or a response's or trailers. False resets the stream.
    func headersBegan(_ id: Int32, opensStream: Bool) -> Bool { true }
    /// One field of it.
    func headerReceived(_ id: Int32, name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {}
    func headersEnded(_ id: Int32, endsStream: Bool) {}
    func dataReceived(_ id: Int32, _ bytes: UnsafeRawBufferPointer) {}
    /// A frame of the stream's body is whole, and not the last.
    func dataFrameEnded(_ id: Int32) {}
    func bodyEnded(_ id: Int32) {}
    func trailersSent(_ id: Int32) {}
    /// The stream is gone; the override ends with `forget`.
    func streamClosed(_ id: Int32, code: UInt32) {}
    func goAwayReceived(code: UInt32) {}
    func pingAnswered() {}
    func pingReceived() {}
    /// The peer reset a stream, which `streamClosed` reports next.
    func resetReceived(code: UInt32) {}
    /// The peer's settings have come (not an acknowledgement of ours).
    func settingsReceived() {}
    /// Called when all frames of one read were reported.
    func readEnded() {}
    /// The connection has ended; `streams` are those that were open.
    func connectionEnded(_ open: [HTTP2Stream]) {}
    /// The channel took output again after it had not.
    func drained() {}
    /// Output is to be sent soon.
    func needsDrain() { drain() }

    // MARK: Streams

    final func remember(_ stream: HTTP2Stream) {
        stream.index = streams.count
        streams.append(stream)
    }

    final func forget(_ stream: HTTP2Stream) {
        let index = stream.index
        guard index >= 0 else { return }
        let last = streams.removeLast()
        if last !== stream {
            streams[index] = last
            last.index = index
        }
        stream.index = -1
    }

    /// The received bytes as a buffer: a slice of what was read where possible.
    final func buffer(of bytes: UnsafeRawBufferPointer) -> ByteBuffer {
        if let base = bytes.baseAddress, let inputBase, base >= inputBase,
            let slice = input.getSlice(at: input.readerIndex + (base - inputBase), length: bytes.count)
        {
            return slice
        }
        return ByteBuffer(bytes: bytes)
    }

    // MARK: Channel

    final func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        if context.channel.isActive { begin() }
    }

    final func handlerRemoved(context: ChannelHandlerContext) {
        farewell?.cancel()
        end()
        self.context = nil
    }

    final func channelActive(context: ChannelHandlerContext) {
        begin()
        context.fireChannelActive()
    }

    final func channelInactive(context: ChannelHandlerContext) {
        end()
        context.fireChannelInactive()
    }

    final func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is ChannelShouldQuiesceEvent { quiesce() }
        context.fireUserInboundEventTriggered(event)
    }

    /// The connection will be closed soon, so new calls must go to another.
    func quiesce() {}

    final func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let session, !isDeaf else { return }
        input = unwrapInboundIn(data)
        enterSession()
        do throws(HTTP2Session.Failure) {
            try feed(session)
            readEnded()
        } catch {
            // nghttp2 has rejected the input, for example for exceeding one of its limits. It sends no GOAWAY by itself
            // then, so send one here.
            session.terminate(code: HTTP2Session.enhanceYourCalm, reason: "too much of something")
            drain()
            hangUp()
        }
        inputBase = nil
        input = ByteBuffer()
        leaveSession()
    }

    final func channelReadComplete(context: ChannelHandlerContext) {
        hasRead = true
        if role == .client { lastReadAt = .now() }
        if let session, session.wantsWrite || session.isFinished { needsDrain() }
        context.fireChannelReadComplete()
    }

    final func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable {
            drain()
            drained()
        }
        context.fireChannelWritabilityChanged()
    }

    final func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A broken connection concerns only its own streams, and `end` notifies them. So close it without passing the error
        // on.
        context.close(promise: nil)
    }

    /// Writes what the session has to send while the channel takes it; the rest follows when the
    /// channel is writable again, so that a slow reader costs no memory beyond the channel's mark.
    final func drain() {
        guard let session, let context else { return }
        enterSession()
        defer { leaveSession() }
        do throws(HTTP2Session.Failure) {
            var written = 0
            while context.channel.isWritable {
                guard written < Self.bytesPerDrain else {
                    goOnLater()
                    break
                }
                let bytes = try nextOutput(of: session)
                guard bytes.readableBytes > 0 else { break }
                written += bytes.readableBytes
                context.writeAndFlush(wrapOutboundOut(bytes), promise: nil)
            }
        } catch {
            context.close(promise: nil)
            return
        }
        if session.isFinished { hangUp() }
    }

    /// Drains again when the loop has looked at its sockets.
    private func goOnLater() {
        guard !goesOnLater else { return }
        goesOnLater = true
        output.later.add(on: eventLoop) { [weak self] in
            guard let self else { return }
            goesOnLater = false
            needsDrain()
        }
    }

    /// Closes the connection. After a GOAWAY with an error, a server first gives the client time to read it: closing a
    /// socket that has unread input resets the connection, and the client would lose the GOAWAY.
    private func hangUp() {
        guard !isHangingUp else { return }
        guard role == .server, hasSentError else {
            // The session is done when the channel has its last frames. The socket may still have to take them.
            let rest = (try? context?.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
            guard rest > 0, let context else {
                context?.close(promise: nil)
                return
            }
            isHangingUp = true
            isDeaf = true
            farewell = LingeringClose(context, patience: Self.patience)
            return
        }
        isHangingUp = true
        isDeaf = true
        context?.close(mode: .output, promise: nil)
        closeSoon()
    }

    /// Ends the connection after a moment, whatever the peer does.
    final func closeSoon() {
        eventLoop.assumeIsolated().scheduleTask(in: Self.farewell) { [weak self] in
            self?.context?.close(promise: nil)
        }
    }

    /// As many of the session's frames as fit.
    private func nextOutput(of session: HTTP2Session) throws(HTTP2Session.Failure) -> ByteBuffer {
        var bytes = ByteBuffer()
        swap(&bytes, &output.bytes)
        bytes.clear(minimumCapacity: OutputBuffer.capacity)
        var oversized: UnsafeRawBufferPointer?
        var failure: HTTP2Session.Failure?
        bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: OutputBuffer.capacity) { room in
            var count = 0
            do throws(HTTP2Session.Failure) {
                while room.count - count >= OutputBuffer.largestFrameBytes, let frame = try session.nextOutput() {
                    guard frame.count <= room.count - count else {
                        oversized = frame
                        break
                    }
                    UnsafeMutableRawBufferPointer(rebasing: room[count...]).copyMemory(from: frame)
                    count += frame.count
                }
            } catch {
                failure = error
            }
            return count
        }
        if let failure { throw failure }
        if let oversized { bytes.writeBytes(oversized) }
        output.bytes = bytes
        return bytes
    }

    private func begin() {
        guard session == nil else { return }
        do {
            session = try HTTP2Session(role: role, limits: limits, connection: self)
        } catch {
            context?.close(promise: nil)
            return
        }
        drain()
    }

    private func feed(_ session: HTTP2Session) throws(HTTP2Session.Failure) {
        // Use a local copy. An access to the property would stay open during `receive`, and Swift's exclusivity checks would
        // compare every nested access with it.
        let input = input
        let result = input.withUnsafeReadableBytes { bytes -> Result<Void, HTTP2Session.Failure> in
            inputBase = bytes.baseAddress
            return Result { () throws(HTTP2Session.Failure) in try session.receive(bytes) }
        }
        try result.get()
    }

    private func enterSession() { sessionDepth += 1 }

    private func leaveSession() {
        sessionDepth -= 1
        if sessionDepth == 0 && endsWhenLeft { end() }
    }

    private func end() {
        guard session != nil else { return }
        guard sessionDepth == 0 else {
            endsWhenLeft = true
            return
        }
        session?.free()
        session = nil
        let open = streams
        streams = []
        for stream in open { stream.index = -1 }
        connectionEnded(open)
    }
}
