import Glibc
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import Synchronization

/// A server's limits on its clients. The defaults suit a key-value store's client port.
public struct RPCServerOptions: Sendable {
    /// The longest message accepted, in bytes.
    public var maxReceiveBytes = 2 << 20
    /// Streams that a client may have open on one connection.
    public var maxConcurrentStreams: UInt32 = 65_536
    /// Receive windows in bytes: of one stream, and of a connection.
    public var streamWindowBytes: Int32 = 1 << 20
    public var connectionWindowBytes: Int32 = 4 << 20
    /// Size of a request's header list, as HTTP/2 counts it (RFC 9113, 6.5.2).
    public var maxHeaderListBytes = 64 << 10
    /// Unfinished messages and the metadata of open calls of one connection, in bytes; the call that passes it ends.
    public var maxPartialBytes = 64 << 20
    /// Requests that all connections of one event loop may hold, in bytes (open calls, metadata, unfinished messages);
    /// past it those connections end that hold most.
    public var maxHeldRequestBytes = 256 << 20
    /// The same for answers that clients have not taken. It has space for the largest answer there can be.
    public var maxHeldAnswerBytes = 5 << 29
    /// Streams of one connection that may end by a reset within a second; past it the connection ends
    /// with ENHANCE_YOUR_CALM ("rapid reset", CVE-2023-44487).
    public var maxResetsPerSecond = 5000
    /// The most SETTINGS frames that a connection may send in a second, because each one costs a pass over all its streams.
    /// Past it the connection ends with ENHANCE_YOUR_CALM.
    public var maxSettingsPerSecond = 50
    /// The most PINGs that a connection may send in a second, apart from those that follow data from the server. Past it the
    /// connection ends with ENHANCE_YOUR_CALM.
    public var maxPingsPerSecond = 100
    /// The longest HTTP/1.1 body, in bytes.
    public var maxHTTPBodyBytes = 2 << 20
    /// How long a connection may take until its first bytes tell its protocol, and over HTTP/2 until its settings come.
    public var detectionTimeout = TimeAmount.seconds(10)
    /// How long an HTTP/1.1 client may take to send a whole request, and to take its answer.
    public var httpIdleTimeout = TimeAmount.minutes(5)
    /// How long an HTTP/1.1 connection stays open after its last answer if the client sends nothing more.
    public var farewellPause = TimeAmount.seconds(5)
    /// Connections served at once; more are closed as they come. The default follows from the limit of open files, so
    /// that connections cannot use up the descriptors that the rest of the process needs.
    public var maxConnections = RPCServerOptions.connectionsWithinOpenFiles()
    /// Bytes of answers of one connection that its client's windows have not let out; past it new calls
    /// of the connection are refused.
    public var maxUnsentBytes = 256 << 20
    /// How long a client with a call must wait between two pings; one that does not is told `too_many_pings` and
    /// disconnected. 0 for no such rule.
    public var minimumPingInterval = TimeAmount.zero
    /// After how long without a byte an HTTP/2 client is asked whether it lives; 0 for never.
    public var pingInterval = TimeAmount.hours(2)
    /// How long its answer may take before the connection ends.
    public var pingTimeout = TimeAmount.seconds(20)
    /// The metadata field in which clients tell their version, by which calls are counted; empty for none.
    public var clientVersionField: StaticString = ""
    /// How long a connection may be silent before TCP asks whether its peer lives, and between asking
    /// again, in seconds.
    public var tcpKeepaliveSeconds = 15
    /// Bytes a connection's socket may owe before its output waits.
    public var writeBufferBytes = 1 << 20
    /// Called for each accepted connection, on its loop, before anything else is in its pipeline.
    /// A thrown error closes the connection.
    public var prepareTransport: (@Sendable (any Channel) throws -> Void)?
    /// Keeps a greedy connection from delaying the others.
    public var fairShare = FairShareOptions()
    /// Hears on the loop of each call that ends: its method's index, its code, and its nanoseconds.
    public var timeCall: (@Sendable (Int, GRPCStatus.Code, Int64) -> Void)?
    /// Whether TCP listeners set SO_REUSEPORT.
    public var reusesPorts = false
    /// Called with each HTTP request before the service gets it. It returns false if it has answered the request itself.
    public var admitsHTTP: (@Sendable (HTTPExchange) -> Bool)?

    public init() {}

    /// All but 1,024 descriptors, or half of them where that is more.
    private static func connectionsWithinOpenFiles() -> Int {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return 512 }
        let descriptors = Int(clamping: limit.rlim_cur)
        return max(descriptors - 1024, descriptors / 2)
    }

    var sessionLimits: HTTP2Session.Limits {
        HTTP2Session.Limits(
            maxConcurrentStreams: maxConcurrentStreams, streamWindowBytes: streamWindowBytes,
            connectionWindowBytes: connectionWindowBytes, maxHeaderListBytes: maxHeaderListBytes)
    }
}

/// A gRPC and HTTP/1.1 server over the loops of an event loop group.
///
/// Each loop has a service of its own, made on the loop and used only there; connections are spread
/// over the loops as they come.
public final class RPCServer: Sendable {
    private let group: any EventLoopGroup
    private let options: RPCServerOptions
    private let loops: [ObjectIdentifier: NIOLoopBound<RPCLoop>]
    /// The call counters of each loop.
    public let counters: [CallCounters]
    private let listeners = NIOLockedValueBox<[(channel: any Channel, kind: ListenerKind)]>([])
    private let connections = ConnectionCount()
    private let sockets = OpenSockets()

    /// - Parameters:
    ///   - methods: what is served; `RPCCall.method` is an index into it.
    ///   - makeService: called once per loop of the group, on it.
    public init(
        group: any EventLoopGroup, methods: [RPCMethod], options: RPCServerOptions = RPCServerOptions(),
        makeService: @escaping @Sendable (any EventLoop) -> any RPCLoopService
    ) async throws {
        self.group = group
        self.options = options
        let table = MethodTable(methods)
        let activity = ModestActivity()
        var loops: [ObjectIdentifier: NIOLoopBound<RPCLoop>] = [:]
        var counters: [CallCounters] = []
        for eventLoop in group.makeIterator() {
            let (loop, counter) = try await eventLoop.submit {
                let service = makeService(eventLoop)
                let loop = RPCLoop(
                    eventLoop: eventLoop, options: options, methods: table, service: service, modestActivity: activity)
                return (NIOLoopBound(loop, eventLoop: eventLoop), loop.counters)
            }.get()
            loops[ObjectIdentifier(eventLoop)] = loop
            counters.append(counter)
        }
        self.loops = loops
        self.counters = counters
    }

    /// Listens on one more address; port 0 takes a free one. Answers the address bound.
    @discardableResult
    public func listen(
        host: String, port: Int, security: RPCSecurity = .plain, role: ListenerRole = .all
    ) async throws -> SocketAddress {
        let kind = ListenerKind(security: security, role: role)
        return try remember(try await tcpBootstrap(kind).bind(host: host, port: port).get(), kind)
    }

    private func tcpBootstrap(_ kind: ListenerKind) -> ServerBootstrap {
        bootstrap(kind)
            .serverChannelOption(.socketOption(.init(rawValue: SO_REUSEPORT)), value: options.reusesPorts ? 1 : 0)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            .childChannelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: options.tcpKeepaliveSeconds)
            .childChannelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: options.tcpKeepaliveSeconds)
    }

    /// Listens on a socket in the file system. A stale socket file is replaced; one that a process still serves is not.
    @discardableResult
    public func listen(
        socketPath path: String, security: RPCSecurity = .plain, role: ListenerRole = .all
    ) async throws -> SocketAddress {
        let kind = ListenerKind(security: security, role: role)
        let listener: any Channel
        do {
            listener = try await bootstrap(kind).bind(unixDomainSocketPath: path).get()
        } catch let error as IOError where error.errnoCode == EADDRINUSE {
            if let other = try? await ClientBootstrap(group: group).connect(unixDomainSocketPath: path).get() {
                try? await other.close()
                throw error
            }
            listener = try await bootstrap(kind).bind(unixDomainSocketPath: path, cleanupExistingSocketFile: true)
                .get()
        }
        return try remember(listener, kind)
    }

    private func remember(_ listener: any Channel, _ kind: ListenerKind) throws -> SocketAddress {
        listeners.withLockedValue { $0.append((listener, kind)) }
        guard let address = listener.localAddress else { throw ChannelError.ioOnClosedChannel }
        return address
    }

    /// Gives the listening sockets to `successor`, so that no attempt to connect is refused in between. They keep their TLS and role.
    ///
    /// This server keeps its open connections. An HTTP/1.1 connection ends after its next answer, because its client
    /// could otherwise poll the old server for ever.
    public func handOverListeners(to successor: RPCServer) async throws {
        while let (listener, kind) = listeners.withLockedValue({ $0.last }) {
            let descriptor = try await listener.eventLoop.submit {
                try listener.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
                    let copy = fcntl($0, F_DUPFD_CLOEXEC, 0)
                    guard copy >= 0 else { throw IOError(errnoCode: errno, reason: "copy a listening socket") }
                    return copy
                }
            }.get()
            guard let descriptor else { throw ChannelError.operationUnsupported }
            let isTCP = listener.localAddress?.pathname == nil
            let bootstrap = isTCP ? successor.tcpBootstrap(kind) : successor.bootstrap(kind)
            _ = try successor.remember(try await bootstrap.withBoundSocket(descriptor).get(), kind)
            listeners.withLockedValue { $0.removeAll { $0.channel === listener } }
            try await listener.close()
        }
        for loop in loops.values { loop.eventLoop.execute { loop.value.endKeepAlive() } }
    }

    private func bootstrap(_ kind: ListenerKind) -> ServerBootstrap {
        let loops = loops
        let options = options
        let connections = connections
        let sockets = sockets
        return ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: 4096)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(
                .writeBufferWaterMark,
                value: .init(low: options.writeBufferBytes / 2, high: options.writeBufferBytes)
            )
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    // A thrown error closes the channel.
                    guard connections.add(channel, atMost: options.maxConnections) else { throw TooManyConnections() }
                    guard let loop = loops[ObjectIdentifier(channel.eventLoop)] else {
                        preconditionFailure("a connection on a loop that is not of the group")
                    }
                    try sockets.add(channel)
                    try options.prepareTransport?(channel)
                    try kind.security.prepare(channel)
                    try channel.pipeline.syncOperations.addHandler(
                        ProtocolDetector(loop: loop.value, remoteAddress: channel.remoteAddress, role: kind.role))
                }
            }
    }

    /// Serves the clients of this process that connect to the socket path `name`, which starts with `@own-`. No file is
    /// made. Their calls are marked by ``RPCCall/isOfOwnProcess``.
    public func serveOwnProcess(at name: String) { OwnProcess.add(self, as: name) }

    /// These connections do not count towards the limit, so that strangers cannot crowd them out.
    func acceptOwnProcess(_ socket: NIOBSDSocket.Handle) {
        guard let loop = loops[ObjectIdentifier(group.next())] else {
            preconditionFailure("a loop that is not of the group")
        }
        _ = ClientBootstrap(group: loop.eventLoop).channelInitializer { [sockets] channel in
            channel.eventLoop.makeCompletedFuture {
                try sockets.add(channel)
                try channel.pipeline.syncOperations.addHandler(
                    ProtocolDetector(loop: loop.value, remoteAddress: nil, isOwnProcess: true))
            }
        }.withConnectedSocket(socket)
    }

    /// Breaks the connections of a loop that hangs and so cannot end them itself. Any thread may call this.
    package func cutConnections(of loop: any EventLoop) { sockets.shutDown(of: loop) }

    /// Stops listening and sends GOAWAY. Open calls go on, and clients take their next ones elsewhere.
    package func stopAccepting() async {
        OwnProcess.remove(self)
        let listening = listeners.withLockedValue { listeners in
            defer { listeners = [] }
            return listeners
        }
        for (listener, _) in listening {
            let path = listener.localAddress?.pathname
            try? await listener.close()
            // A socket's name must not outlive it, or clients would wait for an answer there.
            if let path { unlink(path) }
        }
        for loop in loops.values { try? await loop.eventLoop.submit { loop.value.stopAccepting() }.get() }
    }

    /// Stops listening, tells the clients (GOAWAY), lets calls end until `deadline`, closes what is left.
    /// Streams that never end by themselves are the service's to finish.
    public func shutdown(deadline: TimeAmount = .seconds(5)) async {
        await stopAccepting()
        var emptied: [EventLoopFuture<Void>] = []
        for loop in loops.values {
            let promise = loop.eventLoop.makePromise(of: Void.self)
            emptied.append(promise.futureResult)
            loop.eventLoop.execute { loop.value.beginShutdown(emptied: promise) }
            loop.eventLoop.scheduleTask(in: deadline) { loop.value.abortConnections() }
        }
        for future in emptied { try? await future.get() }
    }
}

private struct ListenerKind: Sendable {
    let security: RPCSecurity
    let role: ListenerRole
}

private struct TooManyConnections: Error {}

/// How many connections a server has open, over all its loops.
private final class ConnectionCount: Sendable {
    private let count = Atomic<Int>(0)

    /// Counts the channel until it is closed; false if there are as many already.
    func add(_ channel: any Channel, atMost limit: Int) -> Bool {
        let isWithin = count.wrappingAdd(1, ordering: .relaxed).newValue <= limit
        guard isWithin else {
            count.wrappingSubtract(1, ordering: .relaxed)
            return false
        }
        channel.closeFuture.whenComplete { _ in self.count.wrappingSubtract(1, ordering: .relaxed) }
        return true
    }
}
