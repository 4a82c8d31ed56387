import NIOCore

/// One call on the server's side. Its state belongs to its connection and its event loop.
///
/// Its object is used again for another call once nobody holds it, so that a held `RPCCall` never comes to
/// mean another call.
///
/// `@unchecked Sendable` because other threads may hold and compare it (in an `RPCCall`) but read only
/// the immutable `connection`; everything else is reached through members of `RPCCall` that first
/// check to be on the connection's event loop, and through the connection itself, which runs there.
final class ServerStream: HTTP2Stream, @unchecked Sendable {
    let connection: ServerConnection
    @exclusivity(unchecked) var metadata = Metadata()
    @exclusivity(unchecked) var body: RequestBody
    var method = -1
    /// Set only if the server times its calls.
    var start = NIODeadline.distantPast

    /// Set for a request that is no call.
    @exclusivity(unchecked) var plain: PlainRequest?
    /// The service has had an event of the call, so that it must hear of its end.
    var isAnnounced = false
    /// The service's (or our own) answer is complete, or the stream is gone: nothing more is sent.
    var isAnswered = false
    var headIsSent = false
    var requestHasEnded = false
    /// Its share of the connection's `requestBytes`.
    var requestBytes = 0
    /// The bytes that the service holds for it.
    var serviceBytes = 0
    /// Whether its messages, both ways, may be compressed.
    var isGzip = false
    /// It has so much to send that others go first.
    var isBulk = false
    /// Set while the call counts in its window.
    @exclusivity(unchecked) var ticket: CallWindow.Ticket?
    var deadline: NIODeadline?
    var deadlineIndex = -1
    var drainAction: (() -> Void)?

    init(id: Int32, connection: ServerConnection, maxMessageBytes: Int) {
        self.connection = connection
        body = RequestBody(clientStreaming: false, maxMessageBytes: maxMessageBytes)
        super.init(id: id)
    }

    /// Makes it the object of a new call. The call before is closed and nobody holds its handle.
    func reuse(id: Int32) {
        renew(id: id)
        metadata.removeAll()
        method = -1
        plain = nil
        isGzip = false
        isBulk = false
        isAnnounced = false
        isAnswered = false
        headIsSent = false
        requestHasEnded = false
    }

    var isOpen: Bool { !isAnswered }
}
