import Logging
import NIOCore
import Raft
import TLS

/// The listener's end of any connection: the handshake, then what the dialler wanted it for.
final class InboundHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum Phase {
        case handshake
        case stream(Inflow)
        case snapshotExpected(from: MemberID, isResumable: Bool)
        case snapshot(IncomingSnapshot)
        /// Nothing more is wanted; what still comes is passed over until the dialler closes.
        case done
    }

    private let transport: PeerTransport
    private var phase = Phase.handshake
    private let isSecure: Bool
    private var identity: TLSIdentity?
    private var greeting = ByteBuffer()
    private var frames: FrameReader
    private var batch: [PeerMessage] = []
    private var batchMemory = 0
    /// Read since the last delivery, whether or not it made whole messages.
    private var readBytes = 0
    private var timeout: Scheduled<Void>?
    private var lastReadAt = NIODeadline.now()

    init(_ transport: PeerTransport, isSecure: Bool = false) {
        self.isSecure = isSecure
        self.transport = transport
        frames = FrameReader(maxPayloadBytes: transport.options.maxFrameBytes)
    }

    func handlerAdded(context: ChannelHandlerContext) {
        // TLS has a deadline of its own, and logs who missed it.
        if !isSecure { awaitHello(context) }
    }

    private func awaitHello(_ context: ChannelHandlerContext) {
        let context = NIOLoopBound(context, eventLoop: context.eventLoop)
        timeout?.cancel()
        timeout = context.value.eventLoop.assumeIsolated().scheduleTask(in: transport.options.connectTimeout) {
            context.value.close(promise: nil)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) { timeout?.cancel() }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let established = event as? TLSEstablished {
            identity = established.identity
            transport.registry.recognise(context.channel)
            awaitHello(context)
        }
        context.fireUserInboundEventTriggered(event)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        lastReadAt = .now()
        do throws(WireError) {
            if case .handshake = phase {
                greeting.writeImmutableBuffer(bytes)
                guard let hello = try Hello.decode(&greeting) else { return }
                answer(hello, context)
                frames.append(greeting)
                greeting = ByteBuffer()
            } else {
                frames.append(bytes)
            }
            readBytes += bytes.readableBytes
            try readFrames(context)
        } catch {
            fail(error, context)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        deliver()
        context.fireChannelReadComplete()
    }

    /// Reads from the socket only while the consumer's buffer is not full. `IncomingSnapshot` and the `Backlog` request a
    /// read again when it has drained.
    func read(context: ChannelHandlerContext) {
        switch phase {
        case .stream(let inflow) where inflow.backlog.isFull: break
        case .snapshot(let receiver) where receiver.isFull: break
        default: context.read()
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        deliver()
        if case .snapshot(let receiver) = phase { receiver.connectionEnded() }
        phase = .done
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    // MARK: Steps

    private func answer(_ hello: Hello, _ context: ChannelHandlerContext) {
        timeout?.cancel()
        var outcome = hello.accepted(
            by: transport.identity, speaking: transport.lowestVersion, removed: transport.removedMembers)
        var report: ClusterReport?
        if case .success(.query) = outcome {
            report = transport.delegate.answer(query: ClusterQuery(from: hello.from, move: hello.move))
            if report == nil {
                outcome = .failure(HandshakeRefusal(.notReady, "this member does not know its cluster yet"))
            }
        }
        var welcome = Welcome(clusterID: transport.identity.clusterID, member: transport.identity.memberID)
        welcome.lowestVersion = transport.lowestVersion
        if case .failure(let refusal) = outcome { welcome.refusal = refusal }
        var buffer = context.channel.allocator.buffer(capacity: 128)
        welcome.encode(into: &buffer)
        if let report { Frame.write(.report, into: &buffer) { report.encode(into: &$0) } }
        context.writeAndFlush(wrapOutboundOut(buffer), promise: nil)

        switch outcome {
        case .success(.stream):
            phase = .stream(transport.registry.inflow(from: hello.from, limit: transport.options.maxWaitingBytes))
            transport.registry.replaceStream(of: hello.from, with: context.channel)?.close(promise: nil)
            transport.peer(hello.from)?.dialNow()
        case .success(.snapshot), .success(.resumableSnapshot):
            phase = .snapshotExpected(from: hello.from, isResumable: outcome == .success(.resumableSnapshot))
            watchSnapshot(NIOLoopBound(context, eventLoop: context.eventLoop))
        case .success(.query):
            finish(context)
        case .failure(let refusal):
            if refusal.reason != .notReady {
                transport.logger.debug(
                    "refused a connection", metadata: ["dialler": "\(hex(hello.from))", "reason": "\(refusal)"])
            }
            finish(context)
        }
    }

    /// Waits for the dialler to close the connection, and closes it after a timeout. Closing at once with unread bytes would
    /// reset the connection, and the dialler could lose the answer.
    private func finish(_ context: ChannelHandlerContext) {
        phase = .done
        let context = NIOLoopBound(context, eventLoop: context.eventLoop)
        timeout = context.value.eventLoop.assumeIsolated().scheduleTask(in: transport.options.connectTimeout) {
            context.value.close(promise: nil)
        }
    }

    /// Closes a snapshot's connection if the dialler stays silent, because it occupies one of the few threads for snapshots.
    private func watchSnapshot(_ context: NIOLoopBound<ChannelHandlerContext>) {
        let patience = transport.options.snapshotStallTimeout
        timeout = context.value.eventLoop.assumeIsolated().scheduleTask(in: patience) {
            // This side may be the cause of the stall, if its buffer is full or it is still storing chunks.
            let isAwaited = if case .snapshot(let receiver) = self.phase { receiver.isAwaited } else { true }
            if isAwaited && .now() - self.lastReadAt >= patience {
                context.value.close(promise: nil)
            } else {
                self.watchSnapshot(context)
            }
        }
    }

    private func readFrames(_ context: ChannelHandlerContext) throws(WireError) {
        if case .done = phase {
            frames = FrameReader(maxPayloadBytes: 0)
            return
        }
        while let frame = try frames.next() {
            switch phase {
            case .handshake, .done:
                return
            case .stream(let inflow):
                let message = try PeerMessage(frame)
                if case .raft(let step) = message { try checkSender(of: step, from: inflow.member) }
                batch.append(message)
                batchMemory += message.estimatedMemory(from: frame)
            case .snapshotExpected(let member, let isResumable):
                guard frame.kind == .snapshotBegin else {
                    throw WireError("a snapshot that begins with a frame of kind \(frame.kind)")
                }
                let message = try MessageCodec.decode(frame.payload)
                guard message.kind == .snapshot, message.snapshot != nil else {
                    throw WireError("a snapshot that begins with a message of kind \(message.kind)")
                }
                try checkSender(of: message, from: member)
                let receiver = IncomingSnapshot(
                    message, from: member, isResumable: isResumable, channel: context.channel, transport: transport)
                phase = .snapshot(receiver)
                receiver.start()
            case .snapshot(let receiver):
                try receiver.receive(frame)
            }
        }
    }

    /// Throws unless the message's sender is the member that the handshake named, because consensus counts votes and
    /// acknowledgements by sender. Only the kinds that a member forwards to its leader may name another member.
    private func checkSender(of message: Message, from member: MemberID) throws(WireError) {
        guard message.from == member || message.kind.canBePassedOn else {
            throw WireError("a message of kind \(message.kind) in the name of \(hex(message.from))")
        }
    }

    private func deliver() {
        guard case .stream(let inflow) = phase, readBytes > 0 else { return }
        inflow.count(readBytes)
        readBytes = 0
        if batch.isEmpty { return }
        transport.delegate.received(batch, from: inflow.member, load: inflow.backlog.carry(batchMemory))
        batch.removeAll(keepingCapacity: true)
        batchMemory = 0
    }

    private func fail(_ error: WireError, _ context: ChannelHandlerContext) {
        var metadata: Logger.Metadata = ["reason": "\(error)"]
        if let address = context.remoteAddress { metadata["address"] = "\(address)" }
        switch phase {
        case .stream(let inflow): metadata["peer"] = "\(hex(inflow.member))"
        case .snapshotExpected(let member, _): metadata["peer"] = "\(hex(member))"
        case .snapshot(let receiver): metadata["peer"] = "\(hex(receiver.member))"
        case .handshake, .done: break
        }
        if let identity { metadata["identity"] = "\(identity.commonName)" }
        transport.logger.warning("closing a peer connection that sent what it must not", metadata: metadata)
        deliver()
        context.close(promise: nil)
    }
}
