import GulpdFlags
import Logging
import MemberIdentity
import ServiceRecords

/// Reads the founders from SRV records. As in etcd, each record is one member, and the ids follow from `--initial-cluster-token`.
struct DNSSearch {
    let domain: String
    let suffix: String

    func run(_ configuration: MemberConfiguration, logger: Logger) async throws -> MemberConfiguration {
        let urls = try await ServiceAway.retrying(logger: logger) {
            do { return try await peerURLs() } catch let error as ServiceRecords.NoAnswer {
                throw ServiceAway(reason: "\(error)")
            }
        }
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

    private func peerURLs() async throws -> [MemberURL] {
        let tail = "\(suffix.isEmpty ? "" : "-")\(suffix)._tcp.\(domain)"
        let records = try await ServiceRecords.lookUp("_etcd-server\(tail)")
        if records.isEmpty {
            let hasSecure = (try? await ServiceRecords.lookUp("_etcd-server-ssl\(tail)").isEmpty) == false
            throw failure(
                "_etcd-server\(tail) has no SRV records; add one for each founder"
                    + (hasSecure
                        ? ", because those of _etcd-server-ssl need TLS between members, which is not served yet" : ""))
        }
        do { return try records.map { try MemberURL("http://\($0.host):\($0.port)") } } catch {
            throw failure("\(error)")
        }
    }

    /// Returns the URLs that have the port of an advertised URL, and its name or else one of its addresses.
    private static func find(_ advertised: [MemberURL], among urls: [MemberURL]) async -> Set<MemberURL> {
        var found = Set(urls).intersection(advertised)
        guard found.isEmpty else { return found }
        for own in advertised {
            let addresses = await ServiceRecords.addresses(of: own.host)
            for url in urls where url.port == own.port {
                if await !ServiceRecords.addresses(of: url.host).isDisjoint(with: addresses) { found.insert(url) }
            }
        }
        return found
    }

    private func failure(_ text: String) -> DiscoveryError { DiscoveryError("--discovery-srv \(domain): \(text)") }
}
