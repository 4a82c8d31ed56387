import LaunchModel

/// Finds out whether a container would escape a ban of the owner's if it moved to our bridge.
extension Ruleset {
    /// The names of the engines' own bridges begin with these.
    static let engineBridges = ["docker0", "podman", "cni-podman"]
    private static let engineSubnets = ["10.88.0.0/16", "172.17.0.0/16"].flatMap { AddressSet(of: $0).ranges }

    /// The title of a table that drops packets of an engine's own bridge, and none of our bridges by name.
    var tableBanningOnlyEngineBridges: String? {
        let banning = tables.filter { $0.isOwners && $0.filters(isSix: false) }.filter { table in
            let branches: [Branch] = table.chains.filter { !$0.isEngines }.flatMap(\.rules).flatMap(\.branches)
            var (namesOurs, namesEngines) = (false, false)
            for test in branches.filter({ $0.verdict == .drop }).flatMap(\.tests) {
                switch test.condition {
                case .arrivesAt(let names), .leavesBy(let names):
                    for name in names {
                        if name.hasPrefix(ContainerSubnet.bridgePrefix) { namesOurs = true }
                        if Self.engineBridges.contains(where: { name.hasPrefix($0) }) { namesEngines = true }
                    }
                case .source(let addresses), .destination(let addresses):
                    if addresses.ranges.contains(where: { Self.engineSubnets.contains($0) }) { namesEngines = true }
                default: break
                }
            }
            return namesEngines && !namesOurs
        }
        return banning.map(\.title).min()
    }
}
