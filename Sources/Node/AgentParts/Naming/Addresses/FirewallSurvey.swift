import LaunchModel

/// Finds out whether the owner's firewall would take something from a container that moves to our bridge.
enum FirewallSurvey {
    /// A chain of the owner's for the packets that a machine receives or forwards.
    private struct Chain {
        var table: Substring
        var words: [Substring]

        func names(_ prefix: String) -> Bool { words.contains { $0.hasPrefix(prefix) } }
    }

    /// The names of the engines' own bridges begin with these.
    static let engineBridges = ["docker0", "podman", "cni-podman"]
    private static let engineSubnets = ["10.88.0.0/16", "172.17.0.0/16"]
    /// The engines keep these chains, and give each of their networks the same rules.
    private static let engineChains = ["CNI-", "NETAVARK", "DOCKER"]

    /// Returns what the firewall does, with the fix; nil if a container can move.
    ///
    /// - Parameter ruleset: the output of `nft list ruleset`.
    static func obstacle(in ruleset: String) -> String? {
        let (bridge, overlay) = (ContainerSubnet.bridgePrefix, ContainerSubnet.overlayPrefix)
        let all = chains(in: ruleset)
        for (hook, fix) in [
            ("input", "accept the same from the interfaces \(bridge)*"),
            ("forward", "forward from and to the interfaces \(bridge)* and \(overlay)*"),
        ] {
            // ufw's and firewalld's further chains have the hook in their names.
            let chains = all.filter {
                $0.words.first?.lowercased().contains(hook) == true
                    || $0.words.firstRange(of: ["hook", hook[...]]) != nil
            }
            for table in Set(chains.map(\.table)).sorted() {
                let owners = chains.filter { chain in
                    chain.table == table && !engineChains.contains { chain.words.first?.hasPrefix($0) == true }
                }
                guard !owners.contains(where: { $0.names(bridge) }) else { continue }
                if owners.contains(where: { chain in (engineBridges + engineSubnets).contains(where: chain.names) }) {
                    return
                        "its firewall has rules for the container engine's own bridge (table \(table)); let it \(fix)"
                }
                // Docker sets this policy itself, and then names each of its bridges in a chain of its own.
                let isKnown = all.contains { $0.table == table && $0.names(bridge) }
                if hook == "forward", !isKnown,
                    owners.contains(where: { $0.words.firstRange(of: ["policy", "drop"]) != nil })
                {
                    return "its firewall drops forwarded packets (table \(table)); let it \(fix)"
                }
            }
        }
        return nil
    }

    /// Returns the chains for IPv4 outside our own tables and netavark's. The first word of each is its name.
    private static func chains(in ruleset: String) -> [Chain] {
        var (table, chains) = (Substring?.none, [Chain]())
        var isInChain = false
        for line in ruleset.split(separator: "\n") {
            let words = line.split { " \t\",;".contains($0) }
            if line.hasPrefix("table ") {
                let isOwners =
                    ["ip", "inet"].contains(words.dropFirst().first) && !line.contains(" gulp_")
                    && !line.contains(" netavark")
                (table, isInChain) = (isOwners ? words.dropFirst().prefix(2).joined(separator: " ")[...] : nil, false)
            } else if let table, line.hasPrefix("\tchain ") {
                chains.append(Chain(table: table, words: Array(words.dropFirst())))
                isInChain = true
            } else if line == "\t}" {
                isInChain = false
            } else if isInChain, let last = chains.indices.last {
                chains[last].words += words
            }
        }
        return chains
    }
}
