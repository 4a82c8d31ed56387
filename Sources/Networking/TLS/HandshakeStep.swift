import NIOConcurrencyHelpers
import NIOCore

/// The bytes of a client's handshake on their way to a server's worker, and the way back to the event loop.
final class HandshakeStep: Sendable {
    struct Outcome: Sendable {
        /// Nil if none could be made.
        var session: TLSSession?
        /// Whether the handshake is complete.
        var result: Result<Bool, TLSError>
    }

    private struct State {
        var isAbandoned = false
        var isReported = false
    }

    /// Counts the steps of a connection from 1.
    let number: Int
    /// Nil in the first step.
    let session: TLSSession?
    let input: ByteBuffer
    let offersHTTP2: Bool
    let source: SocketAddress?
    private let madeAt = NIODeadline.now()
    private let state = NIOLockedValueBox(State())

    init(number: Int, session: TLSSession?, input: ByteBuffer, offersHTTP2: Bool, from source: SocketAddress?) {
        self.number = number
        self.session = session
        self.input = input
        self.offersHTTP2 = offersHTTP2
        self.source = source
    }

    /// Handshakes that have begun go first, or an overloaded server would begin all and finish none. A client that
    /// sends its bytes one by one loses this right.
    var isUrgent: Bool { (2...5).contains(number) }

    var waited: TimeAmount { .now() - madeAt }

    /// Whether the connection's rejection is in the log already.
    var isReported: Bool {
        get { state.withLockedValue { $0.isReported } }
        set { state.withLockedValue { $0.isReported = newValue } }
    }

    /// The handshake can no longer succeed.
    func abandon() { state.withLockedValue { $0.isAbandoned = true } }

    /// A worker that is behind skips the steps of closed connections, or it would never catch up. Otherwise it takes
    /// them, because their last bytes may say why the client left.
    var isWorthTaking: Bool { !state.withLockedValue { $0.isAbandoned } || waited < .milliseconds(250) }
}
