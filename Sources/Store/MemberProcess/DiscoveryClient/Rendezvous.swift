import GulpdFlags
import Logging
import MemberIdentity
import MemberRuntime
import NIOPosix
import Raft
import Transport

/// Reads a token, and performs the steps that ``Roster`` decides on.
struct Rendezvous {
    let registry: any Registry
    let configuration: MemberConfiguration
    let logger: Logger

    func join() async throws -> SearchOutcome {
        let own = try ownRegistration()
        // The reason to give if the registration is missing after it was sent.
        var complaint: DiscoveryError?
        var previous: Roster?
        while true {
            let outcome = try await ServiceAway.retrying(logger: logger) { () -> SearchOutcome? in
                let (roster, size, index) = try await read()
                switch try roster.step(for: own, token: registry.token) {
                case .found: return try await found(roster, size: size, as: own)
                case .standBy: return try standBy(roster, because: "cluster is full")
                case .register:
                    if let complaint { throw complaint }
                    let refusal = try await register(own, size: size)
                    complaint = .badService(
                        refusal.map { "it refuses \(own.value): \($0)" } ?? "it took \(own.value) but does not list it")
                case .wait:
                    // The pause keeps a service that ends every wait at once from being flooded.
                    if roster == previous { try await Task.sleep(for: .milliseconds(500)) } else { logWaiting(roster) }
                    previous = roster
                    try await registry.wait(after: index)
                }
                return nil
            }
            if let outcome { return outcome }
        }
    }

    func announce(_ peerURLs: [String], clientURLs: [String], of cluster: ClusterID) async throws {
        try await ServiceAway.retrying(attempts: 5, logger: logger) {
            let roster = try await read().roster
            // A member with data ignores its flags, so they may name a fresh token that is meant for another cluster.
            guard roster.isComplete || !roster.announced.isEmpty else { return }
            let clients = clientURLs.sorted().joined(separator: ",")
            let hasOtherClients = clients.isEmpty ? false : try await registry.read(Note.clients.path) != clients
            guard hasOtherClients || Set(roster.announced.map(\.text)) != Set(peerURLs) else { return }
            let urls = peerURLs.sorted().joined(separator: ",")
            let known = PeerAddress.usable(roster.currentPeerURLs.map(\.text))
            let answers = await PeerTransport.survey(
                Array(known.prefix(32)), timeout: .seconds(2), group: MultiThreadedEventLoopGroup.singleton,
                options: try configuration.peerOptions())
            let answering = answers.map { ClusterID($0.report.clusterID) }
            guard roster.belongs(to: cluster, at: peerURLs, token: registry.token, answering: answering) else {
                throw DiscoveryError(
                    "the token names another cluster than this member's data, so machines that boot by it do not join "
                        + "this one; correct the flag, or give the token to this cluster: curl -X PUT URL/_peers -d value=\(urls)"
                )
            }
            // A service of release 0.2 refuses this note. Machines then look for clients at the usual port.
            do { if hasOtherClients { try await registry.write(.clients, clients) } } catch is DiscoveryError {}
            try await registry.write(.peers, urls)
        }
    }

    func peerURLs(moved: [String]) async throws -> [String] {
        var urls = try await read().roster.currentPeerURLs.map(\.text)
        for id in moved {
            urls += try await registry.read(Note.moved(member: id).path)?.split(separator: ",").map(String.init) ?? []
        }
        return urls
    }

    func ownRegistration() throws -> Registration {
        guard configuration.initialClusterState == .new else {
            throw DiscoveryError(
                "--initial-cluster-state existing needs --initial-cluster instead; remove one of the two")
        }
        let urls = configuration.initialAdvertisePeerURLs
        if let url = urls.first(where: { ["0.0.0.0", "::"].contains($0.host) }) {
            throw DiscoveryError("nobody can reach \(url); put this machine's address in --initial-advertise-peer-urls")
        }
        let id = MemberID(foundingMemberAt: urls, token: registry.token).hexText
        let value = urls.map { "\(configuration.name)=\($0)" }.joined(separator: ",")
        guard let own = Registration(id: id, value: value), own.member.name == configuration.name else {
            throw DiscoveryError(
                "\(quoted(value)) cannot be registered; choose a short --name without ',' and '=', and name each URL once"
            )
        }
        return own
    }

    /// A token as the service shows it, unchecked.
    struct Content {
        var size: Int
        var announcement: String?
        /// In the order of their registration.
        var entries: [Listing.Entry]
        var index: Int64
    }

    func readContent() async throws -> Content {
        guard let size = try await readCount(DiscoveryProtocol.sizePath) else {
            throw DiscoveryError(
                "unknown discovery token: it has no size; check it, or make one with gulpctl discovery new")
        }
        // Read the announcement before the list. In the other order, a founder could see a new announcement with an old,
        // incomplete list, and wrongly conclude that the cluster was founded without it.
        let announcement = try await registry.read(Note.peers.path)
        let listing = try await registry.list()
        let entries = listing.entries.sorted { ($0.createdIndex, $0.id) < ($1.createdIndex, $1.id) }
        return Content(size: size, announcement: announcement, entries: entries, index: listing.index)
    }

    private func read() async throws -> (roster: Roster, size: Int, index: Int64) {
        var content = try await readContent()
        var seats = content.size
        if SecureToken.find(in: registry.token) != nil {
            // An admitted machine takes only addresses from the list, and TLS decides who is there.
            let founders = content.entries.map { Registration(id: $0.id, value: $0.value).flatMap(Founder.init) }
            content.entries = zip(content.entries, founders).filter { $1 != nil }.map(\.0)
            seats = founders.compactMap(\.self).map(\.voters).min() ?? seats
        } else if let first = content.entries.first, DiscoveryProtocol.isMemberID(first.id) {
            // Founders that each applied their own cap could found two clusters, so all apply the cap of the first.
            seats = min(seats, try await readCount(Note.maxVoters(of: first.id).path) ?? seats)
        }
        let roster = try Roster(seats: seats, entries: content.entries, announcement: content.announcement)
        return (roster, content.size, content.index)
    }

    private func readCount(_ path: String) async throws -> Int? {
        guard let text = try await registry.read(path) else { return nil }
        guard let count = Int(text), DiscoveryProtocol.sizes.contains(count) else {
            throw DiscoveryError.badService(
                "\(path) is \(quoted(text)), not a number from 1 to \(DiscoveryProtocol.sizes.upperBound)")
        }
        return count
    }

    /// Returns the service's words if it refuses.
    private func register(_ own: Registration, size: Int) async throws -> String? {
        // Check the settings and addresses before registering, because a member that cannot start must not take a voter's
        // place. Leave the agent out of the check: it may be listening on its address already.
        var alone = configuration.founding(try InitialCluster([own.member]), token: registry.token)
        alone.agent = nil
        try alone.checkFounding()
        try AddressCheck.refuseUnusable(in: alone)
        if own.member.peerURLs.contains(where: { $0.host == "localhost" }) {
            logger.warning("other machines cannot reach \(own.value); set --initial-advertise-peer-urls for them")
        }
        let cap = configuration.discovery.maxVoters
        if cap < size { try await registry.write(.maxVoters(of: own.id), "\(cap)") }
        return try await registry.register(own)
    }

    private func logWaiting(_ roster: Roster) {
        let names = roster.founders.map(\.member.name).joined(separator: ",")
        logger.info("waiting for the other founders", metadata: ["registered": "\(names)", "size": "\(roster.seats)"])
    }

    private func found(_ roster: Roster, size: Int, as own: Registration) async throws -> SearchOutcome {
        let peers = roster.peerURLs.filter { !own.member.peerURLs.contains($0) }.compactMap {
            try? PeerAddress($0.text)
        }
        let report = try await PeerTransport.queryCluster(
            Array(peers.prefix(32)), timeout: .seconds(2), group: MultiThreadedEventLoopGroup.singleton, logger: logger,
            options: configuration.peerOptions())
        guard try roster.isSlotUnused(of: own, report: report) else {
            return try standBy(roster, because: "\(own.member.name) has been a member before and has no data now")
        }
        if roster.seats != min(size, configuration.discovery.maxVoters) {
            logger.warning(
                "the founders disagree on --max-voters; the first one decides", metadata: ["voters": "\(roster.seats)"])
        }
        let cluster = try InitialCluster(roster.founders.map(\.member))
        logger.info("discovered the founders", metadata: ["initial-cluster": "\(cluster.text)"])
        return .member(configuration.founding(cluster, token: registry.token))
    }

    private func standBy(_ roster: Roster, because reason: String) throws -> SearchOutcome {
        guard configuration.discovery.fallback == .proxy else {
            throw DiscoveryError(
                "the discovery token was already used: \(reason); join with --discovery-fallback proxy; \(DiscoveryError.newTokenAdvice)"
            )
        }
        logger.info("discovery falls back to a proxy", metadata: ["reason": "\(reason)"])
        return .proxy(peerURLs: roster.currentPeerURLs)
    }
}
