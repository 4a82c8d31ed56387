import Glibc
import HostPort
import NIOCore
import NIOPosix
import Synchronization
import TLS

/// How a client's connection behaves.
public struct RPCClientOptions: Sendable {
    /// The longest message accepted, in bytes.
    public var maxReceiveBytes = Int(Int32.max)
    /// Receive windows in bytes: of one stream, and of the connection. A stream's window opens as its
    /// messages are taken, so that it bounds what waits for a slow reader.
    public var streamWindowBytes: Int32 = 1 << 20
    public var connectionWindowBytes: Int32 = 16 << 20
    /// The `user-agent` sent.
    public var userAgent = "gulp-grpc"
    /// The `:authority` sent; host and port by default.
    public var authority: String?
    /// Makes the connection use TLS.
    public var tls: TLSClient?
    /// The `:scheme` sent without `tls`.
    public var scheme = "http"
    /// How long the server may be silent before it is asked whether it lives (PING); nil to never ask.
    public var keepaliveInterval: TimeAmount?
    /// How long it may take to answer that before the connection counts as lost.
    public var keepaliveTimeout = TimeAmount.seconds(6)
    /// How long an address may take to accept the connection; nil for the timeout of `connect`.
    public var dialTimeout: TimeAmount?
    /// Called on the connection's loop before anything else is in its pipeline.
    public var prepareTransport: (@Sendable (any Channel) throws -> Void)?

    public init() {}
}

/// One connection to one endpoint. It does not reconnect: once `isConnected` is false, every call fails with
/// UNAVAILABLE, and the caller takes another endpoint or connects again.
///
/// Metadata are name and value pairs with lower-case names.
public final class RPCClient: Sendable {
    public typealias Metadata = [(String, String)]

    /// Makes all connections to a host and port in this process. Only the platform's simulator sets it.
    static let simulatedNetwork = Mutex<(any RPCNetwork)?>(nil)

    /// Succeeds when the connection has ended.
    public let closed: EventLoopFuture<Void>
    private let connection: NIOLoopBound<any CallCarrier>
    private let windowBytes: Int
    private let disconnect: @Sendable () async -> Void

    private var eventLoop: any EventLoop { connection.eventLoop }

    init(
        connection: NIOLoopBound<any CallCarrier>, windowBytes: Int, closed: EventLoopFuture<Void>,
        disconnect: @escaping @Sendable () async -> Void
    ) {
        self.connection = connection
        self.windowBytes = windowBytes
        self.closed = closed
        self.disconnect = disconnect
    }

    /// Connects, and returns when the server has sent its settings: an endpoint that accepts but does
    /// not speak HTTP/2 is an error here already. Throws `RPCError` with UNAVAILABLE.
    public static func connect(
        group: any EventLoopGroup, host: String, port: Int, timeout: TimeAmount = .seconds(5),
        options: RPCClientOptions = RPCClientOptions()
    ) async throws -> RPCClient {
        if let network = simulatedNetwork.withLock({ $0 }) {
            return try await network.connect(host: host, port: port, timeout: timeout, options: options)
        }
        let target = HostAndPort(host: host, port: port).description
        return try await connect(group: group, target: target, host: host, timeout: timeout, options: options) {
            $0.channelOption(.tcpOption(.tcp_nodelay), value: 1)
                .channelOption(.socketOption(.so_keepalive), value: 1)
                .connect(host: host, port: port)
        }
    }

    /// The same for a socket in the file system. Over TLS, the server's certificate must carry the file's name.
    /// The path may also name a server of this process: see ``RPCServer/serveOwnProcess(at:)``.
    public static func connect(
        group: any EventLoopGroup, socketPath path: String, timeout: TimeAmount = .seconds(5),
        options: RPCClientOptions = RPCClientOptions()
    ) async throws -> RPCClient {
        var options = options
        options.authority = options.authority ?? "localhost"
        let host = TLSClient.host(ofSocket: path)
        let isOwnProcess = path.hasPrefix(OwnProcess.prefix)
        if isOwnProcess { options.tls = nil }
        return try await connect(group: group, target: path, host: host, timeout: timeout, options: options) {
            isOwnProcess
                ? $0.withConnectedSocket(try OwnProcess.connect(to: path)) : $0.connect(unixDomainSocketPath: path)
        }
    }

    private static func connect(
        group: any EventLoopGroup, target: String, host: String, timeout: TimeAmount, options: RPCClientOptions,
        dial: (ClientBootstrap) throws -> EventLoopFuture<any Channel>
    ) async throws -> RPCClient {
        @Sendable func failure(_ reason: String, tls: TLSError? = nil) -> RPCError {
            var error = RPCError(.unavailable, "connecting to \(target): \(reason)", origin: .neverSent)
            error.tlsFailure = tls
            return error
        }
        let eventLoop = group.next()
        let ready = eventLoop.makePromise(of: NIOLoopBound<any CallCarrier>.self)
        do {
            let bootstrap = ClientBootstrap(group: eventLoop).connectTimeout(options.dialTimeout ?? timeout)
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture { try options.prepareTransport?(channel) }
                }
            // A name may have several addresses, each tried on a channel of its own. Only the winner gets handlers.
            // Nothing is read before that, or the settings of a server that speaks first would be lost.
            let channel = try await dial(bootstrap.channelOption(.autoRead, value: false)).flatMapThrowing { channel in
                do {
                    guard channel.isActive else { throw failure("the connection was closed at once") }
                    try options.tls?.secure(channel, host: host, offersHTTP2: true) {
                        ready.fail(failure($0.description, tls: $0))
                    }
                    try channel.pipeline.syncOperations.addHandler(
                        ClientConnection(eventLoop: eventLoop, options: options, target: target, ready: ready))
                    try channel.syncOptions?.setOption(.autoRead, value: true)
                } catch {
                    channel.close(promise: nil)
                    throw error
                }
                return channel
            }.get()
            let expiry = eventLoop.scheduleTask(in: timeout) {
                ready.fail(failure("no HTTP/2 settings within the timeout"))
            }
            defer { expiry.cancel() }
            do {
                let connection = try await ready.futureResult.get()
                return RPCClient(
                    connection: connection, windowBytes: Int(options.streamWindowBytes), closed: channel.closeFuture,
                    disconnect: { try? await channel.close() })
            } catch {
                channel.close(promise: nil)
                throw error
            }
        } catch {
            ready.fail(error)
            if let error = error as? RPCError { throw error }
            var dialFailure = failure(describe(error), tls: error as? TLSError)
            dialFailure.isUnreachable = dialFailure.tlsFailure == nil
            throw dialFailure
        }
    }

    private static func describe(_ error: any Error) -> String {
        switch error {
        case let error as NIOConnectionError:
            let reason = error.connectionErrors.first?.error ?? error.dnsAError ?? error.dnsAAAAError
            return reason.map(describe) ?? "\(error)"
        case let error as IOError: return String(cString: strerror(error.errnoCode))
        case ChannelError.connectTimeout: return "timed out"
        default: return "\(error)"
        }
    }

    /// Whether calls may still succeed: the connection stands and the server has not said it will go.
    public var isConnected: Bool {
        get async { (try? await eventLoop.submit { self.connection.value.acceptsCalls }.get()) ?? false }
    }

    /// Whether a ping to the server is still unanswered. The network path may be broken, and a new connection may be ready
    /// long before this one counts as lost.
    public var isUnresponsive: Bool {
        get async { (try? await eventLoop.submit { self.connection.value.isUnresponsive }.get()) ?? true }
    }

    /// Adds this much to the keepalive's interval and to its timeout, in place of an earlier addition. Call it on the
    /// connection's event loop.
    package func extendKeepalive(by extra: TimeAmount) { connection.value.keepaliveExtension = extra }

    /// Ends the connection; calls under way fail with UNAVAILABLE.
    public func close() async { await disconnect() }

    /// Sends one message and awaits the one that answers it.
    ///
    /// - Parameter timeout: after which the call fails with DEADLINE_EXCEEDED; the server is told.
    /// - Throws: `RPCError`; CANCELLED if the task is cancelled.
    public func unary(
        path: String, message: ByteBuffer, metadata: Metadata = [], timeout: TimeAmount? = nil
    ) async throws -> ByteBuffer {
        let stream = stream(path: path, metadata: metadata, timeout: timeout)
        stream.send(message)
        stream.finish()
        var answer: ByteBuffer?
        for try await message in stream.messages {
            guard answer == nil else {
                stream.cancel()
                throw RPCError(.internal, "the method answers one message and sent a second", origin: .client)
            }
            answer = message
        }
        guard let answer else {
            throw RPCError(.internal, "the method answers one message and sent none", origin: .client)
        }
        return answer
    }

    /// The same with the messages as bytes.
    public func unary(
        path: String, message: [UInt8], metadata: Metadata = [], timeout: TimeAmount? = nil
    ) async throws -> [UInt8] {
        let answer = try await unary(
            path: path, message: ByteBuffer(bytes: message), metadata: metadata, timeout: timeout)
        return Array(answer.readableBytesView)
    }

    /// Opens a call for a caller on the connection's event loop. `receiver` is never called before this returns.
    /// - Returns: nil if the connection takes no more calls. Nothing was sent then.
    package func relay(
        path: String, metadata: Metadata, receiver: @escaping (RPCRelayStream.Event) -> Void
    ) -> RPCRelayStream? {
        guard let socket = connection.value as? ClientConnection else { return nil }
        let call = RPCClientStream(connection: connection, windowBytes: windowBytes)
        socket.open(call, path: path, metadata: metadata, timeout: nil)
        return RPCRelayStream(call, on: socket, receiver: receiver)
    }

    /// Opens a stream of messages both ways.
    public func stream(path: String, metadata: Metadata = [], timeout: TimeAmount? = nil) -> RPCClientStream {
        let stream = RPCClientStream(connection: connection, windowBytes: windowBytes)
        eventLoop.execute {
            self.connection.value.open(stream, path: path, metadata: metadata, timeout: timeout)
        }
        return stream
    }
}
