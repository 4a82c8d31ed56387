import LaunchModel

/// A change to a table that is not gulp's. It adds or deletes only what is ours.
enum FirewallEdit: Equatable {
    /// A script for `nft -f`.
    case nft(String)
    /// Lines for `iptables-restore --noflush`.
    case iptables(isLegacy: Bool, isSix: Bool, table: String, lines: [String])
    /// Puts interfaces into firewalld's zone `trusted`, until firewalld stops.
    case trust([String])

    private static let overlay = ContainerSubnet.overlayPrefix
    private static let acceptance = "-m comment --comment \(Firewall.comment) -j ACCEPT"

    /// A kernel without the table `raw` has no rule of Docker's there.
    var mayFail: Bool { if case .iptables(_, _, "raw", _) = self { true } else { false } }

    /// Returns the edits that the ruleset lacks.
    static func all(for ruleset: Ruleset, _ facts: HostFacts) -> [FirewallEdit] {
        var edits: [FirewallEdit] = []
        for hook in [Ruleset.Hook.input, .forward, .output] {
            for (table, chain) in ruleset.filters(at: hook) where !table.isLocked {
                edits += passage(through: chain, of: table).map { [$0] } ?? []
            }
        }
        return edits + forFirewalld(in: ruleset, facts) + forDocker(in: ruleset, facts)
    }

    /// A probe of the overlay has no connection that could bear the mark. Our table for names guards that interface.
    private static func passage(through chain: Ruleset.Chain, of table: Ruleset.Table) -> FirewallEdit? {
        let mark = Firewall.mark
        var matches = [(nft: "ct mark & \(mark) != 0", iptables: "-m connmark --mark \(mark)/\(mark)")]
        if chain.hook == .forward, table.filters(isSix: false) {
            matches.append(("iifname \"\(overlay)*\"", "-i \(overlay)+"))
        }
        let place = table.closingPlace(in: chain)
        let wanted = place.map { Array($0..<$0 + matches.count) } ?? []
        guard chain.rules.indices.filter({ chain.rules[$0].isOurs }) != wanted else { return nil }
        let ours = chain.rules.filter(\.isOurs)
        guard table.tool == .nft else {
            let additions = zip(wanted, matches).map { "-I \(chain.name) \($0 + 1) \($1.iptables) \(acceptance)" }
            return edit(table, ours.compactMap(\.line).map { "-D" + $0.dropFirst(2) } + additions)
        }
        let name = "\(table.family) \(table.name) \(chain.name)"
        let next = place.flatMap { chain.rules.filter { !$0.isOurs }.dropFirst($0).first?.handle }
        let start = next.map { "insert rule \(name) position \($0)" } ?? "add rule \(name)"
        let additions = zip(wanted, matches).map { "\(start) \($1.nft) accept comment \"\(Firewall.comment)\"\n" }
        return .nft((ours.compactMap(\.handle).map { "delete rule \(name) handle \($0)\n" } + additions).joined())
    }

    private static func edit(_ table: Ruleset.Table, named name: String? = nil, _ lines: [String]) -> FirewallEdit {
        .iptables(
            isLegacy: table.tool == .legacyIPTables, isSix: table.family == "ip6", table: name ?? table.name,
            lines: lines)
    }

    /// An interface that firewalld knows already is in a zone of the owner's choice.
    /// Docker gives its bridge a zone itself, and would not start if that had another.
    private static func forFirewalld(in ruleset: Ruleset, _ facts: HostFacts) -> [FirewallEdit] {
        guard let table = ruleset.lockedFirewalld else { return [] }
        let known = table.chains.flatMap(\.rules).flatMap(\.branches).flatMap(\.tests).flatMap { test -> [String] in
            if case .arrivesAt(let names) = test.condition { names } else { [] }
        }
        let missing = ([NetworkSettings.interface, overlay + "*"] + facts.bridgeNames).filter {
            $0 != "docker0" && !known.contains($0)
        }
        return missing.isEmpty ? [] : [.trust(missing.map { $0.replacing("*", with: "+") })]
    }

    private static func forDocker(in ruleset: Ruleset, _ facts: HostFacts) -> [FirewallEdit] {
        let tables = ruleset.tables.filter { $0.tool != .nft && $0.family == "ip" }
        guard let filter = tables.first(where: { $0.name == "filter" && $0.chain("DOCKER-USER") != nil }),
            facts.usesSubnets
        else { return [] }
        // Docker drops what is forwarded to its bridges or between them, unless its chain for the owner's rules accepts it.
        // Docker 28 also drops what is routed to a container before that. Our table for names decides about these packets.
        let matches = [
            (
                "filter",
                ["-i \(overlay)+", "-o \(overlay)+", "-m conntrack --ctorigdst \(Naming.range)"].map {
                    "DOCKER-USER \($0)"
                }
            ),
            ("raw", ["PREROUTING -i \(overlay)+"]),
        ]
        return matches.compactMap { name, rules in
            let present = tables.filter { $0.name == name && $0.tool == filter.tool }.flatMap(\.chains).flatMap(\.rules)
            let missing = rules.map { "\($0) \(acceptance)" }.filter { rule in
                !present.contains { $0.line == "-A \(rule)" }
            }
            return missing.isEmpty ? nil : edit(filter, named: name, missing.map { "-I \($0)" })
        }
    }
}
