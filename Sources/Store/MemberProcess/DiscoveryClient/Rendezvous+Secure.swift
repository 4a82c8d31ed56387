import Certificates
import GulpdFlags
import MemberIdentity

/// The result of one look at a secure cluster's token, by a machine that is not admitted yet.
package enum AuthoritySearch: Sendable {
    /// This machine is the first of these founders, and makes the authority.
    case make(founders: [Founder])
    /// The authority may be at these client URLs. Nothing vouches for them.
    case ask(clientURLs: [String])
    /// Not all founders have registered. The token may have changed by now.
    case wait(registered: [String], size: Int, unproved: Int)
    case serviceAway(reason: String)
}

extension Rendezvous {
    /// Registers this machine if a voter's place is free, and waits up to half a minute for a change if founders are missing.
    /// - Parameter known: the founders that the last look has reported. Others are reported at once.
    func seekAuthority(asFounderWith keyID: String, secret: SecretKey, size: Int, known: [String]?) async throws
        -> AuthoritySearch
    {
        let own = Founder(
            InitialCluster.Member(name: configuration.name, peerURLs: configuration.initialAdvertisePeerURLs),
            clientURLs: configuration.advertiseClientURLs, keyID: keyID,
            voters: min(size, configuration.discovery.maxVoters), secret: secret, token: registry.token, size: size)
        var complaint: DiscoveryError?
        while true {
            let content = try await readContent()
            let roster = SecureRoster(
                entries: content.entries, isAnnounced: content.announcement != nil, secret: secret,
                token: registry.token, size: size)
            switch try roster.step(for: own) {
            case .makeAuthority: return .make(founders: roster.founders)
            case .askForAdmission:
                let proved = roster.founders.flatMap(\.clientURLs).map(\.text)
                return .ask(clientURLs: proved + (try await clientURLs(in: content)))
            case .wait:
                let names = roster.founders.map(\.member.name)
                if names == known { try await registry.wait(after: content.index) }
                return .wait(registered: names, size: roster.seats, unproved: roster.unproved)
            case .register:
                if let complaint { throw complaint }
                let refusal = try await registry.register(try registration(of: own))
                complaint = .badService(
                    refusal.map { "it refuses \(own.member.name): \($0)" }
                        ?? "it took \(own.member.name) but does not list it")
            }
        }
    }

    private func registration(of own: Founder) throws -> Registration {
        _ = try ownRegistration()
        guard let registration = own.registration(token: registry.token) else {
            throw DiscoveryError("this machine's name and URLs do not fit a registration; advertise fewer URLs")
        }
        return registration
    }

    /// Returns the places at which a secure cluster may serve clients. A worker has no other way in, because the peer
    /// ports admit only voters.
    func clientURLs(in content: Content) async throws -> [String] {
        let registered = content.entries.compactMap { Registration(id: $0.id, value: $0.value).flatMap(Founder.init) }
        var announced = try await registry.read(Note.clients.path).flatMap { try? MemberURL.list($0) }
        if announced == nil {
            // A service of release 0.2 keeps only the peer URLs.
            let peers = content.announcement.flatMap { try? MemberURL.list($0) } ?? []
            announced = try peers.filter { $0.port == 2380 }.map {
                try MemberURL.http(host: $0.host, port: 2379).overTLS()
            }
        }
        return ((announced ?? []) + registered.flatMap(\.clientURLs)).map(\.text)
    }
}
