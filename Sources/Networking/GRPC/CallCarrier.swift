import NIOCore

/// Carries the calls of one ``RPCClient`` to its server. In the programs that is a `ClientConnection` on a socket; the
/// platform's simulator has one in memory. Each method is called on the client's event loop.
protocol CallCarrier: AnyObject {
    var acceptsCalls: Bool { get }
    /// Whether the server has not answered the last ping yet.
    var isUnresponsive: Bool { get }
    /// An addition to the interval and the timeout of the pings.
    var keepaliveExtension: TimeAmount { get set }

    func open(_ call: RPCClientStream, path: String, metadata: RPCClient.Metadata, timeout: TimeAmount?)
    func send(_ message: ByteBuffer, on call: RPCClientStream)
    func finish(_ call: RPCClientStream)
    func cancel(_ call: RPCClientStream)
    /// Lets the server send this many more bytes on the call.
    func openWindow(of call: RPCClientStream, bytes: Int)
}

/// Makes connections without sockets: see ``RPCClient/simulatedNetwork``.
protocol RPCNetwork: Sendable {
    /// - Throws: `RPCError` with UNAVAILABLE.
    func connect(host: String, port: Int, timeout: TimeAmount, options: RPCClientOptions) async throws -> RPCClient
}
