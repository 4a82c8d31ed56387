import LaunchRecords

/// The addresses that an assembly may use. A launch or an update adds to it in its own transaction, and the leading engine
/// removes what no rollback can bring back.
public struct RouteClaim: Record {
    public var organisation: String
    /// Each is a `RouteSpecification.address`; sorted.
    public var addresses: [String]

    public init(organisation: String, addresses: some Sequence<String>) {
        self.organisation = organisation
        self.addresses = Set(addresses).sorted()
    }

    /// Returns the host of an address; nil for a TCP port.
    public static func host(of address: String) -> String? {
        address.hasPrefix("tcp:") ? nil : String(address.prefix { $0 != "/" })
    }

    /// Returns the addresses that an assembly holds now.
    ///
    /// The engine rolls a failed update back without asking anybody. So until an update has succeeded, the assembly keeps
    /// the addresses of the revisions before it.
    ///
    /// - Parameter record: the engine's record of this launch.
    public static func held(
        by routes: [RouteSpecification], ofRevision revision: Int, record: AssemblyRecord?, claim: RouteClaim?
    ) -> Set<String> {
        let mayGoBack = record?.lastRevisionThatRan.map { $0 != revision } ?? false
        return Set(routes.map(\.address)).union(mayGoBack ? claim?.addresses ?? [] : [])
    }

    /// Says why another assembly cannot have the addresses that it wants.
    ///
    /// - Parameter holder: the assembly of this claim. Only its own organisation learns the name.
    public func objections(to wanted: RouteClaim, holder: String) -> [Cause] {
        let taken = Set(addresses)
        let isOwn = organisation == wanted.organisation
        let foreignHosts = isOwn ? [] : Set(addresses.compactMap(Self.host))
        // A wildcard and the names below it belong to one organisation, or one could take the other's requests.
        let foreignNames = foreignHosts.union(foreignHosts.compactMap(RouteSpecification.wildcard))
        return wanted.addresses.compactMap { address in
            let host = Self.host(of: address)
            if let host {
                let isBelowWildcard = RouteSpecification.wildcard(over: host).map(foreignHosts.contains) == true
                if foreignNames.contains(host) || isBelowWildcard { return Cause.hostTaken(name: host) }
            }
            guard taken.contains(address) else { return nil }
            let port = host == nil ? Int(address.dropFirst(4)) : nil
            return Cause.routeTaken(name: address, names: isOwn ? [holder] : nil, port: port)
        }
    }
}
