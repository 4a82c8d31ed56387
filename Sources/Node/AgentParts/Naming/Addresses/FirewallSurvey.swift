import LaunchModel

/// Finds out whether a container would escape a ban of the owner's if it moved to our bridge.
enum FirewallSurvey {
    /// The names of the engines' own bridges begin with these.
    static let engineBridges = ["docker0", "podman", "cni-podman"]
    private static let engineSubnets = ["10.88.0.0/16", "172.17.0.0/16"]

    /// Returns what the firewall does, with the fix; nil if a container can move.
    ///
    /// - Parameter ruleset: the output of `nft list ruleset`.
    static func obstacle(in ruleset: String) -> String? {
        let bridge = ContainerSubnet.bridgePrefix
        let banning = bans(in: ruleset).filter { _, words in
            func names(_ prefix: String) -> Bool { words.contains { $0.hasPrefix(prefix) } }
            return !names(bridge) && (engineBridges + engineSubnets).contains(where: names)
        }
        return banning.keys.min().map {
            "its firewall drops packets of the container engine's own bridge (table \($0)); "
                + "repeat those rules for the interfaces \(bridge)*"
        }
    }

    /// Returns the words of the owner's rules that drop packets of IPv4, by table.
    private static func bans(in ruleset: String) -> [String: [String]] {
        var bans: [String: [String]] = [:]
        var (table, isEngines) = (Ruleset.Table?.none, false)
        for line in ruleset.split(separator: "\n") {
            let words = line.split { " \t\",;".contains($0) }.map(String.init)
            if line.hasPrefix("table "), words.count >= 3 {
                table = Ruleset.Table(tool: .nft, family: words[1], name: words[2])
            } else if line.hasPrefix("\tchain "), words.count >= 2 {
                isEngines = Ruleset.Chain(name: words[1]).isEngines
            } else if let table, table.isOwners, table.filters(isSix: false), !isEngines,
                words.contains(where: ["drop", "reject", "REJECT"].contains)
            {
                bans[table.title, default: []] += words
            }
        }
        return bans
    }
}
