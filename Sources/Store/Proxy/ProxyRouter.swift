import DiscoveryService
import GRPC
import NIOCore
import V2API

/// Routes the calls of a proxy's clients to its services, and passes the other calls on as they are.
final class ProxyRouter: JSONGateway {
    let maxReceiveBytes: Int
    let monitor: MemberMonitor
    let pages: ProxyPages

    private let configuration: MemberConfiguration
    /// Where the discovery routes reach this proxy, as a client without a login.
    private let ownEndpoint: String
    private let callers: CallerRule
    private let v2: V2Service?
    private let upstream: Upstream
    private let reads: CachedReads
    private let watches: WatchRelay
    private let keepAlives: KeepAlives
    private let directory: ProxyDirectory?
    private var forwarded: [RPCCall: UpstreamCall] = [:]
    /// The calls that need no identity, until the member has answered them.
    private var openCalls: Set<RPCCall> = []
    private var loopCalls: RPCLoopCalls?
    private var timer: Scheduled<Void>?
    private var isStopping = false
    private var viewWaiters: [(known: ProxyView, change: AsyncStream<Never>.Continuation)] = []

    static let tickInterval = TimeAmount.milliseconds(500)
    /// Bytes of a stream that may wait for its client before the member is made to wait.
    private static let largestBacklog = 1 << 20
    /// In a secure cluster, unidentified callers must not use up the capacity that ``Upstream`` has for the node's own
    /// calls.
    private static let mostOpenCalls = 128
    private static let largestOpenRequest = 128 << 10

    init(
        _ configuration: MemberConfiguration, _ options: ProxyOptions, _ monitor: MemberMonitor, _ metrics: Metrics,
        ownEndpoint: String
    ) {
        self.ownEndpoint = ownEndpoint
        self.configuration = configuration
        self.monitor = monitor
        maxReceiveBytes = configuration.maxReceiveBytes
        directory = options.directory
        callers = options.callers
        v2 = V2Service(configuration)
        upstream = Upstream(
            monitor, namespace: options.namespace,
            patience: .milliseconds(Int64(configuration.requestTimeoutMilliseconds)))
        reads = CachedReads(upstream)
        watches = WatchRelay(upstream, fragmentBytes: maxReceiveBytes)
        keepAlives = KeepAlives(upstream)
        pages = ProxyPages(upstream, metrics, callers: callers, sources: [monitor, reads, watches, keepAlives])
    }

    func start(endpoints: [String]) {
        monitor.onLinkChanged = { [self] in
            reads.linkChanged()
            // The renewals must not wait behind watches that catch up.
            upstream.linkChanged()
            watches.linkChanged()
        }
        monitor.suggest(endpoints)
        tick()
    }

    private func tick() {
        let now = NIODeadline.now()
        monitor.tick(now)
        upstream.tick(now)
        watches.tick(now)
        if monitor.isLeaderless(now) {
            loopCalls?.endSilent(
                withHeader: "hasleader", "true", code: GRPCStatus.noLeader.code, message: GRPCStatus.noLeader.message)
            for call in watches.calls + keepAlives.calls where call.requiresLeader { end(call, .noLeader) }
        }
        let view = monitor.view
        for waiter in viewWaiters where waiter.known != view { waiter.change.finish() }
        viewWaiters.removeAll { $0.known != view }
        guard monitor.isQuiet, upstream.isQuiet, watches.isQuiet else { return setTimer(now + Self.tickInterval) }
        // Most proxies are idle most of the time.
        setTimer(max(min(monitor.pace.nextRegularCheck, watches.nextProgress), now + Self.tickInterval))
        monitor.resumeTicks = { [self] in setTimer(.now() + Self.tickInterval) }
    }

    private func setTimer(_ deadline: NIODeadline) {
        monitor.resumeTicks = nil
        timer?.cancel()
        timer = monitor.loop.assumeIsolated().scheduleTask(deadline: deadline) { self.tick() }
    }

    /// Finishes the stream when the view differs from the known one.
    func finish(_ change: AsyncStream<Never>.Continuation, whenViewIsNot known: ProxyView) {
        if monitor.view == known { viewWaiters.append((known, change)) } else { change.finish() }
    }

    /// Ends the calls that would not end soon by themselves.
    func beginStop() {
        isStopping = true
        let long = forwarded.filter { $0.value.method.isLong }.map(\.key)
        for call in watches.calls + keepAlives.calls + long { end(call, .serverStopped) }
        upstream.refuseCalls()
    }

    func finishStop() {
        monitor.resumeTicks = nil
        timer.take()?.cancel()
        watches.stop()
        monitor.stop()
    }

    // MARK: From the connections

    func began(on calls: RPCLoopCalls) { loopCalls = calls }

    func handleHTTP(_ exchange: HTTPExchange) {
        let path = exchange.uri.prefix { $0 != "?" }
        if isGateway(path) { return handleGateway(exchange, path: path) }
        // The member's routes know no namespace.
        let relay = upstream.namespace == nil ? monitor.discoveryRelay : nil
        if let v2, V2API.owns(path) { return v2.handle(exchange, by: self, as: .proxy(voter: relay)) }
        let role = DiscoveryHost.Role.proxy(ownEndpoint, forward: relay)
        if callers.servesDiscovery, handleDiscovery(exchange, path: path, configuration, as: role) { return }
        pages.handleHTTP(exchange)
    }

    func handle(_ batch: [RPCEvent]) {
        for event in batch {
            switch event {
            case .message(let call, let message):
                // An ended call has lost its metadata, and must not start anything.
                guard call.isOpen else { continue }
                do { try route(message, of: call) } catch { end(call, error) }
            case .requestEnd(let call):
                if ProxyMethod.all[call.method].role == .keepAlive { keepAlives.requestsEnded(call) }
            case .cancelled(let call): end(call, nil)
            }
        }
    }

    private func route(_ message: ByteBuffer, of call: RPCCall) throws(GRPCStatus) {
        let method = ProxyMethod.all[call.method]
        if isStopping { throw method.statusAtStop }
        let metadata = try CallMetadata(call, to: method, by: callers)
        if metadata.requiresLeader, monitor.isLeaderless(.now()) { throw .noLeader }
        switch method.role {
        case .watch: return try watches.handle(message, of: call, metadata)
        case .keepAlive:
            try keepAlives.handle(message, of: call, metadata)
            if metadata.isInBackground { watches.joinRenewal() }
            return
        case .range: if try reads.accepts(message, of: call, metadata) { return }
        case .status: try monitor.probe.refuseLoop(call)
        case .memberList:
            if let directory, call.header(MemberProbe.header) == nil {
                return directory.list(for: call, metadata, upstream)
            }
        case .other: break
        }
        if method.audience != .identified, metadata.isOfStranger {
            guard message.readableBytes <= Self.largestOpenRequest else { throw .requestTooLarge }
            guard openCalls.count < Self.mostOpenCalls else { throw .tooManyRequests }
            openCalls.insert(call)
        }
        forward(message, of: call, method, metadata)
    }

    private func forward(_ message: ByteBuffer, of call: RPCCall, _ method: ProxyMethod, _ metadata: CallMetadata) {
        let relayed = UpstreamCall(method, message, metadata) { [self] result in
            forwarded[call] = nil
            if !openCalls.isEmpty { openCalls.remove(call) }
            if method.rpc.serverStreaming, case .success = result { call.finish(.ok) } else { call.respond(result) }
        }
        if method.rpc.serverStreaming {
            relayed.onMessage = { message, stream in
                call.send { $0.writeImmutableBuffer(message) }
                guard call.bufferedBytes > Self.largestBacklog else { return }
                stream.setPaused(true)
                call.whenDrained { stream.setPaused(false) }
            }
        }
        forwarded[call] = relayed
        upstream.submit(relayed)
    }

    /// - Parameter status: nil if the client has ended the call already.
    private func end(_ call: RPCCall, _ status: GRPCStatus?) {
        if let relayed = forwarded.removeValue(forKey: call) { upstream.withdraw(relayed) }
        watches.forget(call)
        keepAlives.forget(call)
        if let status { call.finish(status) }
    }
}

extension RPCCall {
    /// Ends the call with a member's answer or error.
    func respond(_ outcome: Outcome) {
        switch outcome {
        case .success(let answer): respond { $0.writeImmutableBuffer(answer) }
        case .failure(let status): finish(status)
        }
    }
}
