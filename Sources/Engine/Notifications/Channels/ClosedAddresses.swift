import HostPort
import Incidents
import LaunchModel

/// Where the cluster itself listens.
struct OwnPlaces: Sendable {
    var hosts: Set<String> = []
    /// The hosts that workers have named as their own.
    var claimedHosts: Set<String> = []
    /// The ports of members and agents. A machine may have addresses that nobody has named, so these ports are closed at
    /// every address.
    var ports: Set<Int> = []
}

/// The addresses that a channel may not reach. It finds out whose an address is, and `Reach` decides.
struct ClosedAddresses: Sendable {
    /// The last two ranges are IPv6 forms of IPv4 addresses: NAT64 and IPv4-compatible.
    private static let loopback = ["127.0.0.0/8", "::1", "64:ff9b::/96", "::/96"]
    /// Public receivers use these, so a worker must not close them by claiming a receiver's address.
    private static let usualPorts = [443, 465, 587]
    private static let privateRanges = Reach.privateRanges.compactMap(IPNetwork.init)

    private let reach: Reach
    private var machines: [IPNetwork] = []
    /// The addresses of names and containers.
    private var components: [IPNetwork] = []
    private let open: [IPNetwork]

    /// It resolves the names among the cluster's hosts, which blocks.
    ///
    /// - Parameter open: the addresses that an admin has opened to organisations.
    init(
        for id: Channel.ID, port: Int, besides places: OwnPlaces, open: [IPNetwork] = [],
        interfaces: () -> [String] = HostAddresses.ofThisMachine,
        bridges: () -> [String] = ContainerNetworks.ofThisMachine,
        resolve: (String) -> [String]? = HostAddresses.resolve
    ) {
        let isOwnPort = places.ports.contains(port) && !Self.usualPorts.contains(port)
        self.open = isOwnPort ? [] : open
        reach = .channel(organisation: id.organisation)
        if reach.allows(.machine), reach.allows(.otherOrganisation) { return }
        let claimed = places.claimedHosts.filter { host in
            !Self.usualPorts.contains(port) || Self.privateRanges.contains { $0.contains(host) }
        }
        let hosts = places.hosts.union(claimed)
        let closed =
            isOwnPort
            ? ["::/0"]
            : Self.loopback + interfaces()
                + hosts.flatMap { IPNetwork.isAddress($0) ? [$0] : resolve($0) ?? [] }
        machines = closed.compactMap(IPNetwork.init)
        components = (bridges() + ["\(NameRecord.network).0.0.0/8"]).compactMap(IPNetwork.init)
    }

    /// A text that is no plain address, such as one with a zone, counts as closed.
    @Sendable func contains(_ address: String) -> Bool {
        !IPNetwork.isAddress(address) || !reach.allows(destination(of: address))
    }

    private func destination(of address: String) -> Reach.Destination {
        func isIn(_ networks: [IPNetwork]) -> Bool { networks.contains { $0.contains(address) } }
        if isIn(HostAddresses.metadataNetworks) { return .metadata }
        if isIn(open) { return .outside }
        if isIn(machines) { return .machine }
        return isIn(components) ? .otherOrganisation : .outside
    }
}
