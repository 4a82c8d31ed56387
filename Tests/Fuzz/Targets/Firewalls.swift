import LaunchModel

@testable import Agent

/// The parsers of the rules that other programs have put into a machine's packet filter.
extension FuzzTarget {
    static let firewalls: [FuzzTarget] = [
        FuzzTarget(name: "firewall", mutations: 5_000) { bytes in try readAsRules(bytes) }
    ]

    /// The input has up to three parts with `|` between them: a text of iptables-save or nft, nft's JSON, and that of a set.
    private static func readAsRules(_ bytes: [UInt8]) throws {
        let parts = bytes.split(separator: UInt8(ascii: "|"), maxSplits: 2, omittingEmptySubsequences: false)
        func part(_ index: Int) -> [UInt8] { index < parts.count ? Array(parts[index]) : [] }
        let text = String(decoding: part(0), as: UTF8.self)
        try readAsHeadings(text)

        var listing: NFTablesListing = NFTablesListing(part(1)) ?? NFTablesListing()
        _ = listing.hasDamagedFlags
        for named in listing.neededSets { listing.fill(named, from: part(2)) }
        var ruleset: Ruleset = listing.ruleset
        ruleset.add(saved: text, by: .iptables, isSix: false)
        for table in ruleset.tables {
            for chain in table.chains {
                try expect(chain.rules.allSatisfy { $0.branches.count <= 4_096 }, "a rule keeps the limit of branches")
            }
        }
        // Each trace may take its whole budget of steps.
        for table in ruleset.tables.prefix(2) where table.filters(isSix: false) {
            for chain in table.chains.prefix(2) { try trace(through: chain, of: table) }
        }
    }

    private static func trace(through chain: Ruleset.Chain, of table: Ruleset.Table) throws {
        var left: AddressSet = AddressSet.everybody(isSix: false)
        var packet = TracedPacket(sources: left, destination: AddressSet(), port: NetworkPort(8_080))
        packet.arrivesAt = "eth0"
        for ending in Trace(packet, through: chain, of: table).endings {
            try expect(ending.sources.subtracting(left).isEmpty, "no caller gets two verdicts")
            left.subtract(ending.sources)
        }
        try expect(left.isEmpty, "each caller gets a verdict")
    }

    private static func readAsHeadings(_ text: String) throws {
        let headings: [TableHeading] = TableHeading.all(in: text)
        var listing = NFTablesListing()
        for heading in headings { _ = listing.add(heading, contents: nil) }
        let tables: [Ruleset.Table] = listing.ruleset.tables
        try expect(tables.count == headings.count, "each heading becomes a table")
        for (table, heading) in zip(tables, headings) {
            try expect(table.name == heading.name && table.handle == heading.handle, "a table is that of its heading")
            try expect(table.isDormant == heading.isDormant, "a table is dormant if its heading says so")
        }
    }
}
