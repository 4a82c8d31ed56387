import TLS

/// The failure of a client's call. It prints as in Go's gRPC.
public struct RPCError: Error, Sendable, Hashable, CustomStringConvertible {
    /// Where a call has failed. The code alone does not tell whether the server has seen the request.
    public enum Origin: Sendable, Hashable {
        /// The server has answered with this code and text.
        case server
        /// The request was never sent: there was no connection, or it took no more calls.
        case neverSent
        /// The server has refused the stream without processing it (REFUSED_STREAM; RFC 9113, 8.7).
        case refusedStream
        /// The server has reset the stream for another reason.
        case reset
        /// The connection has ended during the call.
        case connectionLost
        /// The client has ended the call: it was cancelled, its deadline has passed, or the answer is unusable.
        case client
    }

    public var code: GRPCStatus.Code
    public var message: String
    public var origin: Origin
    /// Set if no connection was made because one side refused the TLS handshake.
    public var tlsFailure: TLSError?
    /// Whether no connection was made because the name has no address, or nothing has accepted it.
    public var isUnreachable = false

    public init(_ code: GRPCStatus.Code, _ message: String, origin: Origin = .server) {
        self.code = code
        self.message = message
        self.origin = origin
    }

    public var description: String { "rpc error: code = \(code.name) desc = \(message)" }
}
