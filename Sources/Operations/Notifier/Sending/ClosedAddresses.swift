import HostPort
import Incidents

/// The addresses that a channel may not reach. The engine calls from a voter, which a cloud and the other machines trust.
struct ClosedAddresses: Sendable {
    /// Link-local addresses have most metadata services, and an unspecified address means this machine.
    private static let forAll = HostAddresses.ofCloudMetadata + ["169.254.0.0/16", "fe80::/10", "0.0.0.0/8", "::"]
    /// The last two ranges are IPv4 addresses in disguise.
    private static let forOrganisations = ["127.0.0.0/8", "::1", "64:ff9b::/96", "::/96"]

    private let networks: [IPNetwork]

    /// It resolves the names among the cluster's hosts, which blocks.
    init(
        for id: Channel.ID, besides ownHosts: Set<String>, interfaces: () -> [String] = HostAddresses.ofThisMachine,
        resolve: (String) -> [String]? = HostAddresses.resolve
    ) {
        var closed = Self.forAll
        if id.organisation != nil {
            // A cluster on loopback listens only at the addresses that it names, so a receiver may have another one.
            let isOnLoopback = !ownHosts.isEmpty && ownHosts.allSatisfy(HostAndPort.isLoopback)
            closed += Self.forOrganisations.dropFirst(isOnLoopback ? 1 : 0) + interfaces()
            closed += ownHosts.flatMap { IPNetwork.isAddress($0) ? [$0] : resolve($0) ?? [] }
        }
        networks = closed.compactMap(IPNetwork.init)
    }

    /// A text that is no plain address, such as one with a zone, counts as closed.
    @Sendable func contains(_ address: String) -> Bool {
        !IPNetwork.isAddress(address) || networks.contains { $0.contains(address) }
    }
}
