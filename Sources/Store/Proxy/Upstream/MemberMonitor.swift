import EtcdAPI
import EtcdClient
import GRPC
import Logging
import NIOCore
import Retry

/// Chooses the member that a proxy uses, and replaces it when another member does better.
///
/// The member is checked whenever an answer is late, and after five seconds in which no renewal has vouched for it. While
/// a check is late or has failed, the other endpoints are probed. A member without a quorum is kept until one with a
/// quorum is found, because it still serves watches and serializable reads.
final class MemberMonitor: MetricsSource {
    /// The head start of a probe over the next, which bounds the delay that a silent endpoint causes.
    private static let stagger = TimeAmount.milliseconds(250)

    let loop: any EventLoop
    private(set) var probe: MemberProbe
    private(set) var pace = CheckPace()
    private(set) var herd = ReconnectPacing()
    private(set) var link: MemberLink?
    var onLinkChanged: () -> Void = {}
    /// Called whenever a quorum has confirmed the list of members.
    var onConfirmed: () -> Void = {}
    /// Set while the proxy's ticks pause. See ``expectTicks()``.
    var resumeTicks: (() -> Void)?
    private var seen: ProxyView
    private var confirmedAt = NIODeadline.distantPast

    private let logger: Logger
    private let executor: LoopExecutor
    private let ordersReads: Bool
    private var book: VoterEndpoints
    private var retired: [MemberLink] = []
    private var linkCount = 0
    private var revisionOfLastLink: Int64 = 0
    private var isStopped = false
    private var isListHidden = false
    private var hasWarnedOfLease = false
    /// The digest of the confirmed list of members; nil while that is hidden.
    private var membersDigest: Int64?

    /// Since when no quorum is known to be in reach; nil while all is well.
    private var troubleSince: NIODeadline? = .now()
    private var isChecking = false

    private var untried: [EtcdEndpoint] = []
    private var probed: Set<EtcdEndpoint> = []
    private var nextProbe: Scheduled<Void>?
    /// Whether `nextProbe` is the first of a search, and waits only so that the proxies do not all reconnect at once.
    private var isHoldingBack = false
    private var hurriedAt = NIODeadline.distantPast
    private var lastLost: EtcdEndpoint?
    private var pauses = BackOff(first: .milliseconds(100), longest: .seconds(4))
    /// A voter without a quorum is accepted only after all endpoints had their turn.
    private var hasTriedAll = false
    private var loggedReasons: [EtcdEndpoint: String] = [:]

    init(_ options: ProxyOptions, cluster: KnownCluster, loop: any EventLoop, logger: Logger) {
        self.loop = loop
        self.logger = logger
        executor = LoopExecutor(loop)
        ordersReads = options.ordersReads
        probe = MemberProbe(options, clusterID: cluster.id, loop: loop, logger: logger)
        seen = ProxyView(cluster: cluster)
        book = VoterEndpoints(options)
    }

    var view: ProxyView {
        var view = seen
        view.cluster.id = probe.clusterID
        view.isLeaderless = isLeaderless(.now())
        return view
    }

    func suggest(_ urls: [String]) {
        for url in urls {
            do { book.add([try EtcdEndpoint(url)]) } catch { logger.warning("\(error.message)") }
        }
        if link == nil { beginSearch(at: .now()) }
    }

    /// Whether the trouble has outlasted an ordinary election, so that calls that require a leader are to end.
    func isLeaderless(_ now: NIODeadline) -> Bool { troubleSince.map { now - $0 > .seconds(3) } ?? false }

    /// Whether the monitor needs no tick before its next regular check.
    var isQuiet: Bool { link != nil && troubleSince == nil && !isChecking }

    /// Ends a pause of the ticks. Every part calls it when it begins something that its next tick must look at.
    func expectTicks() { resumeTicks.take()?() }

    func tick(_ now: NIODeadline) {
        if pace.isCheckDue(now, hasDoubt: troubleSince != nil) { check() }
    }

    func stop() {
        isStopped = true
        onLinkChanged = {}
        resumeTicks = nil
        cancelProbe()
        link.take()?.close()
        for link in retired { link.close() }
    }

    func addMetrics(to page: inout MetricsPage) {
        page.add(
            "etcd_server_has_leader", .gauge, "Whether the proxy reaches a member that has a leader.",
            troubleSince == nil ? 1 : 0)
        page.add(
            "gulpd_proxy_member", .gauge, "1 for the endpoint that the proxy uses.",
            link.map { [([("endpoint", $0.endpoint.description)], 1)] } ?? [])
        page.add("gulpd_proxy_member_changes_total", .counter, "How often a member was chosen.", linkCount)
        page.add(
            "gulpd_proxy_member_clients", .gauge, "The watch streams that the member has reported.", Int(herd.crowd))
    }

    // MARK: The current member

    /// Asks the current member for a sign of a quorum, unless that is under way or was just done.
    func check() {
        let start = NIODeadline.now()
        guard let asked = link, !isChecking, pace.isCheckDue(start, hasDoubt: true) else { return }
        isChecking = true
        expectTicks()
        let alarm = loop.assumeIsolated().scheduleTask(in: pace.lateAfter) { [self] in
            if asked === link { beginSearch(at: start + herd.gap()) }
        }
        readMembers(by: asked) { [self] members in
            alarm.cancel()
            guard asked === link else { return }
            isChecking = false
            pace.recordCheck(from: start, to: .now())
            if let members { return confirm(members, from: asked.endpoint, askedAt: start) }
            beginSearch(at: start + herd.gap())
            // A member that was just removed has no quorum, but it knows its successors.
            readMembers(by: asked, isLinearizable: false) { [self] members in
                book.addHints(members ?? [], from: asked.endpoint)
                if troubleSince != nil { seen.unconfirmedMembers = members }
            }
        }
    }

    /// Reads the note in the answer to a background renewal. The leader has answered that only after a round of its
    /// quorum, so it takes the place of a check unless the members have changed.
    func readNote(in answer: ByteBuffer, from source: MemberLink, askedAt: NIODeadline) {
        let crowd = answer.integerField(RenewalNote.crowdField)
        guard crowd > 0, source === link else { return }
        source.hasSentNote = true
        herd.record(
            crowd: crowd, leaseSeconds: answer.integerField(3), usesTLS: probe.dialler.usesTLS(for: source.endpoint))
        followHerd()
        let digest = answer.integerField(RenewalNote.membersField)
        guard digest != 0, let membersDigest else { return }
        if digest == membersDigest { pace.recordVouching(at: askedAt) } else { check() }
    }

    /// Gives the voters of a large fleet more time for everything. A proxy that gave up on a busy one would add a handshake.
    private func followHerd() {
        pace.spread = herd.spread
        probe.extraTime = herd.spread
        link?.client.extendKeepalive(by: herd.spread)
        guard let advised = herd.advisedLeaseSeconds, !hasWarnedOfLease else { return }
        hasWarnedOfLease = true
        logger.warning(
            "if this member's clients reconnect at once, the node may lose its lease; raise --agent-lease-ttl",
            metadata: ["clients": "\(herd.crowd)", "advised": "\(advised)s"])
    }

    /// Reports that a call waits for a better member, so that the search is not held back.
    func hurry() {
        hurriedAt = .now()
        guard isHoldingBack else { return }
        troubleSince = troubleSince.map { min($0, hurriedAt) }
        probeNext()
    }

    /// Makes a call of the proxy's own to the current member, with the proxy's rights.
    func askAsProxy(_ method: ProxyMethod, _ request: ByteBuffer) -> EventLoopFuture<ByteBuffer> {
        guard let client = link?.client else { return loop.makeFailedFuture(GRPCStatus.noMember) }
        return loop.makeFutureWithTask { [identity = probe.identity] in
            try await identity.call(method, request, by: client)
        }
    }

    /// Stops using a link whose connection has failed.
    func lose(_ lost: MemberLink) {
        guard lost === link else { return }
        logger.warning("the proxy has lost its member", metadata: ["endpoint": "\(lost.endpoint)"])
        lastLost = lost.endpoint
        cancelProbe()
        replaceLink(by: nil)
        beginSearch(at: .now() + herd.jitter())
    }

    private func readMembers(
        by link: MemberLink, isLinearizable: Bool = true, _ completion: @escaping ([ClusterMember]?) -> Void
    ) {
        let answer = loop.makePromise(of: [ClusterMember]?.self)
        Task(executorPreference: executor) { [probe, client = link.client] in
            answer.succeed(try? await probe.members(by: client, isLinearizable: isLinearizable))
        }
        answer.futureResult.assumeIsolated().whenSuccess(completion)
    }

    private func confirm(_ members: [ClusterMember], from endpoint: EtcdEndpoint, askedAt: NIODeadline) {
        troubleSince = nil
        cancelProbe()
        loggedReasons = [:]
        if members.isEmpty, !isListHidden {
            logger.warning(
                """
                the members are listed only after a login, so the proxy keeps to the endpoints that it knows; \
                give it a user, or a certificate with a common name
                """)
        }
        isListHidden = members.isEmpty
        membersDigest = isListHidden ? nil : RenewalNote.digest(of: members.map(\.message))
        if !isListHidden {
            book.follow(members, from: endpoint)
            seen.cluster.confirm(members.map(\.id), isNewest: askedAt >= confirmedAt)
        }
        confirmedAt = .now()
        seen.members = members
        seen.unconfirmedMembers = nil
        seen.successor = nil
        onConfirmed()
    }

    private func replaceLink(by new: MemberLink?) {
        if let old = link {
            revisionOfLastLink = old.header.revision
            retired.append(old)
            closeWhenDone(old)
        }
        link = new
        isChecking = false
        expectTicks()
        onLinkChanged()
    }

    /// Lets writes, locks and snapshots finish on a replaced link, as long as its member reaches a quorum.
    private func closeWhenDone(_ old: MemberLink) {
        let close = { [self] in
            retired.removeAll { $0 === old }
            old.close()
        }
        loop.assumeIsolated().scheduleTask(in: .seconds(2)) { [self] in
            guard old.openCalls > 0 else { return close() }
            readMembers(by: old) { [self] members in
                if members == nil { close() } else { closeWhenDone(old) }
            }
        }
    }

    // MARK: The search for another

    /// - Parameter planned: the time of the first probe, unless a call is waiting.
    private func beginSearch(at planned: NIODeadline) {
        let now = NIODeadline.now()
        let start = now < hurriedAt + .seconds(1) ? now : max(planned, now)
        // The proxy's own delay is no sign that the cluster has lost its leader.
        troubleSince = troubleSince ?? start
        expectTicks()
        guard nextProbe == nil else { return }
        pauses.reset()
        hasTriedAll = false
        let candidates = book.candidates()
        untried = candidates.filter { $0 != lastLost } + candidates.filter { $0 == lastLost }
        lastLost = nil
        guard start > now, !isStopped else { return probeNext() }
        isHoldingBack = true
        nextProbe = loop.assumeIsolated().scheduleTask(deadline: start) { self.probeNext() }
    }

    private func cancelProbe() {
        nextProbe.take()?.cancel()
        isHoldingBack = false
    }

    private func probeNext() {
        guard !isStopped else { return }
        cancelProbe()
        untried.removeAll { $0 == link?.endpoint || probed.contains($0) }
        guard !untried.isEmpty else {
            // With a member at hand there is less hurry, because its own checks notice a new leader.
            let wait = link == nil ? min(pauses.next(), .seconds(1)) : pauses.next()
            let pause = TimeAmount.milliseconds(
                Int64(wait / .milliseconds(1) * Double.random(in: 0.75...1.25)))
            nextProbe = loop.assumeIsolated().scheduleTask(in: pause + herd.jitter()) { [self] in
                hasTriedAll = true
                untried = book.candidates()
                probeNext()
            }
            return
        }
        let endpoint = untried.removeFirst()
        let start = NIODeadline.now()
        probed.insert(endpoint)
        nextProbe = loop.assumeIsolated().scheduleTask(in: Self.stagger + herd.gap()) { self.probeNext() }
        loop.makeFutureWithTask { [probe] in await probe.examine(endpoint) }.assumeIsolated().whenSuccess {
            self.probed.remove(endpoint)
            self.weigh($0, of: endpoint, askedAt: start)
            if self.troubleSince != nil { self.goOn(after: $0) }
        }
    }

    /// Tries the next endpoint at once, unless many proxies are reconnecting and this one has just cost a voter a handshake.
    private func goOn(after finding: MemberProbe.Finding) {
        if herd.spread > .zero, finding.hasReachedEndpoint { return }
        if !isHoldingBack, !untried.isEmpty { probeNext() }
    }

    private func weigh(_ finding: MemberProbe.Finding, of endpoint: EtcdEndpoint, askedAt: NIODeadline) {
        switch finding {
        case .unreachable(let reason), .unusable(let reason): logRefusal(of: endpoint, reason)
        case .foreign(let id, let members): weighForeign(id, members, at: endpoint)
        case .proxy(let members):
            logRefusal(of: endpoint, "it is a proxy")
            book.addHints(members, from: endpoint)
        case .voter(let client, let status, let members):
            let found = MemberLink(endpoint, client, status)
            if let objection = seen.cluster.objection(to: status.header.memberID, hasQuorum: members != nil) {
                logRefusal(of: endpoint, objection)
                return found.close()
            }
            let isBehind = ordersReads && status.header.revision < revisionOfLastLink
            // In a large fleet, keep a voter without a quorum before all endpoints were tried. During an election no voter
            // has a quorum, and closing the connection would only cost the voters a second handshake for each proxy.
            let isInHerd = herd.spread > .zero
            let isBetter = members != nil ? troubleSince != nil : link == nil && (hasTriedAll || isInHerd) && !isBehind
            // The cluster id may have been settled while this probe was under way.
            guard isBetter, !isStopped, !probe.isForeign(status.header.clusterID) else { return found.close() }
            if let members { confirm(members, from: endpoint, askedAt: askedAt) }
            adopt(found)
            if members == nil, isInHerd {
                cancelProbe()
                hurriedAt = .distantPast
                beginSearch(at: askedAt + herd.gap())
            }
        }
    }

    private func weighForeign(_ id: UInt64, _ members: [ClusterMember]?, at endpoint: EtcdEndpoint) {
        guard let next = view.cluster.succeeded(by: id) else {
            let (found, own) = (String(id, radix: 16), String(probe.clusterID, radix: 16))
            return logRefusal(of: endpoint, "it belongs to cluster \(found), but this proxy serves cluster \(own)")
        }
        guard let members, isLeaderless(.now()) else { return }
        let voters = members.filter { !$0.isLearner }.flatMap(\.clientURLs)
        seen.successor = ProxyView.Successor(cluster: next, endpoints: voters + [endpoint.url])
    }

    private func adopt(_ found: MemberLink) {
        logger.info("the proxy uses a member", metadata: ["endpoint": "\(found.endpoint)"])
        probe.clusterID = found.header.clusterID
        linkCount += 1
        found.client.extendKeepalive(by: herd.spread)
        replaceLink(by: found)
        found.client.closed.assumeIsolated().whenComplete { _ in self.lose(found) }
    }

    private func logRefusal(of endpoint: EtcdEndpoint, _ reason: String) {
        let isNews = loggedReasons.updateValue(reason, forKey: endpoint) != reason
        logger.log(
            level: isNews ? .warning : .debug, "the proxy cannot use an endpoint",
            metadata: ["endpoint": "\(endpoint)", "reason": "\(reason)"])
    }
}

extension ClusterMember {
    fileprivate var message: Etcdserverpb_Member {
        .with {
            $0.id = id
            $0.name = name
            $0.peerUrls = peerURLs
            $0.clientUrls = clientURLs
            $0.isLearner = isLearner
        }
    }
}
