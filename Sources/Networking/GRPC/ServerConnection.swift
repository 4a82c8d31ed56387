import NIOCore

/// The server's end of one HTTP/2 connection: turns streams into calls and answers into frames.
///
/// `@unchecked Sendable` because an `RPCCall` carries it across threads, where only its immutable `peer`
/// and `eventLoop` are read; every member that a call reaches otherwise checks to be on `eventLoop`, and
/// the channel pipeline calls the rest there.
final class ServerConnection: HTTP2Connection, @unchecked Sendable {
    let peer: Peer
    private let loop: RPCLoop
    private let head: RequestHead
    private let share: FairShare
    /// The stream whose request header block is being received.
    private var heading: ServerStream?
    /// Objects of closed streams, for the next ones.
    @exclusivity(unchecked) private var spares: [ServerStream] = []
    private static let maxSpares = 64
    /// Answers that were complete before their request, so that the client is to be stopped.
    private var earlyAnswers = 0
    private var resets: EventRate
    private var settingsChanges: EventRate
    private var pings: EventRate
    private var hasSettings = false
    /// Ends the connection if the settings do not come. It holds the connection until it is cancelled: one weak
    /// reference would slow every later retain and release.
    private var settingsTimer: Scheduled<Void>?
    /// Bytes of unfinished messages and of metadata, over all streams.
    private var requestBytes = 0
    private var serviceBytes = 0
    var held = HeldBytes()
    /// About what an open stream takes here and in nghttp2, in bytes, without what it holds.
    private static let streamBytes = 1024
    /// The stream whose DATA frame is being received; 0 for none.
    private var receiving: Int32 = 0
    private var pingAllowance: PingAllowance
    private var silence = SilenceWatch()
    /// The number of liveness PINGs sent, and the number of the last one after which any bytes have arrived.
    private var pingsSent = 0
    private var pingsHeard = 0
    private var shutdown = Shutdown.none
    /// Streams that have a `drainAction`, or had one until they were answered.
    private var draining: [ServerStream] = []
    /// The loop will drain it at the end of the tick.
    var isDirty = false

    private enum Shutdown { case none, announced, refusing }

    init(loop: RPCLoop, peer: Peer) {
        self.peer = peer
        self.loop = loop
        share = FairShare(loop: loop)
        resets = EventRate(perSecond: loop.options.maxResetsPerSecond)
        settingsChanges = EventRate(perSecond: loop.options.maxSettingsPerSecond)
        pings = EventRate(perSecond: loop.options.maxPingsPerSecond)
        pingAllowance = PingAllowance(minimumInterval: loop.options.minimumPingInterval)
        head = RequestHead(
            methods: loop.methods, maxListBytes: loop.options.maxHeaderListBytes, counters: loop.counters)
        super.init(
            role: .server, limits: loop.options.sessionLimits, eventLoop: loop.eventLoop, output: loop.output)
    }

    // MARK: Requests

    override func headersBegan(_ id: Int32, opensStream: Bool) -> Bool {
        guard opensStream else {
            // Trailers of a request carry nothing for us.
            heading = nil
            return true
        }
        let stream = newStream(id)
        head.begin()
        remember(stream)
        session?.attach(stream)
        heading = stream
        return true
    }

    private func newStream(_ id: Int32) -> ServerStream {
        guard let stream = spares.popLast() else {
            return ServerStream(id: id, connection: self, maxMessageBytes: loop.options.maxReceiveBytes)
        }
        stream.reuse(id: id)
        return stream
    }

    override func headerReceived(_ id: Int32, name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
        // Trailer fields reach `head` too, but have no effect: `heading` is nil for them, and the next request resets
        // `head`.
        head.add(name: name, value: value)
    }

    override func headersEnded(_ id: Int32, endsStream: Bool) {
        if let stream = heading {
            heading = nil
            open(stream)
        }
        if endsStream { bodyEnded(id) }
    }

    private func open(_ stream: ServerStream) {
        switch head.verdict() {
        case .malformed:
            settle(stream, .internal)
            session?.reset(stream.id, code: HTTP2Session.protocolError)
            loop.markDirty(self)
        case .unknownEncoding(let status):
            let accepted = ("grpc-accept-encoding", Array(Gzip.acceptedEncodings.utf8))
            refuse(stream, httpStatus: 200, status, more: [accepted])
        case .refused(let httpStatus, let status):
            refuse(stream, httpStatus: httpStatus, status)
        case .plain:
            stream.plain = PlainRequest(
                head.takePlainRequest(), on: stream, maxBodyBytes: loop.options.maxHTTPBodyBytes)
        case .call where !peer.listenerRole.servesCalls:
            refuse(
                stream, httpStatus: 200, GRPCStatus(.unimplemented, "this port serves only HTTP; call the gRPC port"))
        case .call where unsentBytes > loop.options.maxUnsentBytes:
            let status = GRPCStatus(.resourceExhausted, "too many answers of the connection wait for its client")
            refuse(stream, httpStatus: 200, status)
        case .call(let method, _) where loop.refusesCall?(method, peer.isOwnProcess) == true:
            // GOAWAY goes first, so that the client does not repeat the call on this connection.
            turnAway()
            settle(stream, .unavailable)
            session?.reset(stream.id, code: HTTP2Session.refusedStream)
            loop.markDirty(self)
        case .call(let method, let timeout):
            stream.method = method
            loop.counters.noteStart(method, version: head.clientVersion)
            if loop.timeCall != nil { stream.start = .now() }
            head.moveMetadata(to: &stream.metadata)
            stream.isGzip = head.isGzip
            stream.body.renew(
                clientStreaming: loop.methods.methods[method].clientStreaming, isGzip: head.isGzip)
            countRequestBytes(of: stream)
            if let timeout { loop.setDeadline(of: stream, in: timeout) }
        }
    }

    override func dataReceived(_ id: Int32, _ bytes: UnsafeRawBufferPointer) {
        guard let stream = stream(id), !stream.isAnswered else { return }
        var chunk = buffer(of: bytes)
        if let plain = stream.plain {
            plain.receive(chunk)
            return countRequestBytes(of: stream)
        }
        reading: while !stream.isAnswered {
            let step = stream.body.next(from: &chunk)
            if case .needsMore = step { break reading }
            handleBodyStep(step, of: stream)
        }
        receiving = id
        countRequestBytes(of: stream)
    }

    /// Brings the connection's count up to date, and ends the call if it is too much.
    private func countRequestBytes(of stream: ServerStream) {
        let bytes = stream.body.bufferedBytes + stream.metadata.byteCount + (stream.plain?.body.readableBytes ?? 0)
        guard bytes != stream.requestBytes else { return }
        requestBytes += bytes - stream.requestBytes
        stream.requestBytes = bytes
        if requestBytes > loop.options.maxPartialBytes && bytes > 0 {
            fail(stream, GRPCStatus(.resourceExhausted, "too many unfinished requests on the connection"))
        }
    }

    override func dataFrameEnded(_ id: Int32) {
        receiving = 0
        if let stream = stream(id) { keepMessage(of: stream) }
    }

    private func keepMessage(of stream: ServerStream) {
        stream.body.keep()
        countRequestBytes(of: stream)
    }

    override func readEnded() {
        share.readEnded()
        guard let session else { return }
        if receiving != 0, let stream = stream(receiving) { keepMessage(of: stream) }
        // Each stream has only a few frames queued. Many more are replies to frames outside any open stream, from a client
        // that floods the server and does not read.
        if session.queuedFrames > 4 * streams.count + 2000 { expel("too many frames wait to be read") }
        noteHeldBytes()
    }

    private func noteHeldBytes() {
        let requests = streams.count * Self.streamBytes + requestBytes + serviceBytes + share.waitingBytes
        loop.updateHeldBytes(HeldBytes(requests: requests, answers: unsentBytes), of: self)
    }

    override func bodyEnded(_ id: Int32) {
        receiving = 0
        guard let stream = stream(id) else { return }
        stream.requestHasEnded = true
        if stream.isAnswered {
            earlyAnswers -= 1
        } else if let plain = stream.plain {
            plain.handOver(to: loop, peer, self)
            countRequestBytes(of: stream)
        } else {
            handleBodyStep(stream.body.end(), of: stream)
        }
    }

    private func handleBodyStep(_ step: RequestBody.Step, of stream: ServerStream) {
        switch step {
        case .needsMore: break
        case .message(let message):
            loop.counters.noteReceived(stream.method, bytes: message.readableBytes)
            if share.admit(message, of: stream) { announce(message, of: stream) }
        case .end:
            stream.isAnnounced = true
            loop.enqueue(.requestEnd(RPCCall(stream, method: stream.method)))
        case .failure(let status):
            fail(stream, status)
        }
    }

    /// Passes a message to the service.
    func announce(_ message: ByteBuffer, of stream: ServerStream) {
        stream.isAnnounced = true
        loop.enqueue(.message(RPCCall(stream, method: stream.method), message))
    }

    // MARK: Answers

    func send(on stream: ServerStream, ending: GRPCStatus?, _ write: (inout ByteBuffer) -> Void) {
        append(to: stream, ending: ending) { $0.append(gzip: stream.isGzip, write) }
    }

    func send(_ message: BulkMessage, after head: ByteBuffer, on stream: ServerStream, ending: GRPCStatus?) {
        append(to: stream, ending: ending) { $0.append(message, after: head) }
    }

    @inline(__always)
    private func append(to stream: ServerStream, ending: GRPCStatus?, _ append: (inout OutgoingBody) -> Void) {
        eventLoop.preconditionInEventLoop()
        guard !stream.isAnswered else { return }
        // Taken out while foreign code writes: it may call us.
        var outgoing = loop.emptyBody
        swap(&outgoing, &stream.outgoing)
        let bytesBefore = outgoing.bufferedBytes
        append(&outgoing)
        let bytes = outgoing.bufferedBytes - bytesBefore
        unsentBytes += bytes
        loop.counters.noteSent(stream.method, bytes: bytes)
        swap(&outgoing, &stream.outgoing)
        rank(stream)
        if let ending { end(stream, ending) }
        pushOutput(of: stream)
    }

    /// A stream that has more bytes buffered is bulk, and small answers overtake it.
    private static let bulkBytes = 32 << 10

    /// Lets small answers pass large ones: clients of all kinds keep one connection for everything.
    private func rank(_ stream: ServerStream) {
        let isBulk = stream.outgoing.bufferedBytes > Self.bulkBytes
        guard isBulk != stream.isBulk else { return }
        stream.isBulk = isBulk
        session?.setBulk(stream.id, isBulk)
    }

    func finish(_ stream: ServerStream, _ status: GRPCStatus) {
        eventLoop.preconditionInEventLoop()
        guard !stream.isAnswered else { return }
        guard stream.headIsSent || !stream.outgoing.isEmpty else {
            refuse(stream, httpStatus: 200, status)
            return
        }
        end(stream, status)
        pushOutput(of: stream)
    }

    // These members serve requests that are not gRPC calls; see `PlainRequest`.

    var isWritable: Bool { context?.channel.isWritable ?? false }

    func startPlain(_ stream: ServerStream, _ headers: [(String, [UInt8])]) {
        guard !stream.isAnswered, !stream.headIsSent else { return }
        stream.headIsSent = true
        session?.submitResponse(stream, headers: headers)
        loop.markDirty(self)
    }

    func sendPlain(_ bytes: ByteBuffer, on stream: ServerStream) {
        guard !stream.isAnswered, bytes.readableBytes > 0 else { return }
        unsentBytes += bytes.readableBytes
        stream.outgoing.append(plain: bytes)
        rank(stream)
        pushOutput(of: stream)
    }

    func endPlain(_ stream: ServerStream) {
        guard !stream.isAnswered else { return }
        stream.outgoing.finish(.halfClose)
        settle(stream, .ok)
        pushOutput(of: stream)
    }

    func whenDrained(_ stream: ServerStream, _ action: @escaping () -> Void) {
        eventLoop.preconditionInEventLoop()
        guard !stream.isAnswered else { return }
        if stream.drainAction == nil { draining.append(stream) }
        stream.drainAction = action
        loop.markDirty(self)
    }

    func weigh(_ stream: ServerStream, _ bytes: Int) {
        eventLoop.preconditionInEventLoop()
        guard !stream.isAnswered else { return }
        serviceBytes += bytes - stream.serviceBytes
        stream.serviceBytes = bytes
    }

    /// Ends the call without the service's doing.
    func fail(_ stream: ServerStream, _ status: GRPCStatus) {
        guard !stream.isAnswered else { return }
        if stream.isAnnounced { loop.enqueue(.cancelled(RPCCall(stream, method: stream.method))) }
        finish(stream, status)
    }

    private func end(_ stream: ServerStream, _ status: GRPCStatus) {
        stream.outgoing.finish(.trailers(status))
        settle(stream, status.code)
    }

    /// Answers with headers alone ("Trailers-Only").
    private func refuse(
        _ stream: ServerStream, httpStatus: Int, _ status: GRPCStatus, more fields: [(String, [UInt8])] = []
    ) {
        settle(stream, status.code)
        stream.headIsSent = true
        session?.submitResponse(
            stream.id,
            headersOnly: [
                (":status", Array(String(httpStatus).utf8)), ("content-type", Array("application/grpc".utf8)),
            ] + status.headers + fields)
        loop.markDirty(self)
    }

    /// The answer is decided: what the request still holds is let go.
    private func settle(_ stream: ServerStream, _ code: GRPCStatus.Code) {
        if stream.method >= 0 {
            loop.counters.noteEnd(stream.method, code)
            loop.timeCall?(stream.method, code, (.now() - stream.start).nanoseconds)
        }
        weigh(stream, 0)
        share.callEnded(stream)
        stream.isAnswered = true
        stream.drainAction = nil
        stream.body.discard()
        stream.metadata.removeAll()
        countRequestBytes(of: stream)
        loop.clearDeadline(of: stream)
        if !stream.requestHasEnded { earlyAnswers += 1 }
    }

    private func pushOutput(of stream: ServerStream) {
        if !stream.headIsSent {
            stream.headIsSent = true
            session?.submitResponse(stream, gzip: stream.isGzip)
        } else if stream.waitsForOutput {
            stream.waitsForOutput = false
            session?.resumeOutput(of: stream)
        }
        loop.markDirty(self)
    }

    override func needsDrain() { loop.markDirty(self) }

    /// Called by the loop at the end of a tick, once for all that became ready in it.
    func drainAtEndOfTick() {
        isDirty = false
        drain()
        drained()
        if session != nil { noteHeldBytes() }
    }

    func flush() {
        eventLoop.preconditionInEventLoop()
        // Leave `isDirty` set, so that `drainAtEndOfTick` still does its bookkeeping. The second drain costs little.
        if isDirty { drain() }
    }

    override func drained() {
        guard !draining.isEmpty else { return }
        let waiting = draining
        draining = []
        for stream in waiting where stream.drainAction != nil {
            if stream.outgoing.isEmpty {
                stream.drainAction.take()?()
            } else {
                draining.append(stream)
            }
        }
    }

    // MARK: Ends

    override func trailersSent(_ id: Int32) {
        guard earlyAnswers > 0, let stream = stream(id), !stream.requestHasEnded else { return }
        // The answer is out before the request was whole: stop the client from sending the rest.
        session?.reset(id, code: HTTP2Session.noError)
    }

    override func streamClosed(_ id: Int32, code: UInt32) {
        guard var stream = stream(id) else { return }
        if heading === stream { heading = nil }
        close(stream)
        if !stream.requestHasEnded { earlyAnswers -= 1 }
        forget(stream)
        // Only if no handle on the call is left.
        if spares.count < Self.maxSpares && isKnownUniquelyReferenced(&stream) { spares.append(stream) }
        if code != HTTP2Session.noError { countReset() }
    }

    override func resetReceived(code: UInt32) {
        // Count only a reset with NO_ERROR here. `streamClosed` counts all other codes, including the resets that the client
        // has provoked from this side.
        if code == HTTP2Session.noError { countReset() }
    }

    private func countReset() {
        if resets.exceeds(at: .now()) { expel("too many resets") }
    }

    override func settingsReceived() {
        hasSettings = true
        settingsTimer.take()?.cancel()
        if settingsChanges.exceeds(at: .now()) { expel("too many settings") }
    }

    override func pingReceived() {
        // gRPC's clients answer received data with a PING, to measure the network path.
        let hasSent = hasSentSincePing
        hasSentSincePing = false
        if hasSent { pingAllowance.hasAnswered = true }
        let now = NIODeadline.now()
        if !pingAllowance.admitsPing(at: now, hasCalls: !streams.isEmpty) || !hasSent && pings.exceeds(at: now) {
            expel("too_many_pings")
        }
    }

    /// Ends the connection for what its client does, and hears no more of it.
    private func expel(_ reason: StaticString) {
        guard !isDeaf else { return }
        isDeaf = true
        session?.terminate(code: HTTP2Session.enhanceYourCalm, reason: reason)
        loop.markDirty(self)
        // The client may never read the GOAWAY, so close the connection after a timeout in any case.
        closeSoon()
    }

    override func quiesce() { beginShutdown() }

    override func connectionEnded(_ open: [HTTP2Stream]) {
        heading = nil
        settingsTimer.take()?.cancel()
        spares = []
        draining = []
        share.close()
        for case let stream as ServerStream in open { close(stream) }
        loop.remove(self)
    }

    private func close(_ stream: ServerStream) {
        if !stream.isAnswered {
            settle(stream, .cancelled)
            if stream.isAnnounced { loop.enqueue(.cancelled(RPCCall(stream, method: stream.method))) }
        }
        stream.plain.take()?.end()
        unsentBytes -= stream.outgoing.bufferedBytes
        if !stream.outgoing.isEmpty { stream.outgoing.discard() }
    }

    override func pingAnswered() {
        guard shutdown == .announced else { return }
        shutdown = .refusing
        session?.submitGoAway()
        loop.markDirty(self)
    }

    private func stream(_ id: Int32) -> ServerStream? {
        // Every stream of this session is one of ours.
        session?.stream(id).map { unsafeDowncast($0, to: ServerStream.self) }
    }
}

// MARK: Shutdown

extension ServerConnection: ServedConnection {
    /// Sends GOAWAY in two steps, so that requests already in flight are still served (RFC 9113, 6.8). The first is only a
    /// notice. The answer to the PING proves that the client has seen it, and then the final GOAWAY follows.
    func beginShutdown() {
        guard shutdown == .none, let session else { return }
        shutdown = .announced
        session.submitShutdownNotice()
        session.submitPing()
        loop.markDirty(self)
    }

    /// The process's own clients keep their connection, because some of their calls are still served.
    func turnAway() { if !peer.isOwnProcess { beginShutdown() } }

    func abort() { context?.close(promise: nil) }

    func lookForSilence() {
        if hasRead { pingsHeard = pingsSent }
        defer { hasRead = false }
        guard silence.look(hasRead: hasRead), let session else { return }
        session.submitPing()
        pingsSent += 1
        loop.markDirty(self)
        eventLoop.assumeIsolated().scheduleTask(in: loop.options.pingTimeout) { [weak self, ping = pingsSent] in
            // Any bytes since this PING count as its answer. Compare with this PING's own number, because a later one may
            // still be unanswered.
            if let self, pingsHeard < ping, !hasRead { abort() }
        }
    }

    /// Gives the client its time to send its settings, without which nothing else can come.
    func awaitSettings() {
        settingsTimer = eventLoop.assumeIsolated().scheduleTask(in: loop.options.detectionTimeout) { [self] in
            settingsTimer = nil
            if !hasSettings { abort() }
        }
    }
}
