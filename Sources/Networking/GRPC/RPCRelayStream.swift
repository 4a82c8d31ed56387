import NIOCore

/// A client's call that is used on its connection's event loop, without a task. A proxy passes messages on with it.
package final class RPCRelayStream {
    package enum Event {
        case message(ByteBuffer)
        /// The last event. The error is nil if the call ended with OK.
        case end(RPCError?)
    }

    private let call: RPCClientStream
    private let connection: ClientConnection
    private var receiver: ((Event) -> Void)?

    init?(_ call: RPCClientStream, on connection: ClientConnection, receiver: @escaping (Event) -> Void) {
        self.call = call
        self.connection = connection
        self.receiver = receiver
        // Events are queued, because they arise inside nghttp2's callbacks and the receiver may use the session.
        let isOpen = connection.setReceiver(of: call) { event in
            connection.eventLoop.assumeIsolated().execute { self.deliver(event) }
        }
        if !isOpen { return nil }
    }

    private func deliver(_ event: Event) {
        let receiver = receiver
        if case .end = event { self.receiver = nil }
        receiver?(event)
    }

    package func send(_ message: ByteBuffer) { connection.send(message, on: call) }

    /// Tells the server that no more messages follow.
    package func finish() { connection.finish(call) }

    /// Ends the call. The receiver gets no further event.
    package func cancel() {
        receiver = nil
        connection.cancel(call)
    }

    /// While the call is paused, the server can send no more than the rest of the stream's window.
    package func setPaused(_ isPaused: Bool) { connection.setPaused(call, isPaused) }
}
