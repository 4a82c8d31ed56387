/// The networks that keep an assembly's containers apart.
extension ComponentSpecification {
    /// A container with names is on these, unless its file says otherwise.
    public static let usualNetworks = ["default"]

    /// Whether it can be on networks.
    public var isNamedContainer: Bool { hasNames == true && container?.hasOwnBridge == true }

    /// Whether it has a name and a hosts file of its own. A container in another one's network, or in none, has neither.
    public var hasOwnNames: Bool { hasNames == true && (container?.network != .bridge || isNamedContainer) }
}

extension AssemblySpecification {
    /// Two containers that share no network; nil if there are none.
    public var separatedPair: (first: String, second: String)? {
        var seen: Set<Set<String>> = []
        let kinds = components.compactMap { one in one.networks.map { (name: one.name, networks: Set($0)) } }
            .filter { seen.insert($0.networks).inserted }
        for one in kinds {
            if let other = kinds.first(where: { $0.networks.isDisjoint(with: one.networks) }) {
                return (one.name, other.name)
            }
        }
        return nil
    }

    /// Release 0.4 let all services of a file reach each other, and a launch may have come to rely on that. So its updates
    /// keep the declared ports open across networks, until its file says `cross-networks: false`.
    ///
    /// - Returns: the warning about it.
    public mutating func keepCrossingNetworks(after current: AssemblySpecification) -> String? {
        let containers = current.components.filter(\.isNamedContainer)
        let hasCrossed =
            containers.contains { $0.crossesNetworks == true }
            || (containers.count > 1 && containers.allSatisfy { $0.networks == nil })
        guard hasCrossed, components.allSatisfy({ $0.crossesNetworks == nil }), let (first, second) = separatedPair
        else { return nil }
        for index in components.indices where components[index].networks != nil {
            components[index].crossesNetworks = true
        }
        return
            "\(first) and \(second) share no network, but go on reaching each other's declared ports, as they have so far; "
            + "write `cross-networks: false` to close these, or `true` to keep them (in a compose file, under x-megam)"
    }
}
