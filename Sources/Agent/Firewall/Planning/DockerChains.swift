import LaunchModel

/// The names of Docker's chains. Docker makes them only when it starts, and starts no container with a port without them.
struct DockerChains: Record {
    var isLegacy: Bool
    /// By table.
    var names: [String: [String]]

    /// Returns nil unless the ruleset has them.
    init?(in ruleset: Ruleset) {
        let all = ruleset.tables.filter { $0.tool != .nft && $0.family == "ip" && $0.chain("DOCKER") != nil }
        guard let nat = all.first(where: { $0.name == "nat" }),
            let filter = all.first(where: { $0.name == "filter" && $0.tool == nat.tool })
        else { return nil }
        isLegacy = nat.tool == .legacyIPTables
        names = [nat, filter].reduce(into: [:]) {
            $0[$1.name] = $1.chains.map(\.name).filter { $0.hasPrefix("DOCKER") }.sorted()
        }
    }

    /// Returns the edits that make the lost ones again. No rule leads to them, so they change no traffic.
    func restoring(in ruleset: Ruleset) -> [FirewallEdit] {
        names.sorted { $0.key < $1.key }.compactMap { name, chains in
            let table = ruleset.tables.first {
                $0.family == "ip" && $0.name == name && ($0.tool == .legacyIPTables) == isLegacy
            }
            let missing = chains.filter { table?.chain($0) == nil }
            guard !missing.isEmpty, table?.tool != .nft else { return nil }
            return .iptables(isLegacy: isLegacy, isSix: false, table: name, lines: missing.map { "-N \($0)" })
        }
    }
}
