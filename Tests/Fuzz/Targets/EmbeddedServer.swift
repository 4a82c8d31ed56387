import NIOCore
import NIOEmbedded

@testable import GRPC

/// A server without sockets, threads or time of its own: whatever is written to a connection has been served when the call
/// returns.
public final class EmbeddedServer {
    public struct Connection {
        fileprivate let channel: EmbeddedChannel

        public var isOpen: Bool { channel.isActive }

        /// Whether the client takes what it is sent.
        public var isWritable: Bool {
            get { channel.isWritable }
            nonmutating set {
                channel.isWritable = newValue
                channel.pipeline.fireChannelWritabilityChanged()
            }
        }

        /// Returns the bytes that the server has sent since the last call.
        public func received() throws -> [UInt8] {
            var bytes: [UInt8] = []
            while let buffer = try channel.readOutbound(as: ByteBuffer.self) { bytes += buffer.readableBytesView }
            return bytes
        }
    }

    public let eventLoop = EmbeddedEventLoop()
    let loop: RPCLoop
    private let service = EmbeddedService()

    public init(_ options: RPCServerOptions = RPCServerOptions()) {
        loop = RPCLoop(
            eventLoop: eventLoop, options: options, methods: MethodTable(EmbeddedService.methods), service: service)
    }

    public func connect() throws -> Connection {
        let channel = EmbeddedChannel(handler: ProtocolDetector(loop: loop, remoteAddress: nil), loop: eventLoop)
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        return Connection(channel: channel)
    }

    public func send(_ bytes: some Sequence<UInt8>, on connection: Connection) throws {
        guard connection.isOpen else { return }
        try connection.channel.writeInbound(ByteBuffer(bytes: bytes))
        eventLoop.run()
    }

    /// How many HTTP/1.1 requests were served.
    public var httpRequests: Int { service.httpRequests }

    public func advanceTime(by amount: TimeAmount) { eventLoop.advanceTime(by: amount) }

    /// The client goes. Throws if anything stays when that was the last of them.
    public func close(_ connection: Connection, isLast: Bool = true) throws {
        connection.channel.close(promise: nil)
        eventLoop.run()
        guard isLast else { return }
        try expect(service.open.isEmpty, "the service hears of the end of each call")
        try expect(loop.held == HeldBytes(), "nothing is held for a connection that is gone, but \(loop.held)")
    }
}

/// Echoes, at once, as a stream, or never.
private final class EmbeddedService: RPCLoopService {
    static let methods = [
        RPCMethod(path: "/a.B/Echo"), RPCMethod(path: "/a.B/Chat", clientStreaming: true, serverStreaming: true),
        RPCMethod(path: "/a.B/Hang"),
    ]

    /// Calls it has heard of and that have not ended.
    var open: Set<RPCCall> = []
    var httpRequests = 0

    func handle(_ batch: [RPCEvent]) {
        for event in batch {
            switch event {
            case .message(let call, let message):
                open.insert(call)
                switch call.method {
                case 0:
                    open.remove(call)
                    call.respond { $0.writeImmutableBuffer(message) }
                case 1: call.send { $0.writeImmutableBuffer(message) }
                default: break
                }
            case .requestEnd(let call):
                open.remove(call)
                call.finish(code: .ok, message: call.header("x") ?? "")
            case .cancelled(let call):
                open.remove(call)
            }
        }
    }

    func handleHTTP(_ request: HTTPExchange) {
        httpRequests += 1
        request.respond(status: 200, body: ByteBuffer(string: "\(request.method) \(request.uri)"))
    }
}
