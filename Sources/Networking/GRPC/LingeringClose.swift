import NIOCore

/// The end of a connection that this side ends: nothing more is written, and the client has its time to take what was.
///
/// Closing a socket at once would throw away what the socket has not taken yet. Closing it while the client still sends makes the
/// client's system forget what it has received, so that the reason is never read. Therefore only the output is closed, after its last
/// byte, and what still comes is thrown away until the client closes, too, or nothing goes on any more.
final class LingeringClose {
    /// Whether the client has sent bytes since the timer's last check.
    var hasHeard = false
    /// nil after ``cancel()``. The context holds the connection, which holds this object, so keeping it would leak all three.
    private var context: ChannelHandlerContext?
    /// How long a client may go without reading.
    private let patience: TimeAmount
    private var unsentBytes = Int.max
    private var silence = TimeAmount.zero
    /// The time left for a client that keeps sending after the socket has taken all output.
    private var rest = TimeAmount.seconds(30)
    private var timer: Scheduled<Void>?

    /// The interval between two checks of whether the client still reads or sends.
    private let pause: TimeAmount

    init(_ context: ChannelHandlerContext, patience: TimeAmount, pause: TimeAmount = .seconds(5)) {
        self.context = context
        self.patience = patience
        self.pause = pause
        // Flushed output is sent first.
        context.close(mode: .output, promise: nil)
        wait()
    }

    private func wait() {
        timer = context?.eventLoop.assumeIsolated().scheduleTask(in: pause) { [weak self] in self?.look() }
    }

    private func look() {
        guard let context else { return }
        let unsent = (try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
        silence = unsent < unsentBytes ? .zero : silence + pause
        unsentBytes = unsent
        if unsent == 0 { rest = rest - pause }
        let goesOn = unsent > 0 ? silence < patience : hasHeard && rest > .zero
        hasHeard = false
        if goesOn { wait() } else { context.close(promise: nil) }
    }

    func cancel() {
        timer?.cancel()
        context = nil
    }
}
