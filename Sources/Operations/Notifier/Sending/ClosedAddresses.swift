import HostPort
import Incidents

/// Where the cluster itself listens.
struct OwnPlaces: Sendable {
    var hosts: Set<String> = []
    /// The hosts that workers have named as their own.
    var claimedHosts: Set<String> = []
    /// The ports of members and agents. A machine may have addresses that nobody has named, so these are closed at all.
    var ports: Set<Int> = []
}

/// The addresses that a channel may not reach. The engine calls from a voter, which a cloud and the other machines trust.
struct ClosedAddresses: Sendable {
    /// Link-local addresses have most metadata services, and an unspecified address means this machine.
    private static let forAll = (HostAddresses.ofCloudMetadata + ["169.254.0.0/16", "fe80::/10", "0.0.0.0/8", "::"])
        .compactMap(IPNetwork.init)
    /// The last two ranges are IPv4 addresses in disguise.
    private static let forOrganisations = ["127.0.0.0/8", "::1", "64:ff9b::/96", "::/96"]
    /// Public receivers use these, so a worker must not close them by claiming a receiver's address.
    private static let usualPorts = [443, 465, 587]

    private var own: [IPNetwork] = []
    private let open: [IPNetwork]

    /// It resolves the names among the cluster's hosts, which blocks.
    ///
    /// - Parameter open: the addresses that an admin has opened to organisations.
    init(
        for id: Channel.ID, port: Int, besides places: OwnPlaces, open: [IPNetwork] = [],
        interfaces: () -> [String] = HostAddresses.ofThisMachine, resolve: (String) -> [String]? = HostAddresses.resolve
    ) {
        let isOwnPort = places.ports.contains(port) && !Self.usualPorts.contains(port)
        self.open = isOwnPort ? [] : open
        guard id.organisation != nil else { return }
        let hosts = places.hosts.union(Self.usualPorts.contains(port) ? [] : places.claimedHosts)
        let closed =
            isOwnPort
            ? ["::/0"]
            : Self.forOrganisations + interfaces()
                + hosts.flatMap { IPNetwork.isAddress($0) ? [$0] : resolve($0) ?? [] }
        own = closed.compactMap(IPNetwork.init)
    }

    /// A text that is no plain address, such as one with a zone, counts as closed.
    @Sendable func contains(_ address: String) -> Bool {
        func isIn(_ networks: [IPNetwork]) -> Bool { networks.contains { $0.contains(address) } }
        return !IPNetwork.isAddress(address) || isIn(Self.forAll) || (isIn(own) && !isIn(open))
    }
}
