import NIOCore
import TLS

/// A handle on one call of a server: small, safe to carry to other threads and to keep.
///
/// The members that act may only be used on the event loop that delivered it (checked). Once the call
/// has ended, by an answer or by `.cancelled`, they do nothing.
public struct RPCCall: Hashable, Sendable {
    /// The transport that carried the call.
    private enum Carrier {
        case http2(ServerStream)
        case http1(HTTPCall)
    }
    private let carrier: Carrier
    private let methodNumber: Int32
    /// The HTTP/2 stream's id, for logs; 0 for a request of HTTP/1.1.
    public let streamID: Int32

    init(_ stream: ServerStream, method: Int) {
        carrier = .http2(stream)
        methodNumber = Int32(truncatingIfNeeded: method)
        streamID = stream.id
    }

    /// The handle on an HTTP/1.1 request that is served as a call.
    public init(_ call: HTTPCall) {
        carrier = .http1(call)
        methodNumber = Int32(truncatingIfNeeded: call.method)
        streamID = 0
    }

    /// The method's place in the list the server was made with.
    public var method: Int { Int(methodNumber) }

    /// Tells the calls of one connection from those of others that are open.
    public var connection: ObjectIdentifier {
        switch carrier {
        case .http2(let stream): ObjectIdentifier(stream.connection)
        case .http1(let call): call.exchange.connection
        }
    }

    /// The loop on which the call lives.
    public var eventLoop: any EventLoop {
        switch carrier {
        case .http2(let stream): stream.connection.eventLoop
        case .http1(let call): call.exchange.eventLoop
        }
    }

    /// Sends one message: the bytes `write` appends.
    public func send(_ write: (inout ByteBuffer) -> Void) {
        switch carrier {
        case .http2(let stream): stream.connection.send(on: stream, ending: nil, write)
        case .http1(let call): call.send(ending: nil, write)
        }
    }

    /// Sends one message and ends the call with OK.
    public func respond(_ write: (inout ByteBuffer) -> Void) {
        switch carrier {
        case .http2(let stream): stream.connection.send(on: stream, ending: .ok, write)
        case .http1(let call): call.send(ending: .ok, write)
        }
    }

    /// Hands what was sent to the network now, and not when the loop has done all else that it has to do.
    public func flush() {
        if case .http2(let stream) = carrier { stream.connection.flush() }
    }

    /// Sends a message that was written elsewhere, after the bytes that `head` appends: at most `BulkMessage.headroom`.
    public func send(_ message: BulkMessage, after head: (inout ByteBuffer) -> Void) {
        send(message, head, ending: nil)
    }

    /// The same, and ends the call with OK.
    public func respond(_ message: BulkMessage, after head: (inout ByteBuffer) -> Void) {
        send(message, head, ending: .ok)
    }

    private func send(_ message: BulkMessage, _ head: (inout ByteBuffer) -> Void, ending: GRPCStatus?) {
        var front = ByteBuffer()
        head(&front)
        switch carrier {
        case .http2(let stream): stream.connection.send(message, after: front, on: stream, ending: ending)
        case .http1(let call):
            call.send(ending: ending) { buffer in
                buffer.writeImmutableBuffer(front)
                var rest = message.removeBody()
                buffer.writeBuffer(&rest)
            }
        }
    }

    /// Ends the call after what was sent.
    public func finish(code: GRPCStatus.Code, message: String = "") {
        switch carrier {
        case .http2(let stream): stream.connection.finish(stream, GRPCStatus(code, message))
        case .http1(let call): call.finish(GRPCStatus(code, message))
        }
    }

    /// The request's metadata of this lower-case name: its first value. Pseudo-header fields,
    /// `te`, `content-type`, `content-length`, `user-agent` and gRPC's own fields are not metadata.
    public func header(_ name: String) -> String? {
        switch carrier {
        case .http2(let stream):
            stream.connection.eventLoop.preconditionInEventLoop()
            return stream.metadata.first(name)
        case .http1(let call): return call.header(name)
        }
    }

    /// Passes the bytes of ``header(_:)`` to `body`, without a copy for a call of gRPC. Returns nil if there is no such field.
    public func withHeader<Value>(_ name: StaticString, _ body: (UnsafeRawBufferPointer) -> Value) -> Value? {
        switch carrier {
        case .http2(let stream):
            stream.connection.eventLoop.preconditionInEventLoop()
            return stream.metadata.withFirst(name, body)
        case .http1(let call): return call.header(name.description).map { Array($0.utf8).withUnsafeBytes(body) }
        }
    }

    /// Whether the call came by gRPC, and not as JSON or over a WebSocket.
    public var isGRPC: Bool { if case .http2 = carrier { true } else { false } }

    /// Whether the client runs in this process; see ``RPCServer/serveOwnProcess(at:)``.
    public var isOfOwnProcess: Bool {
        if case .http2(let stream) = carrier { stream.connection.peer.isOwnProcess } else { false }
    }

    /// Bytes sent by the service that the connection has not taken yet: a slow client's backlog.
    public var bufferedBytes: Int {
        switch carrier {
        case .http2(let stream):
            stream.connection.eventLoop.preconditionInEventLoop()
            return stream.outgoing.bufferedBytes
        case .http1(let call): return call.bufferedBytes
        }
    }

    /// Calls `action` once, on the loop, when `bufferedBytes` has come down to zero. It replaces an
    /// action set before and is dropped if the call ends first.
    public func whenDrained(_ action: @escaping () -> Void) {
        switch carrier {
        case .http2(let stream): stream.connection.whenDrained(stream, action)
        case .http1(let call): call.whenDrained(action)
        }
    }

    /// Says how many bytes the service now keeps for the call, beside what was sent. Until the call ends they count among what its
    /// client makes the process hold.
    public func weigh(bytes: Int) {
        if case .http2(let stream) = carrier { stream.connection.weigh(stream, bytes) }
    }

    /// Whether the call still takes messages.
    public var isOpen: Bool {
        switch carrier {
        case .http2(let stream):
            stream.connection.eventLoop.preconditionInEventLoop()
            return stream.isOpen
        case .http1(let call): return call.isOpen
        }
    }

    /// The client's certificate, if the listener has verified one.
    public var clientIdentity: TLSIdentity? {
        switch carrier {
        case .http2(let stream): stream.connection.peer.identity
        case .http1(let call): call.exchange.clientIdentity
        }
    }

    /// Whether the call came over TLS.
    public var isSecure: Bool {
        switch carrier {
        case .http2(let stream): stream.connection.peer.isSecure
        case .http1(let call): call.exchange.isSecure
        }
    }

    /// The peer's address.
    public var remoteAddress: SocketAddress? {
        switch carrier {
        case .http2(let stream): stream.connection.peer.address
        case .http1(let call): call.exchange.remoteAddress
        }
    }

    /// A cheaper key than the call itself. It is unique only while somebody holds the call.
    package var identity: ObjectIdentifier {
        switch carrier {
        case .http2(let stream): ObjectIdentifier(stream)
        case .http1(let call): ObjectIdentifier(call)
        }
    }

    public static func == (a: RPCCall, b: RPCCall) -> Bool { a.identity == b.identity }
    public func hash(into hasher: inout Hasher) { hasher.combine(identity) }
}

/// An event for a loop's service. Events arrive in the order in which they happened.
public enum RPCEvent: Sendable {
    /// One whole message. If the method takes one message only, it is that, and the client has half-closed.
    case message(RPCCall, ByteBuffer)
    /// The client has half-closed its stream of messages.
    case requestEnd(RPCCall)
    /// The call ended without the service's doing: reset by the client, its connection lost, its deadline
    /// passed. Only for calls of which the service has had an event.
    case cancelled(RPCCall)
}

/// Serves the calls of one event loop. Made by the server once per loop and used only on it.
public protocol RPCLoopService: AnyObject {
    /// Called once, before everything else.
    func began(on calls: RPCLoopCalls)
    /// Everything that arrived in one tick of the loop, over all its connections.
    func handle(_ batch: [RPCEvent])
    /// One whole HTTP/1.1 request.
    func handleHTTP(_ request: HTTPExchange)
}

extension RPCLoopService {
    public func began(on calls: RPCLoopCalls) {}
}

/// The calls of one loop, those included of which its service has heard nothing yet. For use on the loop.
public struct RPCLoopCalls {
    weak var loop: RPCLoop?

    /// Ends the calls that were opened with this header and have sent no message.
    public func endSilent(withHeader name: String, _ value: String, code: GRPCStatus.Code, message: String) {
        loop?.endSilentCalls(GRPCStatus(code, message)) { $0.first(name) == value }
    }

    /// Makes gRPC clients use their other endpoints, until ``serveClientsAgain()``.
    ///
    /// Connections get GOAWAY, and the matching calls get REFUSED_STREAM, which most clients repeat by themselves. A new
    /// connection waits a second for the server's settings, and clients give it no call meanwhile. An HTTP/1.1
    /// connection ends after its next answer, so that a load balancer can choose again.
    package func turnClientsAway(refusing matches: @escaping (_ method: Int, _ isOfOwnProcess: Bool) -> Bool) {
        loop?.refusesCall = matches
    }

    package func serveClientsAgain() { loop?.refusesCall = nil }
}

/// A connection's other end.
struct Peer: Sendable {
    var address: SocketAddress?
    var identity: TLSIdentity?
    var isSecure = false
    /// The role of the listener that it has connected to.
    var listenerRole = ListenerRole.all
    var isOwnProcess = false
}
