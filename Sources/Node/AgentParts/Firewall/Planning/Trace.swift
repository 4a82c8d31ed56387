import LaunchModel

/// The first packet of a connection, from any of some addresses.
struct TracedPacket {
    var sources: AddressSet
    /// Empty if it is not known.
    var destination: AddressSet
    var port: NetworkPort
    var isSix = false
    /// An empty name stands for an interface that no rule names.
    var arrivesAt = "", leavesBy = ""
    var isForMachine = true
    var isTranslated = false
}

/// The fate of a packet in one of the kernel's chains, worked out for all its sources at once. Our own rules are left out.
///
/// A rule with a test that is not understood counts as one that does not match.
struct Trace {
    struct Ending {
        var sources: AddressSet
        var verdict: Ruleset.Verdict
        var place: FirewallRule
        /// It is the policy, or a rule for all remaining packets.
        var isDefault: Bool
        /// A rule of the owner's on the way has named the port or the source.
        var isChosen: Bool
    }

    /// The kernel's own limit.
    static let deepestJump = 16

    private(set) var endings: [Ending] = []
    /// Whether a rule that is not understood might have let the packet in.
    private(set) var isUncertain = false
    private let packet: TracedPacket
    private let table: Ruleset.Table
    /// Chains that call each other many times must not hold the agent up.
    private var stepsLeft = 200_000

    init(_ packet: TracedPacket, through chain: Ruleset.Chain, of table: Ruleset.Table) {
        self.packet = packet
        self.table = table
        guard table.filters(isSix: packet.isSix) else { return }
        let rest = run(chain, packet.sources, isChosen: false, depth: 0)
        guard !rest.isEmpty else { return }
        let policy = FirewallRule(table: table, chain: chain, rule: nil)
        endings.append(
            Ending(
                sources: rest, verdict: chain.hasDropPolicy ? .drop : .accept, place: policy, isDefault: true,
                isChosen: false))
    }

    /// Returns the sources that come back from the chain.
    private mutating func run(_ chain: Ruleset.Chain, _ sources: AddressSet, isChosen: Bool, depth: Int) -> AddressSet {
        var (left, returned) = (sources, AddressSet())
        for rule in chain.rules where !rule.isOurs {
            for branch in rule.branches {
                stepsLeft -= 1
                guard stepsLeft > 0, !left.isEmpty else { return returned.union(left) }
                guard let verdict = branch.verdict, let matched = match(branch, left) else { continue }
                left.subtract(matched)
                let isChosen = !chain.isEngines && (isChosen || branch.namesPortOrSource)
                switch verdict {
                case .back: returned.formUnion(matched)
                case .jump(let name), .goto(let name):
                    let next = depth < Self.deepestJump ? table.chain(name) : nil
                    let rest = next.map { run($0, matched, isChosen: isChosen, depth: depth + 1) } ?? matched
                    if verdict == .jump(name) { left.formUnion(rest) } else { returned.formUnion(rest) }
                case .accept, .drop, .changeSource, .changeDestination:
                    let place = FirewallRule(table: table, chain: chain, rule: rule)
                    endings.append(
                        Ending(
                            sources: matched, verdict: verdict, place: place, isDefault: !isChosen && branch.isGeneral,
                            isChosen: isChosen))
                }
            }
        }
        return returned.union(left)
    }

    /// Returns the sources that pass all tests; nil for none.
    private mutating func match(_ branch: Ruleset.Branch, _ sources: AddressSet) -> AddressSet? {
        var (matched, isKnown) = (sources, true)
        for test in branch.tests {
            if case .source(let named) = test.condition {
                matched = test.isNegated ? matched.subtracting(named) : matched.intersection(named)
            } else if let holds = holds(test.condition) {
                if holds == test.isNegated { return nil }
            } else {
                isKnown = false
            }
        }
        if !isKnown, !matched.isEmpty, branch.verdict == .accept { isUncertain = true }
        return isKnown && !matched.isEmpty ? matched : nil
    }

    private func holds(_ condition: Ruleset.Condition) -> Bool? {
        switch condition {
        case .arrivesAt(let names): names.contains { $0.covers(interface: packet.arrivesAt) }
        case .leavesBy(let names): names.contains { $0.covers(interface: packet.leavesBy) }
        case .destination(let named): !named.intersection(packet.destination).isEmpty
        case .port(let ranges): ranges.contains { $0.contains(packet.port.number) }
        case .protocols(let names): names.contains(packet.port.protocolName)
        case .family(let isSix): isSix == packet.isSix
        case .state(let names): names.contains("new") || (packet.isTranslated && names.contains("dnat"))
        case .addressType(let names): names.contains(packet.isForMachine ? "local" : "unicast")
        case .constant(let value): value
        case .rate: true
        case .source, .unknown: nil
        }
    }
}

extension String {
    /// Whether this name, which may end with `*`, stands for an interface.
    func covers(interface: String) -> Bool { hasSuffix("*") ? interface.hasPrefix(dropLast()) : self == interface }
}

extension Ruleset.Branch {
    fileprivate var namesPortOrSource: Bool {
        tests.contains { test in
            switch test.condition {
            case .port, .source: !test.isNegated
            default: false
            }
        }
    }

    /// Whether it is meant for all new connections that the rules before it have left, perhaps with exceptions.
    var isGeneral: Bool {
        tests.allSatisfy { test in
            switch test.condition {
            case .arrivesAt, .leavesBy, .source, .destination, .port: test.isNegated
            case .protocols(let names): test.isNegated || names.contains("tcp") || names.contains("udp")
            case .state(let names): names.contains("new") != test.isNegated
            case .addressType(let names): names.contains("local") != test.isNegated
            case .constant(let value): value != test.isNegated
            case .family, .rate: true
            case .unknown: false
            }
        }
    }

    /// Whether it is general, and has no exceptions.
    var isTotal: Bool {
        isGeneral
            && tests.allSatisfy { test in
                switch test.condition {
                case .state, .addressType, .constant: true
                default: false
                }
            }
    }
}
