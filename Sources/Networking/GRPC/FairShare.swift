import NIOCore

/// Holds back the calls of one connection that do not fit their windows; see ``FairShareOptions``.
///
/// Each method has a queue of its own, so that a client's puts do not wait behind its large ranges.
final class FairShare {
    private struct Lane {
        var window: CallWindow
        /// Made when the first call waits.
        var waiting: CircularBuffer<(stream: ServerStream, message: ByteBuffer)>?
        var timer: Scheduled<Void>?
        /// Names the latest timer. The loop still runs a cancelled one that was already due.
        var timerNumber = 0
        /// Whether the timer is the short one that follows an answer.
        var isDueSoon = false

        var hasWaiting: Bool { waiting?.isEmpty == false }
    }

    /// A smaller message may be a slice of a whole read, which it would keep in memory.
    private static let largestReadBytes = 64 << 10

    private let loop: RPCLoop
    private let number: UInt64
    /// Exclusivity is unchecked as in ``HTTP2Stream``.
    @exclusivity(unchecked) private var lanes: [Lane]
    private var greedyUntil = NIODeadline.distantPast
    /// The findings of the current read. The clock is asked once a read, and not for each call.
    private var hasCalls = false
    private var isContended: Bool?
    private var pausedChannel: (any Channel)?
    /// Joins the pipeline when the first call waits, so that other connections do not pay for it.
    private var pacer: InputPacer?
    /// The weight of the waiting calls.
    private(set) var waitingBytes = 0

    init(loop: RPCLoop) {
        self.loop = loop
        number = loop.modestActivity.nextConnectionNumber()
        lanes = Array(
            repeating: Lane(window: CallWindow(loop.options.fairShare)), count: loop.options.fairShare.methods.count)
    }

    /// Returns true if the service may have the message now. Otherwise the message is announced later.
    func admit(_ message: ByteBuffer, of stream: ServerStream) -> Bool {
        hasCalls = true
        guard let lane = loop.laneOfMethod[stream.method] else { return true }
        if lanes[lane].hasWaiting || !lanes[lane].window.fits(requestBytes: message.readableBytes) {
            if noteOverflow() || lanes[lane].hasWaiting {
                hold(message, of: stream, in: lane)
                return false
            }
        }
        stream.ticket = lanes[lane].window.start(requestBytes: message.readableBytes)
        return true
    }

    /// Call this after each read of the socket.
    func readEnded() {
        isContended = nil
        guard hasCalls, !lanes.isEmpty else { return }
        hasCalls = false
        let now = NIODeadline.now()
        if now >= greedyUntil { loop.modestActivity.record(connection: number, now: now) }
    }

    /// Call this when a call is answered or gone.
    func callEnded(_ stream: ServerStream) {
        guard let ticket = stream.ticket.take(), let lane = loop.laneOfMethod[stream.method] else { return }
        let windows = lanes[lane].window.filledWindows
        lanes[lane].window.end(ticket, answerBytes: stream.outgoing.bufferedBytes)
        guard lanes[lane].hasWaiting, !lanes[lane].isDueSoon else { return }
        lanes[lane].isDueSoon = true
        let options = loop.options.fairShare
        let isLight = lanes[lane].window.isSmall(ticket) && (lanes[lane].waiting?.count ?? 0) <= options.shortQueue
        schedule(lane, in: (isLight ? options.shortPause : options.pause) * windows)
    }

    /// Drops the waiting calls, whose streams refer back to the connection.
    func close() {
        for lane in lanes.indices {
            lanes[lane].timer.take()?.cancel()
            lanes[lane].waiting = nil
        }
        waitingBytes = 0
        pausedChannel = nil
    }

    /// Marks the connection as greedy, and returns whether a modest one is active.
    private func noteOverflow() -> Bool {
        if let isContended { return isContended }
        let now = NIODeadline.now()
        greedyUntil = now + loop.options.fairShare.memory
        let hasOther = hasModestNeighbour(now: now)
        isContended = hasOther
        return hasOther
    }

    private func hasModestNeighbour(now: NIODeadline) -> Bool {
        loop.modestActivity.hasOther(than: number, within: loop.options.fairShare.memory, now: now)
    }

    private func hold(_ message: ByteBuffer, of stream: ServerStream, in lane: Int) {
        let kept =
            message.readableBytes < Self.largestReadBytes ? ByteBuffer(bytes: message.readableBytesView) : message
        if lanes[lane].waiting == nil { lanes[lane].waiting = CircularBuffer() }
        lanes[lane].waiting?.append((stream, kept))
        waitingBytes += loop.options.fairShare.callBytes + kept.readableBytes
        if lanes[lane].timer == nil { awaitRunningCalls(lane) }
        if pacer == nil { addPacer(to: stream.connection) }
        pacer?.pacesUntil = greedyUntil
        guard waitingBytes > loop.options.fairShare.maxWaitingBytes, pausedChannel == nil else { return }
        // This cannot deadlock, because waiting calls leave by a timer, whatever the client does.
        pausedChannel = stream.connection.context?.channel
        try? pausedChannel?.syncOptions?.setOption(.autoRead, value: false)
    }

    private func addPacer(to connection: ServerConnection) {
        let pacer = InputPacer(portionBytes: loop.options.fairShare.portionBytes, turn: loop.pacedInput)
        try? connection.context?.pipeline.syncOperations.addHandler(pacer, position: .before(connection))
        self.pacer = pacer
    }

    private func awaitRunningCalls(_ lane: Int) {
        schedule(lane, in: loop.options.fairShare.patience * lanes[lane].window.filledWindows)
    }

    private func schedule(_ lane: Int, in delay: TimeAmount) {
        lanes[lane].timer?.cancel()
        lanes[lane].timerNumber += 1
        let number = lanes[lane].timerNumber
        lanes[lane].timer = loop.eventLoop.assumeIsolated().scheduleTask(in: delay) {
            if self.lanes[lane].timerNumber == number { self.release(lane) }
        }
    }

    /// Gives the service the waiting calls that fit, or all of them if no modest connection is active any more.
    private func release(_ lane: Int) {
        if !lanes[lane].isDueSoon { lanes[lane].window.forgetRunningCalls() }
        lanes[lane].isDueSoon = false
        lanes[lane].timer = nil
        let now = NIODeadline.now()
        greedyUntil = now + loop.options.fairShare.memory
        let isLimited = hasModestNeighbour(now: now)
        while let (stream, message) = lanes[lane].waiting?.first {
            let bytes = message.readableBytes
            if !stream.isAnswered {
                guard !isLimited || lanes[lane].window.fits(requestBytes: bytes) else { break }
                stream.ticket = lanes[lane].window.start(requestBytes: bytes)
                stream.connection.announce(message, of: stream)
            }
            lanes[lane].waiting?.removeFirst()
            waitingBytes -= loop.options.fairShare.callBytes + bytes
        }
        if lanes[lane].hasWaiting { awaitRunningCalls(lane) }
        guard waitingBytes <= loop.options.fairShare.maxWaitingBytes else { return }
        // This may read at once, so it comes last.
        try? pausedChannel.take()?.syncOptions?.setOption(.autoRead, value: true)
    }
}
