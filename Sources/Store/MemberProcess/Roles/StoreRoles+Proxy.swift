import EtcdClient
import Proxy
import Storage
import Waiting

import struct EtcdClient.ClusterMember
import struct MemberIdentity.InitialCluster
import struct MemberIdentity.MemberURL

extension StoreRoles {
    /// Serves as a proxy until this gulpd has become a voter, or another cluster has taken the place of its own.
    func serveAsProxy(_ note: ClusterNote) async throws -> Role {
        let endpoints = configuration.dialsOnlyTLS ? note.endpoints.map(\.overTLS) : note.endpoints
        let proxy = try await ProxyServer.start(
            configuration, endpoints: endpoints, cluster: note.knownCluster, logger: logger)
        onListening(true)
        Task { if await proxy.whenReady() { announceReadiness(["role": "proxy", "cluster": "\(note.cluster)"]) } }
        let offer = Task { if await mayOffer(note, beside: proxy) { await offerToVote(note, beside: proxy) } }
        let search = Task { await keepSearching(for: proxy, note) }
        let watchdog = Task { await ServiceNotice.feedWatchdog() }
        let keeper = Task { await keepTrust(beside: proxy, note) }
        let securing = Task { await followSecuring(beside: proxy, note) }
        func stop(keepingProxy: Bool) async {
            for task in [offer, search, watchdog, keeper, securing] { task.cancel() }
            await offer.value
            if !keepingProxy { await Task { await proxy.stop() }.value }
        }

        let next: Role
        do {
            next = try await waitForNextRole(proxy, note)
        } catch {
            await stop(keepingProxy: false)
            throw error
        }
        guard case .member(let member, _) = next else {
            await stop(keepingProxy: false)
            return next
        }
        // A learner refuses most calls, so the proxy keeps serving this machine's clients until the promotion.
        await waitForPromotion(of: member)
        await stop(keepingProxy: true)
        try await proxy.handOverListeners(to: member)
        return .member(member, formerProxy: proxy)
    }

    /// Whether this proxy may offer to become a voter. A former member may do so only if self-repair removed it, and not a
    /// person. This waits until the cluster has answered that question.
    private func mayOffer(_ note: ClusterNote, beside proxy: ProxyServer) async -> Bool {
        guard mayVote else { return false }
        guard let former = note.formerMember else { return true }
        var asked = note
        var answer: Bool?
        _ = try? await poll(every: .seconds(2)) {
            asked.endpoints = note.endpoints + ((try? await endpoints(beside: proxy, note)) ?? [])
            answer = try? await wasDismissed(former, asked)
            return answer != nil
        }
        return answer ?? false
    }

    /// Gives the proxy the addresses that `--join` and the discovery service lead to, while it reaches no quorum.
    private func keepSearching(for proxy: ProxyServer, _ note: ClusterNote) async {
        await keepDoing("find a voter with a quorum", every: .seconds(1)) {
            let view = try await proxy.view()
            guard view.isLeaderless else { return try await proxy.waitForChange(from: view) }
            // This search makes several connections, and every node of the fleet is here at the same time.
            try await Task.sleep(for: proxy.jitter() * 5)
            guard try await proxy.view().isLeaderless else { return }
            for found in [try await observeByJoin(), await observeByDiscovery()] {
                proxy.suggest(found?.voterEndpoints ?? [])
            }
            try await Task.sleep(for: .seconds(4))
            guard try await proxy.view().isLeaderless else { return }
            try await checkWhetherSecuredMeanwhile(at: note.endpoints + joinClientURLs)
            throw ConfigurationError(
                "if the members have moved or were replaced, name one of them: gulp-join ADDRESS, or --join ADDRESS")
        }
    }

    private func waitForNextRole(_ proxy: ProxyServer, _ first: ClusterNote) async throws -> Role {
        var note = first
        try await Task.sleep(for: .seconds(1))
        while true {
            do {
                let view = try await proxy.view()
                if let other = try await otherCluster(view, note) {
                    try directory.save(other)
                    return .proxy(other)
                }
                if let member = try await follow(view, &note) { return .member(member) }
                // Without a quorum `--join` may lead to another cluster at any time.
                if view.isLeaderless {
                    try await Task.sleep(for: .seconds(1))
                } else {
                    try await proxy.waitForChange(from: view)
                }
            } catch MemberError.removed {
                throw MemberError.removed
            } catch  where !Task.isCancelled {
                logger.warning("cannot follow a change of the members; trying again", metadata: ["reason": "\(error)"])
                try await Task.sleep(for: .seconds(5))
            }
        }
    }

    /// Returns the note for a cluster that has taken the place of this proxy's: a restored one, or the one that a new
    /// `--join` names. A damaged member's data is set aside then, because its cluster is gone.
    private func otherCluster(_ view: ProxyView, _ note: ClusterNote) async throws -> ClusterNote? {
        var next = ClusterNote(role: .proxy, cluster: note.cluster, endpoints: [], join: joinText)
        if let successor = view.successor {
            next.knownCluster = successor.cluster
            next.endpoints = successor.endpoints
            logger.warning(
                "the cluster was restored; this proxy serves the new one", metadata: ["cluster": "\(next.cluster)"])
        } else if view.isLeaderless, joinText != note.join, let found = try await observeByJoin(),
            found.cluster != note.cluster
                || found.members.contains(where: { view.cluster.removed.contains($0.id.rawValue) })
        {
            next.cluster = found.cluster
            next.endpoints = found.voterEndpoints
            if found.cluster != note.cluster { next.supersededClusters = [note.cluster] }
            logger.warning(
                "this proxy now serves the members that --join names", metadata: ["cluster": "\(next.cluster)"])
        } else {
            return nil
        }
        if let damaged = note.member { _ = try directory.setMemberAside(as: damaged.description) }
        return next
    }

    /// Keeps the note up to date, and starts a member once the list has a new one with this gulpd's peer URLs.
    private func follow(_ view: ProxyView, _ note: inout ClusterNote) async throws -> Member? {
        var next = note
        next.endpoints = view.members.filter { !$0.isLearner && HexID($0.id) != note.member }.flatMap(\.clientURLs)
        if !next.endpoints.isEmpty {
            next.knownCluster = view.cluster
            if !view.isLeaderless { next.join = joinText }
            if next != note { try directory.save(next) }
            note = next
            // The data stays in place until the cluster has removed its member.
            if let damaged = note.member, !view.cluster.members.contains(damaged.rawValue) {
                note = try await leaveMembership(note)
            }
        }
        // The second voter of a cluster is needed before a quorum can confirm its addition.
        let members = view.unconfirmedMembers ?? view.members
        guard note.member == nil,
            let own = members.first(where: { isInvitation(name: $0.name, peerURLs: $0.peerURLs) }),
            !view.cluster.removed.contains(own.id)
        else { return nil }
        guard mayVote else {
            throw ConfigurationError(
                "the member \(HexID(own.id)) has this machine's address, but a worker never holds the store's data; remove it by `gulpctl member remove`"
            )
        }
        return try await join(members, as: own)
    }

    /// An added member has no name until it has started.
    func isInvitation(name: String, peerURLs: [String]) -> Bool {
        name.isEmpty && Set(peerURLs) == Set(configuration.initialAdvertisePeerURLs.map(\.text))
    }

    private func join(_ members: [ClusterMember], as own: ClusterMember) async throws -> Member {
        // An earlier attempt may have been interrupted and given up.
        if let stored = try MemberStorage.storedIdentity(dataDirectory: directory.path),
            stored.memberID.rawValue != own.id
        {
            _ = try directory.setMemberAside(as: stored.memberID.hexText)
        }
        logger.info("this proxy joins the members", metadata: ["member": "\(HexID(own.id))"])
        var joining = configuration
        joining.listenClientURLs = []
        joining.listenClientHTTPURLs = []
        joining.listenMetricsURLs = []
        // The agent listens already, so its address must not be tried again.
        joining.agent = nil
        joining.initialClusterState = .existing
        joining.initialCluster = try InitialCluster(
            members.map { member in
                InitialCluster.Member(
                    name: member == own ? configuration.name : "\(HexID(member.id))",
                    peerURLs: try member.peerURLs.map { try MemberURL($0) })
            })
        let member = try await startMember(joining)
        // The member runs now, so a failure must not start it twice. It writes the note again when it is ready.
        try? directory.save(ClusterNote(of: member))
        return member
    }

    /// Also returns when the member has ended or the task is cancelled; `serve(as:)` deals with both.
    private func waitForPromotion(of member: Member) async {
        await withTaskGroup { group in
            group.addTask { _ = await member.whenEnded() }
            group.addTask {
                _ = try? await poll(every: .milliseconds(100)) {
                    member.overview.members.contains {
                        $0.id == member.id && !$0.isLearner && !$0.clientURLs.isEmpty
                    }
                }
            }
            await group.next()
            group.cancelAll()
        }
    }
}
