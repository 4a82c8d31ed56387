/// Decides whom the platform may call at an address that a user has given.
/// docs/contributing/decisions/isolation.md lists the calls.
///
/// The caller finds the owner of an address, and then asks ``allows(_:)``.
package enum Reach: Hashable, Sendable {
    /// An ingress node or a check calls a port that a component names as its own.
    case port(Confinement)
    /// restic or the container engine calls a bucket or a registry.
    case transfer(Confinement)
    /// The engine sends a message to a channel; the organisation is nil for the admins.
    case channel(organisation: String?)

    /// The owner of an address.
    package enum Destination: Hashable, Sendable, CaseIterable {
        /// A component of the same organisation.
        case own
        /// A component that belongs to another organisation, or may.
        case otherOrganisation
        /// Any other program on a machine of the cluster.
        case machine
        /// A cloud's metadata service.
        case metadata
        case outside
    }

    /// No public service has an address in these ranges.
    package static let privateRanges = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]

    package func allows(_ destination: Destination) -> Bool {
        switch (self, destination) {
        case (_, .own): true
        case (.port(let limits), .otherOrganisation), (.port(let limits), .machine): limits.servesByOtherUsers
        case (.port, .metadata), (.port, .outside): false
        // A transfer reaches what the organisation's components do. That includes the owner's registry on a node.
        case (.transfer(let limits), .otherOrganisation), (.transfer(let limits), .metadata): limits.reachesMetadata
        case (.transfer, .machine), (.transfer, .outside): true
        // The engine sends from a voter, which the cloud and the other machines trust. So only the admins' channels may call
        // into the cluster, and no channel may call the metadata service.
        case (.channel(let organisation), .otherOrganisation), (.channel(let organisation), .machine):
            organisation == nil
        case (.channel, .metadata): false
        case (.channel, .outside): true
        }
    }
}
