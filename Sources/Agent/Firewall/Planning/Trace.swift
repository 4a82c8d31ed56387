import LaunchModel

/// The first packet of a connection, or the answer to it, from any of some addresses.
struct TracedPacket: Sendable {
    var sources: AddressSet
    /// Empty if it is not known.
    var destination: AddressSet
    var port: NetworkPort
    var isSix = false
    /// An empty name stands for an interface that no rule names.
    var arrivesAt = "", leavesBy = ""
    var isForMachine = true
    var isTranslated = false
    /// nil if it is not known.
    var sourcePort: Int?
    var isAnswer = false
    /// Whether its connection is a container's or a node's, which our own rules may admit.
    var isInner = false
}

/// The fate of a packet in one of the kernel's chains, worked out for all its sources at once. Our own rules count only for
/// an inner packet.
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

    /// The rule that drops the packet from all its sources, whatever the rules that are not understood do.
    var certainDrop: FirewallRule? {
        guard !isUncertain, endings.allSatisfy({ $0.verdict == .drop }) else { return nil }
        return endings.max { $0.sources.size < $1.sources.size }?.place
    }

    /// Returns the sources that come back from the chain.
    private mutating func run(_ chain: Ruleset.Chain, _ sources: AddressSet, isChosen: Bool, depth: Int) -> AddressSet {
        var (left, returned) = (sources, AddressSet())
        for rule in chain.rules where packet.isInner || !rule.isOurs {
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
        guard !matched.isEmpty else { return nil }
        let isInDoubt = isKnown ? branch.hasExceptions : mayAdmit(branch.verdict)
        if isInDoubt { isUncertain = true }
        return isKnown ? matched : nil
    }

    /// Whether a rule with this verdict can save a packet from a later drop.
    private func mayAdmit(_ verdict: Ruleset.Verdict?) -> Bool {
        switch verdict {
        case .accept, .back, .goto: return true
        case .jump(let name):
            let branches: [Ruleset.Branch] = table.chain(name)?.rules.flatMap(\.branches) ?? []
            return branches.contains { $0.verdict != nil && $0.verdict != .drop && $0.verdict != .back }
        case .drop, .changeSource, .changeDestination, nil: return false
        }
    }

    private func holds(_ condition: Ruleset.Condition) -> Bool? {
        switch condition {
        case .arrivesAt(let names): return names.contains { $0.covers(interface: packet.arrivesAt) }
        case .leavesBy(let names): return names.contains { $0.covers(interface: packet.leavesBy) }
        case .destination(let named):
            if packet.isInner, packet.destination.isEmpty { return nil }
            return !named.intersection(packet.destination).isEmpty
        case .port(let ranges): return ranges.contains { $0.contains(packet.port.number) }
        case .sourcePort(let ranges):
            guard let port = packet.sourcePort else { return nil }
            return ranges.contains { $0.contains(port) }
        case .protocols(let names): return names.contains(packet.port.protocolName)
        case .family(let isSix): return isSix == packet.isSix
        case .state(let names):
            let state = packet.isAnswer ? "established" : "new"
            return names.contains(state) || (packet.isTranslated && names.contains("dnat"))
        case .addressType(let names): return names.contains(packet.isForMachine ? "local" : "unicast")
        case .constant(let value): return packet.isAnswer ? nil : value
        case .rate: return true
        case .source, .unknown: return nil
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
            case .sourcePort, .unknown: false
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
