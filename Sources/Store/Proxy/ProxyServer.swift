import EtcdClient
import GRPC
import Logging
import NIOCore
import NIOPosix

/// A running proxy, from `start` until ``stop()``.
public final class ProxyServer: Sendable {
    /// The addresses on which clients are served, with the ports that were bound.
    public let clientAddresses: [SocketAddress]

    /// The loop outlives its proxies, so that a stop need not wait for attempts to connect, which cannot be cancelled.
    private static let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    private let router: NIOLoopBound<ProxyRouter>
    private let servers: [RPCServer]
    private let readiness: EventLoopPromise<Bool>
    private let registration: Task<Void, Never>?

    /// Listens on the configuration's client URLs at once, and looks for a voter in the background.
    /// - Parameters:
    ///   - endpoints: client URLs of members. A URL that cannot be used is logged and left out.
    ///   - cluster: the only cluster that is served.
    /// - Throws: `MemberError` if an address cannot be bound; `ConfigurationError` or `TLSError` for a file.
    public static func start(
        _ configuration: MemberConfiguration, endpoints: [String], cluster: KnownCluster, logger: Logger
    ) async throws -> ProxyServer {
        let options = try ProxyOptions(configuration, logger: logger)
        return try await ProxyServer(configuration, options, endpoints: endpoints, cluster: cluster, logger: logger)
    }

    /// Starts the proxy of `gulpd grpc-proxy start`.
    public static func start(
        _ command: ProxyCommand, endpoints: [String], cluster: KnownCluster = KnownCluster(id: 0), logger: Logger
    ) async throws -> ProxyServer {
        let options = try ProxyOptions(command, logger: logger)
        return try await ProxyServer(command.server, options, endpoints: endpoints, cluster: cluster, logger: logger)
    }

    private init(
        _ configuration: MemberConfiguration, _ options: ProxyOptions, endpoints: [String], cluster: KnownCluster,
        logger: Logger
    ) async throws {
        let loop = Self.group.next()
        let metrics = Metrics()
        let ownSocketName = "@own-proxy-" + String(UInt64.random(in: 0 ... .max), radix: 16)
        let router = try await loop.submit {
            let monitor = MemberMonitor(options, cluster: cluster, loop: loop, logger: logger)
            let router = ProxyRouter(configuration, options, monitor, metrics, ownEndpoint: "unix://" + ownSocketName)
            return NIOLoopBound(router, eventLoop: loop)
        }.get()
        let server = try await RPCServer(
            group: Self.group, methods: ProxyMethod.all.map(\.rpc),
            options: Member.serverOptions(configuration, logger: logger)
        ) { _ in router.value }
        metrics.setSource(calls: server.counters)
        server.serveOwnProcess(at: ownSocketName)
        var servers = [server]
        do {
            clientAddresses = try await Member.listen(server, for: configuration, tls: options.listener)
            if let url = options.metricsURL {
                let pages = try await RPCServer(
                    group: Self.group, methods: [], options: Member.serverOptions(configuration, logger: logger)
                ) { _ in router.value.pages }
                servers.append(pages)
                _ = try await Member.listen(pages, [url], tls: options.listener)
            }
        } catch {
            await server.shutdown(deadline: .zero)
            throw error
        }
        self.router = router
        self.servers = servers
        readiness = loop.makePromise()
        registration = options.directory?.register(logger: logger) { [namespace = options.namespace] method, request in
            let request = try namespace?.request(request, to: method.rpc.path) ?? request
            return try await loop.flatSubmit { router.value.monitor.askAsProxy(method, request) }.get()
        }
        loop.execute { [readiness] in
            router.value.monitor.onConfirmed = { readiness.succeed(true) }
            router.value.start(endpoints: endpoints)
        }
    }

    /// True once a voter with a leader has answered; false if the proxy was stopped before that.
    public func whenReady() async -> Bool { (try? await readiness.futureResult.get()) ?? false }

    /// Returns the proxy's current view of its cluster.
    public func view() async throws -> ProxyView {
        try await router.eventLoop.submit { [router] in router.value.monitor.view }.get()
    }

    /// Returns when the view differs from this one.
    public func waitForChange(from known: ProxyView) async throws {
        let (change, continuation) = AsyncStream.makeStream(of: Never.self)
        router.eventLoop.execute { [router] in router.value.finish(continuation, whenViewIsNot: known) }
        for await _ in change {}
        try Task.checkCancellation()
    }

    /// Returns a random pause that keeps the nodes of a large fleet from acting together. It is zero in a small cluster.
    public func jitter() async throws -> Duration {
        try await router.eventLoop.submit { [router] in .nanoseconds(router.value.monitor.herd.jitter().nanoseconds) }
            .get()
    }

    /// Adds client URLs at which a voter may be found.
    public func suggest(_ endpoints: [String]) {
        router.eventLoop.execute { [router] in router.value.monitor.suggest(endpoints) }
    }

    /// Lets a member serve all new connections. The proxy goes on serving the open ones until ``stop()``.
    public func handOverListeners(to member: Member) async throws { try await member.takeListeners(of: servers[0]) }

    /// Ends the streams, gives other calls two seconds to finish, and frees the ports.
    public func stop() async {
        registration?.cancel()
        await registration?.value
        readiness.succeed(false)
        for server in servers { await server.stopAccepting() }
        try? await router.eventLoop.submit { [router] in router.value.beginStop() }.get()
        for server in servers { await server.shutdown(deadline: .seconds(2)) }
        try? await router.eventLoop.submit { [router] in router.value.finishStop() }.get()
    }
}
