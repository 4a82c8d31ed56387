import LocalNode

/// Reads the kernel's packet filter.
extension Ruleset {
    /// - Parameter isBrief: leaves out what only the judgement of the owner's rules needs.
    static func read(isBrief: Bool = false) async throws(AgentError) -> Ruleset {
        var listing = try await listTables()
        guard !isBrief else { return listing.ruleset }
        for set in listing.neededSets {
            let words = ["--json", "list", set.isMap ? "map" : "set", set.family, set.table, set.name]
            listing.fill(set, from: (try? await NetworkTool.nft.run(words)) ?? [])
        }
        var ruleset = listing.ruleset
        for isSix in [false, true] {
            let hasTables = ruleset.tables.contains { $0.family == (isSix ? "ip6" : "ip") }
            let hasLegacy = !FilterFingerprint.legacyTables(isSix: isSix).isEmpty
            for tool in (hasTables ? [Tool.iptables] : []) + (hasLegacy ? [.legacyIPTables] : []) {
                let saver = NetworkTool.iptablesPrograms(isLegacy: tool == .legacyIPTables, isSix: isSix).save
                // A machine without iptables has only tables of nftables.
                guard saver.isInstalled else { continue }
                let saved: [UInt8]
                if tool == .iptables {
                    saved = try await ruleset.save(family: isSix ? "ip6" : "ip", by: saver)
                } else {
                    saved = try await saver()
                }
                ruleset.add(saved: String(decoding: saved, as: UTF8.self), by: tool, isSix: isSix)
            }
        }
        return ruleset
    }

    /// Reads the tables one by one if nft damages its JSON. Their flags then come from its text, which is right.
    private static func listTables() async throws(AgentError) -> NFTablesListing {
        let whole = try await NetworkTool.nft("--json", "--terse", "list", "ruleset")
        if let listing = NFTablesListing(whole), !listing.hasDamagedFlags { return listing }
        let text = try await NetworkTool.nft("--handle", "--terse", "list", "ruleset")
        let headings = TableHeading.all(in: String(decoding: text, as: UTF8.self))
        guard !headings.isEmpty else { throw AgentError("nft does not list the packet filter in JSON") }
        var listing = NFTablesListing()
        for heading in headings {
            var json: [UInt8]?
            // A dormant table filters nothing, and its own JSON may be damaged too.
            if !heading.isDormant {
                json = try await NetworkTool.nft("--json", "--terse", "list", "table", heading.family, heading.name)
            }
            guard listing.add(heading, contents: json) else {
                throw AgentError("nft does not list the table \(heading.family) \(heading.name) in JSON")
            }
        }
        return listing
    }

    /// iptables gives up at some rules that nft has written into a table with one of its names. That table stays nft's.
    private func save(family: String, by saver: NetworkTool) async throws(AgentError) -> [UInt8] {
        if let all = try? await saver() { return all }
        let names = ["filter", "nat", "mangle", "raw", "security"]
        var saved: [UInt8] = []
        for table in tables where table.family == family && names.contains(table.name) {
            let arguments = ["--table", table.name]
            if table.chains.flatMap(\.rules).contains(where: { $0.author == .iptables }) {
                let text = try await saver.run(arguments)
                saved += text
            } else if let text = try? await saver.run(arguments) {
                saved += text
            }
        }
        return saved
    }

    /// The tables of nftables, as ``OwnTables`` compares them.
    var inventory: [String: OwnTables.Found] {
        tables.filter(\.isGulps).reduce(into: [:]) { found, table in
            found[table.title] = .init(handle: table.handle, rules: table.chains.map(\.rules.count).reduce(0, +))
        }
    }
}

extension FirewallRule {
    /// Adds the text of a rule of nftables.
    func withText() async -> FirewallRule {
        guard text == nil, let handle else { return self }
        let words =
            ["--handle", "--stateless", "list", "chain"] + table.split(separator: " ").map(String.init) + [chain]
        let listed = String(decoding: (try? await NetworkTool.nft.run(words)) ?? [], as: UTF8.self)
        let ending = " # handle \(handle)"
        var named = self
        named.text = listed.split(separator: "\n").first { $0.hasPrefix("\t\t") && $0.hasSuffix(ending) }
            .map { String($0.dropFirst(2).dropLast(ending.count)) }
        return named
    }
}

extension FirewallEdit {
    func perform() async throws(AgentError) {
        switch self {
        case .nft(let script): try await NetworkTool.nft("-f", "-", input: script)
        case .iptables(let isLegacy, let isSix, let table, let lines):
            let script = (["*\(table)"] + lines + ["COMMIT\n"]).joined(separator: "\n")
            try await NetworkTool.iptablesPrograms(isLegacy: isLegacy, isSix: isSix).restore(
                "--noflush", "--wait=5", input: script)
        case .trust(let interfaces):
            try await NetworkTool.firewallCommand.run(["--zone=trusted"] + interfaces.map { "--add-interface=\($0)" })
        }
    }

    /// The change, for the log.
    var summary: String {
        switch self {
        case .nft(let script): script.split(separator: "\n").joined(separator: "; ")
        case .iptables(_, let isSix, let table, let lines):
            "\(isSix ? "ip6" : "ip")tables \(table): \(lines.joined(separator: "; "))"
        case .trust(let interfaces): "firewalld's zone trusted gets \(interfaces.joined(separator: ", "))"
        }
    }
}
