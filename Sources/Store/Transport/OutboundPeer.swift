import Logging
import NIOConcurrencyHelpers
import NIOCore
import Raft
import Retry

/// One peer as it is sent to: a queue that any thread fills, and a connection that is kept up on one event loop.
///
///     dial ──failed──▶ wait (backoff) ──▶ dial …
///      │                  ▲
///      └─ handshake ──────┤ refused, broken
///             └─ accepted: the queue is drained ─┘
final class OutboundPeer: Sendable {
    /// The messages that wait to be sent. Before the first attempt to connect has failed messages wait for its outcome,
    /// so that the first votes of a new cluster are not lost; later ones are dropped while there is no connection,
    /// since Raft would not want them late.
    private struct SendQueue {
        var isOpen = true
        var isStopped = false
        var urgent = CircularBuffer<PeerMessage>()
        var bulk = CircularBuffer<PeerMessage>()
        var bytes = 0
        var wakeIsScheduled = false
        var lateWakeIsScheduled = false
        /// Whether messages are being lost to a full queue, and whether that was told.
        var isOverflowing = false
        var overflowWasReported = false
        var statistics = PeerStatistics()

        mutating func clear() {
            statistics.droppedMessages += UInt64(urgent.count + bulk.count)
            urgent.removeAll()
            bulk.removeAll()
            bytes = 0
            isOverflowing = false
            overflowWasReported = false
        }
    }

    /// The state of the connection, touched only on the event loop.
    private struct Link {
        var addresses: [PeerAddress]
        /// The address of the connection, or of the last attempt.
        var dialled: PeerAddress?
        var attempts = 0
        var isDialling = false
        var isStopped = false
        var handler: OutboundHandler?
        var channel: (any Channel)?
        var measuring: RepeatedTask?
        var establishedAt: NIODeadline?
        var retry: Scheduled<Void>?
        /// True from the loss of a connection until a dial fails. If that dial is refused, the peer's process has exited. A
        /// dial that an exiting process still accepts leaves this set, so that the next dial decides.
        var wasJustLost = false
        /// The reasons for connection failures that were logged since the last connection.
        var loggedReasons: Set<String> = []
    }

    let member: MemberID
    let loop: any EventLoop
    private let transport: PeerTransport
    private let sendQueue = NIOLockedValueBox(SendQueue())
    private let link: NIOLoopBoundBox<Link>
    private var logger: Logger { transport.logger }

    init(_ member: MemberID, addresses: [PeerAddress], loop: any EventLoop, transport: PeerTransport) {
        self.member = member
        self.loop = loop
        self.transport = transport
        link = .makeBoxSendingValue(Link(addresses: addresses), eventLoop: loop)
    }

    var statistics: PeerStatistics { sendQueue.withLockedValue { $0.statistics } }

    // MARK: The queue, from any thread

    /// - Parameter isLate: whether it may wait for others to leave with it.
    /// - Returns: whether the connection's loop must now see to it that ``wake()`` is called.
    func enqueue(_ message: PeerMessage, isLate: Bool) -> Bool {
        let bytes = message.estimatedBytes
        let limit = transport.options.maxQueuedBytes
        return sendQueue.withLockedValue { sendQueue in
            guard sendQueue.isOpen else {
                sendQueue.statistics.droppedMessages += 1
                return false
            }
            if sendQueue.bytes + bytes > limit && sendQueue.bytes > 0 {
                sendQueue.statistics.droppedMessages += 1
                sendQueue.isOverflowing = true
            } else {
                sendQueue.bytes += bytes
                if message.isUrgent { sendQueue.urgent.append(message) } else { sendQueue.bulk.append(message) }
            }
            if isLate {
                defer { sendQueue.lateWakeIsScheduled = true }
                return !sendQueue.lateWakeIsScheduled && !sendQueue.wakeIsScheduled
            }
            defer { sendQueue.wakeIsScheduled = true }
            return !sendQueue.wakeIsScheduled
        }
    }

    /// Takes what may be written next: all that is urgent, and of the rest until `bytes` are reached, at least one.
    func dequeue(upTo bytes: Int) -> [PeerMessage] {
        sendQueue.withLockedValue { sendQueue in
            var taken: [PeerMessage] = []
            taken.reserveCapacity(sendQueue.urgent.count + 1)
            var takenBytes = 0
            while let message = sendQueue.urgent.popFirst() {
                takenBytes += message.estimatedBytes
                taken.append(message)
            }
            while takenBytes < bytes, let message = sendQueue.bulk.popFirst() {
                takenBytes += message.estimatedBytes
                taken.append(message)
            }
            sendQueue.bytes -= takenBytes
            if sendQueue.bytes < transport.options.maxQueuedBytes / 2 { sendQueue.overflowWasReported = false }
            return taken
        }
    }

    func countSent(messages: Int, bytes: Int, dropped: Int) {
        sendQueue.withLockedValue { sendQueue in
            sendQueue.statistics.sentMessages += UInt64(messages)
            sendQueue.statistics.sentBytes += UInt64(bytes)
            sendQueue.statistics.droppedMessages += UInt64(dropped)
        }
    }

    /// Writes what waits, and tells of what was lost. On the event loop.
    func wake() {
        let tellsOverflow = sendQueue.withLockedValue { sendQueue in
            sendQueue.wakeIsScheduled = false
            sendQueue.lateWakeIsScheduled = false
            guard sendQueue.isOverflowing else { return false }
            sendQueue.isOverflowing = false
            defer { sendQueue.overflowWasReported = true }
            return !sendQueue.overflowWasReported
        }
        if tellsOverflow {
            logger.warning("dropping messages to a peer that does not keep up", metadata: metadata)
            transport.delegate.peerUnreachable(member)
        }
        link.value.handler?.pump()
    }

    // MARK: The connection, on the event loop

    func start() { loop.execute { self.dial() } }

    /// Where the peer is dialled from now on. As in etcd, a connection that works stays, so that a mistyped address
    /// can still be corrected.
    func setAddresses(_ addresses: [PeerAddress]) {
        loop.execute {
            guard self.link.value.addresses != addresses else { return }
            self.link.value.addresses = addresses
            self.link.value.attempts = 0
            if self.link.value.establishedAt != nil {
                self.reviewAddress()
            } else if let handler = self.link.value.handler {
                handler.close()
            } else {
                self.dialNow()
            }
        }
    }

    private func reviewAddress() {
        guard let dialled = link.value.dialled else { return }
        let isFormer = !link.value.addresses.contains(dialled)
        let wasFormer = sendQueue.withLockedValue { sendQueue in
            defer { sendQueue.statistics.isAtFormerAddress = isFormer }
            return sendQueue.statistics.isAtFormerAddress
        }
        guard isFormer, !wasFormer else { return }
        var metadata = metadata
        metadata["connected"] = "\(dialled)"
        metadata["listed"] = "\(link.value.addresses)"
        logger.warning(
            "a peer has new URLs, but is still connected at the former one; if they are wrong, correct them by member update",
            metadata: metadata)
    }

    /// Dials at once instead of waiting for the next retry, because a process with the peer's id has just made contact. It
    /// also closes a connection to a former address, because that process may be the peer at its new address.
    func dialNow() {
        loop.execute {
            if self.statistics.isAtFormerAddress { self.link.value.handler?.close() }
            guard let retry = self.link.value.retry else { return }
            retry.cancel()
            self.link.value.attempts = 0
            self.dial()
        }
    }

    /// The addresses for a further connection, which must reach the same process as this one.
    var addresses: EventLoopFuture<[PeerAddress]> {
        loop.submit {
            guard self.statistics.isAtFormerAddress, let dialled = self.link.value.dialled else {
                return self.link.value.addresses
            }
            return [dialled]
        }
    }

    func stop() {
        sendQueue.withLockedValue { sendQueue in
            sendQueue.isOpen = false
            sendQueue.isStopped = true
            sendQueue.clear()
        }
        loop.execute {
            self.link.value.isStopped = true
            self.link.value.retry?.cancel()
            self.link.value.retry = nil
            self.link.value.handler?.close()
        }
    }

    /// Returns when what was scheduled before has run.
    func settled() async { try? await loop.submit {}.get() }

    private func dial() {
        link.value.retry = nil
        guard !link.value.isStopped, !link.value.isDialling, link.value.handler == nil else { return }
        link.value.isDialling = true
        let addresses = link.value.addresses
        let address = addresses[link.value.attempts % addresses.count]
        link.value.dialled = address
        let hello = transport.hello(to: member, .stream)
        PeerSocket.connect(address, on: loop, options: transport.options).whenComplete { result in
            self.link.value.isDialling = false
            switch result {
            case .failure(let error):
                let isGone = self.link.value.wasJustLost && isRefusal(error)
                self.link.value.wasJustLost = false
                self.ended("\(address): \(describeNetworkError(error))")
                if isGone { self.transport.delegate.peerGone(self.member) }
            case .success(let channel):
                guard !self.link.value.isStopped, self.transport.registry.insert(channel) else {
                    channel.close(promise: nil)
                    return
                }
                let handler = OutboundHandler(self, hello: hello, address: address, options: self.transport.options)
                self.link.value.handler = handler
                self.link.value.channel = channel
                do {
                    try channel.pipeline.syncOperations.addHandler(handler)
                } catch {
                    channel.close(promise: nil)
                    self.ended(describeNetworkError(error))
                }
            }
        }
    }

    /// The peer has refused this member as a removed one.
    func reportOwnRemoval() { transport.delegate.removedFromCluster() }

    /// The handshake has succeeded.
    func established() {
        link.value.establishedAt = .now()
        link.value.loggedReasons = []
        sendQueue.withLockedValue { sendQueue in
            if !sendQueue.isStopped { sendQueue.isOpen = true }
            sendQueue.statistics.isConnected = true
        }
        logger.info("connected to peer", metadata: metadata)
        reviewAddress()
        transport.delegate.peerConnected(member)
        link.value.measuring = loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: Self.measuringPause) { _ in
            self.measureRoundTrip()
        }
    }

    private static let measuringPause = TimeAmount.seconds(5)

    private func measureRoundTrip() {
        // A socket in the file system has no such figure.
        guard let socket = link.value.channel as? any SocketOptionProvider else { return }
        socket.getTCPInfo().whenSuccess { [transport, member] info in
            transport.delegate.measuredRoundTrip(to: member, nanoseconds: Int64(info.tcpi_rtt) * 1000)
        }
    }

    /// Handles a failed or lost connection. `refusal` is true if the peer refused the handshake. That is unlikely to change
    /// soon, so the next attempt waits for the longest interval.
    func ended(_ reason: String, refusal: Bool = false) {
        link.value.handler = nil
        link.value.channel = nil
        link.value.measuring.take()?.cancel()
        sendQueue.withLockedValue { sendQueue in
            sendQueue.isOpen = false
            if sendQueue.statistics.isConnected { sendQueue.statistics.disconnections += 1 }
            sendQueue.statistics.isConnected = false
            sendQueue.statistics.isAtFormerAddress = false
            sendQueue.clear()
        }
        guard !link.value.isStopped else { return }
        transport.delegate.peerUnreachable(member)

        let wasEstablished = link.value.establishedAt
        if wasEstablished != nil { link.value.wasJustLost = true }
        link.value.establishedAt = nil
        // A peer that refuses is named for each reason once, one that cannot be reached once per outage.
        let isFirst = link.value.loggedReasons.isEmpty
        let isNew = link.value.loggedReasons.insert(reason).inserted
        if isFirst || (refusal && isNew) {
            var metadata = metadata
            metadata["reason"] = "\(reason)"
            logger.warning(refusal ? "peer refuses the connection" : "cannot reach peer", metadata: metadata)
        }
        if let wasEstablished, wasEstablished + .seconds(1) < .now() { link.value.attempts = 0 }
        let delay = backoff(refusal: refusal)
        link.value.attempts += 1
        link.value.retry = loop.scheduleTask(in: delay) { self.dial() }
    }

    private func backoff(refusal: Bool) -> TimeAmount {
        let range = transport.options.backoff
        let pauses = BackOff(first: Duration(range.lowerBound), longest: Duration(range.upperBound))
        let longest = TimeAmount(refusal ? pauses.longest : pauses.pause(afterDoublings: link.value.attempts))
            .nanoseconds
        // Jitter keeps the members of a cluster that lost its network from knocking in step.
        return .nanoseconds(Int64.random(in: longest / 2...max(longest, 1)))
    }

    private var metadata: Logger.Metadata { ["peer": "\(hex(member))"] }
}
