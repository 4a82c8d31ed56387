import EtcdClient
import GRPC
import Logging
import MemberIdentity
import NIOCore
import NIOPosix
import Replica
import Storage
import TLS
import Transport
import TrustService
import V2API

/// A running member: from ``start(_:logger:)`` until ``stop()``, or until it is removed or fails
/// (``whenEnded()``).
public final class Member: Sendable {
    public let id: MemberID
    public let clusterID: ClusterID
    /// The addresses on which clients are served, with the ports that were bound.
    public let clientAddresses: [SocketAddress]

    package let tls: MemberTLS
    /// Nil in an open cluster.
    package let authority: TrustAuthority?
    /// The authority's client of this member.
    private let ownClient: EtcdClient?
    private let group: MultiThreadedEventLoopGroup
    private let server: RPCServer
    private let routers: LoopRouters
    private let local: LocalMember
    private let port: MemberPort
    private let backups: Backups?
    private let loginController: LoginController?
    private let v2Expirer: Expirer?

    /// Opens the data, joins the peers and listens. The member is ready once the cluster knows it: ``whenReady()``.
    /// - Throws: ``MemberError``, `StorageError` and others; each describes itself in one line for the operator.
    public static func start(_ configuration: MemberConfiguration, logger: Logger) async throws -> Member {
        try await start(configuration, durability: .synced, logger: logger)
    }

    /// - Parameter durability: anything but `.synced` breaks the promise that an acknowledged write survives; only
    ///   tests do it.
    package static func start(
        _ configuration: MemberConfiguration, durability: RaftLog.Durability, logger: Logger
    ) async throws -> Member {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 2)
        do {
            return try await Member(configuration, durability: durability, group: group, logger: logger)
        } catch {
            try? await group.shutdownGracefully()
            throw error
        }
    }

    private init(
        _ configuration: MemberConfiguration, durability: RaftLog.Durability, group: MultiThreadedEventLoopGroup,
        logger: Logger
    ) async throws {
        tls = try MemberTLS(configuration, logger: logger)
        let ownClient = configuration.trust == nil ? nil : try EtcdClient(endpoints: [configuration.ownEndpoint])
        let authority = configuration.trust.flatMap { trust in ownClient.map { TrustAuthority(trust, store: $0) } }
        self.ownClient = ownClient
        self.authority = authority
        let authenticator = try Authenticator(configuration.logins, logger: logger)
        let start = try await Bootstrap.open(configuration, durability: durability, group: group, logger: logger)
        let port = MemberPort(start, configuration, authenticator)
        self.port = port
        id = port.memberID
        clusterID = ClusterID(port.clusterID)
        self.group = group
        // The routers must exist before the first answer can come.
        routers = LoopRouters(count: group.makeIterator().reduce(0) { count, _ in count + 1 })
        let v2 = V2Service(configuration)
        let methods = APITable.methods.map(\.rpc)
        let times = CallTimes(
            of: methods, timesAll: configuration.timesAllCalls, slowNanoseconds: configuration.slowCallNanoseconds,
            logger: logger)
        port.metrics.callTimes.withLock { $0 = times }
        var options = Member.serverOptions(configuration, logger: logger)
        options.timeCall = { times.observe($0, $1, nanoseconds: $2) }
        server = try await RPCServer(group: group, methods: methods, options: options) { [routers] eventLoop in
            routers.add(on: eventLoop, member: port, authority: authority, v2: v2)
        }
        port.metrics.setSource(calls: server.counters)
        port.metrics.setSource(tls: tls)
        // All peers share one loop, so that passing a message on wakes no second loop.
        let peerLoop = group.next()
        do {
            clientAddresses = try await Member.listen(server, for: configuration, tls: tls.clients)
            local = try await LocalMember(
                starting: start, port: port, outlet: routers, loops: Array(group.makeIterator()), peerLoop: peerLoop,
                peerOptions: tls.peerOptions,
                logger: logger)
        } catch {
            await server.shutdown(deadline: .milliseconds(0))
            throw error
        }
        backups = Backups(of: local, port: port, logger: logger)
        routers.server.withLockedValue { [server] in $0 = server }
        routers.startSweeping()
        server.serveOwnProcess(at: configuration.ownSocketName)
        loginController = configuration.trust.flatMap { trust in
            ownClient.map { LoginController(trust, board: port.access, client: $0, logger: logger) }
        }
        v2Expirer = v2.map {
            Expirer(of: $0, endpoint: configuration.ownEndpoint, logger: logger) { port.overview.isLeader }
        }
    }

    /// Begins to serve new clients on the sockets of another server, such as a proxy's.
    package func takeListeners(of other: RPCServer) async throws { try await other.handOverListeners(to: server) }

    /// Asks the member's peers outside the log; nil once the member has stopped.
    package var survey: PeerSurvey? { local.survey }

    /// True once the member has made itself known through the log, so that it has a leader and has caught up with
    /// what was committed before; false if it was stopped before that. A secure cluster then has logins on.
    public func whenReady() async -> Bool {
        guard await local.whenReady() else { return false }
        return await loginController?.whenDone() ?? true
    }

    /// Waits until the member is removed or fails. A cancelled task gets a failure with `CancellationError`.
    public func whenEnded() async -> MemberEnd { await local.whenEnded() }

    /// The member's view of its cluster. Any thread may read it, at the cost of a short lock.
    public var overview: MemberOverview { port.overview }

    /// Has `addition` add further figures whenever `/metrics` is read.
    package func addToMetrics(_ addition: @escaping @Sendable (inout MetricsPage, MemberOverview) -> Void) {
        port.addToMetrics(addition)
    }

    /// Whether the consensus thread answers, which it does within milliseconds unless it is stuck.
    public func isResponsive() async -> Bool { await local.isResponsive() }

    /// Hands leadership over, ends streams and calls, lets what is on its way be written, and closes everything.
    public func stop() async {
        loginController?.stop()
        await v2Expirer?.stop()
        await local.stepDown()
        // A client opens its stream again as soon as it ends, and must know by then that this connection is closing.
        await server.stopAccepting()
        await routers.endStreams(otherCallsAfter: .seconds(1))
        await ownClient?.close()
        await server.shutdown(deadline: .seconds(2))
        await routers.finishAll()
        await backups?.stop()
        await local.stop()
        try? await group.shutdownGracefully()
    }

    package static func serverOptions(_ configuration: MemberConfiguration, logger: Logger) -> RPCServerOptions {
        var options = RPCServerOptions()
        options.maxReceiveBytes = configuration.maxReceiveBytes
        options.maxConcurrentStreams = configuration.maxConcurrentStreams
        options.clientVersionField = "client-api-version"
        options.minimumPingInterval = .nanoseconds(configuration.clientPings.minimumInterval)
        options.pingInterval = .nanoseconds(configuration.clientPings.interval)
        options.pingTimeout = .nanoseconds(configuration.clientPings.timeout)
        // A request is larger as JSON: bytes grow by a third, and small fields grow many times over.
        options.maxHTTPBodyBytes = 4 * configuration.maxReceiveBytes
        if configuration.sharesFairly {
            options.fairShare.methods = Set(["Range", "Put", "DeleteRange", "Txn"].map { "/etcdserverpb.KV/" + $0 })
        }
        options.reusesPorts = configuration.reusesPorts
        options.admitsHTTP = { [gate = HTTPGate(configuration, logger: logger)] in gate.admits($0) }
        return options
    }
}
