import EtcdAPI
import EtcdClient
import GRPC
import NIOCore

/// Connects the clients' watch streams and the member to ``WatchCoalescer``s. Each login has a coalescer and a stream
/// of its own, so nobody gets events that were permitted to somebody else.
final class WatchRelay: MetricsSource {
    /// Bytes that may wait for one client's stream, and for all streams together, before watches pause.
    private static let largestBacklog = 4 << 20
    private static let largestBacklogOfAll = 64 << 20
    private static let progressInterval = TimeAmount.seconds(5)
    /// A stream with only the node's own watches asks for progress only after this many intervals. Those watches can risk
    /// ending as compacted, because they then just read their keys again.
    private static let intervalsInBackground = 6
    /// After so many dropped progress requests, a new stream costs less than the round trips to make up for them.
    private static let mostUnansweredProgress = 16

    final class Login {
        let coalescer: WatchCoalescer<RPCCall>
        let credentials: CallMetadata
        var stream: RPCRelayStream?
        var gate: WatchGate?
        var feedAwaitedAtLastTick: Int64?
        var hadEventsSinceLastTick = false
        var isSampling = false
        var intervalsWithoutProgress = 0

        init(_ coalescer: WatchCoalescer<RPCCall>, _ credentials: CallMetadata) {
            self.coalescer = coalescer
            self.credentials = credentials
        }

        func disconnect() {
            stream.take()?.cancel()
            gate.take()?.close()
            isSampling = false
            coalescer.disconnect()
        }
    }

    let upstream: Upstream
    private let fragmentBytes: Int
    private var logins: [CallMetadata: Login] = [:]
    private var loginsByCall: [RPCCall: Login] = [:]
    private var progressAskedAt = NIODeadline.now()
    private var eventsReceived = 0
    private var eventsSent = 0
    private var eventsCoalesced = 0

    init(_ upstream: Upstream, fragmentBytes: Int) {
        self.upstream = upstream
        self.fragmentBytes = fragmentBytes
    }

    var calls: [RPCCall] { Array(loginsByCall.keys) }

    func handle(_ message: ByteBuffer, of call: RPCCall, _ metadata: CallMetadata) throws(GRPCStatus) {
        var request = try decode(Etcdserverpb_WatchRequest.self, message)
        if case .createRequest = request.requestUnion { upstream.namespace?.enter(&request.createRequest) }
        // Every member accepts a request of 500 KiB, whatever its configured limit. A larger one could make the member end
        // the stream that all clients share.
        guard ByteBuffer(encoding: request).readableBytes <= 500 << 10 else { throw .requestTooLarge }
        let login = loginsByCall[call] ?? login(of: metadata.credentials)
        loginsByCall[call] = login
        upstream.monitor.expectTicks()
        if let link = upstream.monitor.link {
            login.coalescer.header = link.header
        } else if !metadata.isInBackground {
            upstream.monitor.hurry()
        }
        login.coalescer.handle(request, from: call)
        call.weigh(bytes: login.coalescer.bytes(of: call))
    }

    func forget(_ call: RPCCall) {
        guard let login = loginsByCall.removeValue(forKey: call) else { return }
        login.coalescer.remove(call)
        upstream.monitor.expectTicks()
    }

    func linkChanged() {
        for login in logins.values {
            login.disconnect()
            connect(login)
        }
    }

    /// Whether a tick has nothing to do but to ask for progress.
    var isQuiet: Bool { logins.values.allSatisfy { $0.stream != nil && $0.coalescer.awaitedFeed == nil } }

    /// When a tick must ask for progress.
    var nextProgress: NIODeadline { logins.isEmpty ? .distantFuture : progressAskedAt + Self.progressInterval }

    func tick(_ now: NIODeadline) {
        let isProgressDue = now - progressAskedAt >= Self.progressInterval
        if isProgressDue { progressAskedAt = now }
        for login in logins.values {
            let coalescer = login.coalescer
            guard !coalescer.clients.isEmpty else {
                logins.removeValue(forKey: login.credentials)?.disconnect()
                continue
            }
            if let feed = coalescer.awaitedFeed, feed == login.feedAwaitedAtLastTick { upstream.monitor.check() }
            login.feedAwaitedAtLastTick = coalescer.awaitedFeed
            if coalescer.progress.unanswered > Self.mostUnansweredProgress { login.disconnect() }
            if login.stream == nil { connect(login) }
            if isProgressDue { refreshProgress(of: login) }
            if isProgressDue || login.hadEventsSinceLastTick && login.gate == nil { sampleRight(of: login) }
            login.hadEventsSinceLastTick = false
        }
    }

    /// Sends the progress requests that would soon be due, because a renewal is waking the member anyway.
    func joinRenewal() {
        for login in logins.values where login.intervalsWithoutProgress >= Self.intervalsInBackground {
            login.intervalsWithoutProgress = 0
            login.coalescer.refreshProgress()
        }
    }

    private func refreshProgress(of login: Login) {
        login.intervalsWithoutProgress += 1
        // etcd may drop a request, which must then be repeated soon.
        let canWait =
            upstream.monitor.link?.hasSentNote == true && login.intervalsWithoutProgress <= Self.intervalsInBackground
            && login.coalescer.clients.allSatisfy { $0.withHeader(RenewalNote.header) { _ in true } != nil }
        if canWait { return }
        login.intervalsWithoutProgress = 0
        login.coalescer.refreshProgress()
    }

    func stop() {
        for login in logins.values { login.disconnect() }
        logins = [:]
    }

    func addMetrics(to page: inout MetricsPage) {
        let feeds = logins.values.reduce(0) { $0 + $1.coalescer.feedCount }
        let watches = logins.values.reduce(0) { $0 + $1.coalescer.watchCount }
        page.add("gulpd_proxy_member_watches", .gauge, "Watches that the proxy holds on its member.", feeds)
        page.add(
            "etcd_grpc_proxy_watchers_coalescing_total", .gauge, "Watches that need none of their own on the member.",
            watches - feeds)
        page.add(
            "etcd_grpc_proxy_events_coalescing_total", .counter, "Events that a member did not have to send again.",
            eventsCoalesced)
        page.add("gulpd_proxy_events_received_total", .counter, "Events that came from members.", eventsReceived)
        page.add("gulpd_proxy_events_sent_total", .counter, "Events that were sent to clients.", eventsSent)
    }

    private func login(of credentials: CallMetadata) -> Login {
        if let known = logins[credentials] { return known }
        let login = Login(WatchCoalescer { self.send($1, to: $0) }, credentials)
        logins[credentials] = login
        connect(login)
        return login
    }

    private func connect(_ login: Login) {
        guard let link = upstream.monitor.link else { return }
        login.stream = link.client.relay(path: ProxyMethod.watchPath, metadata: login.credentials.fields) { event in
            switch event {
            case .message(let message): self.receive(message, of: login, on: link)
            case .end(let error): self.streamEnded(of: login, on: link, error)
            }
        }
        guard let stream = login.stream else { return upstream.monitor.lose(link) }
        login.gate = gate(for: login, on: link)
        login.coalescer.connect(trustsProgress: link.hasReliableProgress) { stream.send(ByteBuffer(encoding: $0)) }
    }

    private func receive(_ message: ByteBuffer, of login: Login, on link: MemberLink) {
        guard var answer = try? decode(Etcdserverpb_WatchResponse.self, message) else { return end(login, .badAnswer) }
        upstream.namespace?.leave(&answer)
        eventsReceived += answer.events.count
        guard let gate = login.gate else { return deliver(answer, of: login, on: link) }
        gate.receive(answer, bytes: message.readableBytes)
        if gate.waitingBytes > Self.largestBacklog { login.stream?.setPaused(true) }
    }

    func deliver(_ answer: Etcdserverpb_WatchResponse, of login: Login, on link: MemberLink) {
        if answer.created, answer.canceled, EtcdError(watchCancelledBecause: answer.cancelReason).isTokenVoid {
            // A running watch outlives its token, but cannot be created again with it. Its client resumes it after a
            // new login, as it does when its member has failed.
            for call in login.coalescer.resumingClients {
                forget(call)
                call.finish(.tokenOfWatchVoid)
            }
        }
        link.recordRevision(answer.header.revision)
        login.coalescer.header = link.header
        let sentBefore = eventsSent
        login.coalescer.receive(answer)
        eventsCoalesced += max(0, eventsSent - sentBefore - answer.events.count)
        if !answer.events.isEmpty { login.hadEventsSinceLastTick = true }
        if login.hadEventsSinceLastTick || login.coalescer.awaitedFeed != nil { upstream.monitor.expectTicks() }
    }

    private func streamEnded(of login: Login, on link: MemberLink, _ error: RPCError?) {
        // The next link or the next tick connects again.
        login.disconnect()
        upstream.monitor.expectTicks()
        guard let error else { return }
        if error.isLossOfMember { upstream.monitor.lose(link) }
        if error.code != .unavailable, error.code != .cancelled { end(login, GRPCStatus(error.code, error.message)) }
    }

    private func end(_ login: Login, _ status: GRPCStatus) {
        login.disconnect()
        for call in Array(login.coalescer.clients) {
            forget(call)
            call.finish(status)
        }
    }

    /// Returns false if the client has too much to read.
    private func send(_ notice: WatchNotice, to call: RPCCall) -> Bool {
        var notice = notice
        eventsSent += notice.events.count
        repeat {
            call.send { notice.writeNext(into: &$0, fragmentBytes: fragmentBytes) }
        } while call.isOpen && !notice.events.isEmpty
        let share = Self.largestBacklogOfAll / max(1, loginsByCall.count)
        guard call.bufferedBytes > min(max(share, 64 << 10), Self.largestBacklog) else { return true }
        call.whenDrained { [self] in
            // An HTTP client can drain during a send, while the coalescer is at work.
            call.eventLoop.assumeIsolated().execute { self.loginsByCall[call]?.coalescer.resume(call) }
        }
        return false
    }
}

extension GRPCStatus {
    fileprivate static let tokenOfWatchVoid = GRPCStatus(
        .unavailable, "gulpd proxy: the token of this stream is no longer valid; log in and watch again")
}
