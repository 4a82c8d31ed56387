import GulpdFlags
import HostPort
import Logging
import MemberIdentity

/// Reads the founders from SRV records. As in etcd, each record is one member, and the ids follow from `--initial-cluster-token`.
struct DNSSearch {
    let domain: String
    let suffix: String

    func run(_ configuration: MemberConfiguration, logger: Logger) async throws -> MemberConfiguration {
        let isSecure = configuration.initialAdvertisePeerURLs.contains(where: \.scheme.isSecure)
        let urls = try await ServiceAway.retrying(logger: logger) {
            do { return try await peerURLs(isSecure: isSecure) } catch let error as ServiceRecords.NoAnswer {
                throw ServiceAway(reason: "\(error)")
            }
        }
        try refuseStrangers(among: urls, configuration.peerTLS)
        let own = await Self.find(configuration.initialAdvertisePeerURLs, among: urls)
        guard own.count == 1 else {
            throw failure(
                "exactly one SRV record must lead to --initial-advertise-peer-urls, but \(own.count) of \(urls) do; "
                    + "correct the flag or the records")
        }
        // The others publish their real names when they start.
        let cluster = try InitialCluster(
            urls.map { .init(name: own.contains($0) ? configuration.name : "\($0.host):\($0.port)", peerURLs: [$0]) })
        logger.info("discovered the founders", metadata: ["initial-cluster": "\(cluster.text)"])
        return configuration.founding(cluster, token: configuration.initialClusterToken)
    }

    /// As in etcd, both services count. A member that is listed under both has the scheme that this one advertises.
    private func peerURLs(isSecure: Bool) async throws -> [MemberURL] {
        let alike = try await lookUp(isSecure: isSecure)
        let others = (try? await lookUp(isSecure: !isSecure)) ?? []
        guard !alike.isEmpty else {
            throw failure(
                "\(service(isSecure: isSecure)) has no SRV records; add one for each founder"
                    + (others.isEmpty
                        ? ""
                        : ", or advertise \(isSecure ? "http" : "https") peer URLs, which \(service(isSecure: !isSecure)) lists")
            )
        }
        return alike + others.filter { other in !alike.contains { $0.host == other.host && $0.port == other.port } }
    }

    private func service(isSecure: Bool) -> String {
        "_etcd-server\(isSecure ? "-ssl" : "")\(suffix.isEmpty ? "" : "-")\(suffix)._tcp.\(domain)"
    }

    private func lookUp(isSecure: Bool) async throws -> [MemberURL] {
        let records = try await ServiceRecords.lookUp(service(isSecure: isSecure))
        do { return try records.map { try MemberURL("\(isSecure ? "https" : "http")://\($0.host):\($0.port)") } } catch
        {
            throw failure("\(error)")
        }
    }

    /// The system's authorities sign for anybody's hosts, so a forged record could name a stranger as a founder.
    private func refuseStrangers(among urls: [MemberURL], _ security: TransportSecurity) throws {
        guard security.authoritiesFile == nil, !security.isAutomatic else { return }
        func labels(_ name: String) -> [Substring] { name.lowercased().split(separator: ".").reversed() }
        guard let url = urls.first(where: { $0.scheme.isSecure && !labels($0.host).starts(with: labels(domain)) })
        else {
            return
        }
        throw failure("\(url.host) is outside the domain; name the members' own authority by --peer-trusted-ca-file")
    }

    /// Returns the URLs that have the port of an advertised URL, and its name or else one of its addresses.
    private static func find(_ advertised: [MemberURL], among urls: [MemberURL]) async -> Set<MemberURL> {
        var found = Set(urls).intersection(advertised)
        guard found.isEmpty else { return found }
        for own in advertised {
            let addresses = await ServiceRecords.addresses(of: own.host)
            for url in urls where url.port == own.port && url.scheme == own.scheme {
                if await !ServiceRecords.addresses(of: url.host).isDisjoint(with: addresses) { found.insert(url) }
            }
        }
        return found
    }

    private func failure(_ text: String) -> DiscoveryError { DiscoveryError("--discovery-srv \(domain): \(text)") }
}
