import HostPort

/// IP addresses as numbers. IPv4 is mapped into IPv6.
typealias AddressSet = RangeSet<UInt128>

extension AddressSet {
    /// Parses an address, a network or `FIRST-LAST`; nil for any other text.
    init?(addresses text: String) {
        let ends = text.split(separator: "-").map { IPNetwork(String($0))?.numbers }
        guard ends.count <= 2, let first = ends.first??.lowerBound, let last = ends.last??.upperBound, first <= last
        else { return nil }
        // A half-open range cannot include the highest address, so it is left out. It is a multicast address, which no rule
        // here is about.
        self.init(first..<(last == .max ? last : last + 1))
    }

    /// The addresses that a visitor can have.
    static func everybody(isSix: Bool) -> AddressSet {
        AddressSet(addresses: isSix ? "2000::/3" : "0.0.0.0/0") ?? AddressSet()
    }

    var size: UInt128 { ranges.reduce(0) { $0 + ($1.upperBound - $1.lowerBound) } }
}

/// The machine's packet filter, from nftables and from both kinds of iptables.
struct Ruleset: Equatable, Sendable {
    /// The program through which a table is changed. iptables refuses a table with rules that it could not have written.
    enum Tool: Equatable, Sendable { case nft, iptables, legacyIPTables }

    struct Table: Equatable, Sendable {
        var tool: Tool
        /// `ip`, `ip6`, `inet` or `bridge`.
        var family: String
        var name: String
        var handle = 0
        /// Only the process that has made it can change it.
        var isLocked = false
        /// The kernel passes no packet to its chains.
        var isDormant = false
        var chains: [Chain] = []

        var isGulps: Bool { name.hasPrefix("gulp_") }
        /// firewalld has further tables only while it reloads or is told to panic.
        var isOwners: Bool {
            !isGulps && !["netavark", "docker-bridges"].contains(name) && !name.hasPrefix("firewalld_")
        }
        var title: String { "\(tool == .legacyIPTables ? "legacy " : "")\(family) \(name)" }

        func filters(isSix: Bool) -> Bool { !isDormant && (family == "inet" || family == (isSix ? "ip6" : "ip")) }
        func chain(_ name: String) -> Chain? { chains.first { $0.name == name } }
    }

    enum Hook: String, Sendable { case prerouting, input, forward, output, postrouting }

    struct Chain: Equatable, Sendable {
        var name: String
        /// nil for a chain that others jump to.
        var hook: Hook?
        var translates = false
        var hasDropPolicy = false
        var rules: [Rule] = []

        /// Whether a container engine keeps it. Two of the engines' chains are meant for the owner's rules.
        var isEngines: Bool {
            ["CNI-", "NETAVARK", "DOCKER"].contains(where: name.hasPrefix)
                && !["CNI-ADMIN", "DOCKER-USER"].contains(name)
        }
    }

    struct Rule: Equatable, Sendable {
        /// nftables' number for it.
        var handle: Int?
        /// Its line in the output of `iptables-save`.
        var line: String?
        var isOurs = false
        /// Set by nftables' listing if only that program can have written it.
        var author: Tool?
        /// A rule with a map, or with a set of tuples, has one for each element.
        var branches: [Branch] = []
    }

    struct Branch: Equatable, Sendable {
        var tests: [Test] = []
        /// nil for a rule that only counts, logs or marks.
        var verdict: Verdict?
        /// It spares some callers, whom we cannot list.
        var hasExceptions = false
    }

    enum Verdict: Equatable, Sendable {
        case accept, drop, back
        case jump(String)
        case goto(String)
        case changeSource
        /// `ADDRESS:PORT`
        case changeDestination(String)
    }

    struct Test: Equatable, Sendable {
        var condition: Condition
        var isNegated = false
    }

    enum Condition: Equatable, Sendable {
        /// A name may end with `*`.
        case arrivesAt([String])
        case leavesBy([String])
        case source(AddressSet)
        case destination(AddressSet)
        case port([ClosedRange<Int>])
        case sourcePort([ClosedRange<Int>])
        case protocols([String])
        case family(isSix: Bool)
        /// The states and statuses of a connection, such as `new` and `dnat`.
        case state([String])
        /// The kinds of a destination, such as `local`.
        case addressType([String])
        /// It is the same for the first packet of every connection.
        case constant(Bool)
        /// A limit, which an ordinary caller stays below.
        case rate
        case unknown
    }

    var tables: [Table] = []

    /// Returns the owner's chains that may drop packets at a hook.
    func filters(at hook: Hook) -> [(table: Table, chain: Chain)] {
        tables.filter { $0.isOwners && $0.family != "bridge" }.flatMap { table in
            table.chains.filter { $0.hook == hook && !$0.translates }.map { (table, $0) }
        }
    }
}
