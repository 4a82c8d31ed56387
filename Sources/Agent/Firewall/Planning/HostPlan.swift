import LaunchModel
import LocalNode

/// The table `gulp_host_…`. It is empty on a machine without a firewall whose container engine has all its rules.
struct HostPlan: Sendable {
    private static let marking = "ct mark set ct mark | \(Firewall.mark) accept"

    private let facts: HostFacts
    private let ruleset: Ruleset
    /// Whether a chain of the owner's drops by default.
    private let isClosed: Bool
    /// The rules for the callers of published ports from outside.
    private var outsideRules: [String] = []
    /// The ports that the engine's rules no longer lead to their containers.
    private(set) var lostMappings: [HostFacts.Mapping] = []
    /// The bridges whose masquerading rule is missing, so that their containers cannot call out.
    private(set) var lostBridges: [HostFacts.Bridge] = []
    /// Whether the owner's firewall drops anything that matters here.
    private(set) var hasFirewall: Bool
    /// Whether the other nodes may do more than strangers. Docker's own default for forwarded packets gives them no more.
    private(set) var needsNodes: Bool

    /// - Parameter lostBefore: a bridge stays lost while it is up. The engine's rules for a new container would hide the loss
    ///   of those for a builder.
    init(_ ruleset: Ruleset, _ facts: HostFacts, lostBefore: [HostFacts.Bridge] = []) {
        self.facts = facts
        self.ruleset = ruleset
        isClosed = [.input, .forward, .output].flatMap(ruleset.filters).contains { $0.closingPlace(in: $1) != nil }
        hasFirewall = isClosed
        let closesNode = [Ruleset.Hook.input, .output].flatMap(ruleset.filters).contains {
            $0.table.closingPlace(in: $0.chain) != nil
        }
        needsNodes = closesNode || !OutsideAccess(ruleset, facts).opensForwarding
        lostMappings = facts.mappings.filter(isLost).sorted { $0.port < $1.port }
        let masqueraded = facts.bridges.filter { facts.engineMasquerades || !facts.engineBridges.contains($0.name) }
        lostBridges = masqueraded.filter { lostBefore.contains($0) || isLost($0) }
        addOutsideRules()
    }

    var chains: [FilterChain] { (hasFirewall ? admitting : []) + translating }

    // MARK: The owner's firewall

    private mutating func addOutsideRules() {
        guard !facts.published.isEmpty else { return }
        let access = OutsideAccess(ruleset, facts)
        let (everybody, interfaces) = (AddressSet.everybody(isSix: false), access.namedInterfaces)
        let admission = access.opensForwarding ? Self.marking : "accept"
        for port in facts.published.sorted() {
            let usual = access.callers(ofPublished: port, at: "")
            var ways = interfaces.map {
                (match: "iifname \"\($0)\" ", callers: access.callers(ofPublished: port, at: $0))
            }
            if ways.allSatisfy({ $0.callers == usual }) { ways = [] }
            for (interface, callers) in ways + [("", usual)] {
                let match = "\(interface)meta l4proto \(port.protocolName) ct original proto-dst \(port.number)"
                guard callers != everybody else {
                    outsideRules.append("\(match) \(admission)")
                    continue
                }
                hasFirewall = true
                needsNodes = true
                outsideRules += rule(over: callers.ranges.map(Self.element)) {
                    "\(match) ip saddr \($0) \(admission)"
                }
                // Until the nodes are known, an ingress node's calls cannot be told from a stranger's.
                outsideRules.append("\(match) \(facts.nodes == nil ? "accept" : "goto closed")")
            }
        }
    }

    static func element(_ addresses: Range<UInt128>) -> String {
        let first = IPAddress(bits: UInt32(truncatingIfNeeded: addresses.lowerBound))
        let last = IPAddress(bits: UInt32(truncatingIfNeeded: addresses.upperBound) &- 1)
        return first == last ? "\(first)" : "\(first)-\(last)"
    }

    /// Returns a rule for each family of the other nodes' addresses.
    private func nodeRules(_ field: String, _ action: String) -> [String] {
        // A worker names its own address, and the system's check of one ends at a null character.
        let nodes = (facts.nodes ?? []).filter { !$0.utf8.contains(0) }
        return [("ip", false), ("ip6", true)].flatMap { family, isSix in
            rule(over: nodes.filter { $0.contains(":") == isSix }) {
                "\(family) \(field) \($0) \(action)"
            }
        }
    }

    private static func portRules(for ports: [ClosedRange<Int>]) -> [String] {
        let elements = RangeSet(ports.map { Range($0) }).ranges.map {
            $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound - 1)"
        }
        return rule(over: elements) { "meta l4proto { tcp, udp } th dport \($0) \(marking)" }
    }

    private static func portRules(for ports: Set<NetworkPort>) -> [String] {
        rule(over: ports.map(\.element)) { "meta l4proto . th dport \($0) \(marking)" }
    }

    /// The chains for the calls of the tunnel and of containers to the machine itself.
    private var innerCallers: [FilterChain] {
        let owners = OwnersPorts(ruleset, facts)
        var common: [String] = ["meta l4proto { icmp, ipv6-icmp } \(Self.marking)"]
        common += Self.portRules(for: facts.servicePorts) + Self.portRules(for: facts.published.union(facts.declared))
        common += owners.closingTrustedZone
        // A name may lead to any port of a process. The machine's resolver may be the containers' too.
        let byName = "ct original ip daddr \(Naming.range) \(Self.marking)"
        let fromContainers: [String] = [byName] + Self.portRules(for: [53...53])
        var fromTunnel: [String] = Self.portRules(for: facts.nodePorts) + Self.portRules(for: facts.listening.ofCluster)
        // Without the tunnel, these packets would arrive at that interface.
        fromTunnel += owners.rules(admittingAsAt: facts.uplink, Self.marking)
        return [
            FilterChain("from_inside", common),
            FilterChain("from_containers", fromContainers + ["goto from_inside"]),
            FilterChain("from_tunnel", fromTunnel + ["goto from_inside"]),
        ]
    }

    private var admitting: [FilterChain] {
        let inner = [NetworkSettings.interface, ContainerSubnet.overlayPrefix + "*"] + facts.bridgeNames
        func each(_ names: [String], _ side: String, _ action: String = Self.marking) -> [String] {
            names.map { "\(side) \"\($0)\" \(action)" }
        }
        // Skip reply packets: a connection is marked by the side that has opened it.
        let start = ["ct direction reply accept"]
        let toNode: [String] =
            each([NetworkSettings.interface], "iifname", "goto from_tunnel")
            + each([ContainerSubnet.overlayPrefix + "*"], "iifname")
            + each(facts.bridgeNames, "iifname", "goto from_containers")
        let toOurs = [false, true].flatMap { isUDP in
            rule(over: facts.published.filter { $0.isUDP == isUDP }.map { "\($0.number)" }) {
                "meta l4proto \(isUDP ? "udp" : "tcp") ct original proto-dst \($0) goto published"
            }
        }
        let forwarding = each(inner.filter { $0 != NetworkSettings.interface }, "iifname")
        let arriving = each([NetworkSettings.interface], "iifname") + nodeRules("saddr", Self.marking)
        let ownChains: [FilterChain] = [
            FilterChain("closed", ["ct state new drop"]),
            FilterChain("node_ports", Self.portRules(for: facts.nodePorts) + Self.portRules(for: facts.declared)),
            FilterChain("published", arriving + outsideRules),
            FilterChain("translated", toOurs),
            FilterChain(
                "input", hook: "filter hook input priority -400",
                start + toNode + nodeRules("saddr", "goto node_ports")),
            FilterChain(
                "output", hook: "filter hook output priority -190",
                start + each(inner, "oifname") + ["ip daddr \(Naming.range) \(Self.marking)"]
                    + nodeRules("daddr", "goto node_ports")),
            FilterChain(
                "forward", hook: "filter hook forward priority -400",
                start + forwarding
                    + each(facts.bridgeNames, "meta nfproto ipv4 ct status dnat oifname", "goto translated")),
            // A local call to a published port gets the container's address only by DNAT, at priority -100. This chain runs
            // after that, so it can mark the call's first packet.
            FilterChain(
                "output_translated", hook: "filter hook output priority -90",
                start + facts.bridges.map { "ct status dnat ip daddr \($0.subnet) \(Self.marking)" }),
        ]
        return innerCallers + ownChains
    }

    // MARK: The engine's rules

    private func translations(of packet: TracedPacket, at hook: Ruleset.Hook) -> [Trace.Ending] {
        ruleset.tables.filter { !$0.isGulps }.flatMap { table in
            table.chains.filter { $0.translates && $0.hook == hook }.flatMap {
                Trace(packet, through: $0, of: table).endings
            }
        }
    }

    /// A saved copy of the engine's rules may lead the port to an earlier container.
    private func isLost(_ mapping: HostFacts.Mapping) -> Bool {
        guard facts.bridge(of: mapping.container) != nil, let host = mapping.host ?? facts.address, !host.isLoopback
        else { return false }
        let packet = TracedPacket(sources: AddressSet(of: host), destination: AddressSet(of: host), port: mapping.port)
        return [Ruleset.Hook.prerouting, .output].contains { hook in
            !translations(of: packet, at: hook).contains {
                $0.verdict == .changeDestination("\(mapping.container):\(mapping.inside)")
            }
        }
    }

    private func isLost(_ bridge: HostFacts.Bridge) -> Bool {
        let packet = TracedPacket(
            sources: AddressSet(of: bridge.subnet), destination: AddressSet(), port: NetworkPort(443),
            arrivesAt: bridge.name,
            isForMachine: false)
        let served = translations(of: packet, at: .postrouting).filter { $0.verdict == .changeSource }
            .reduce(AddressSet()) { $0.union($1.sources) }
        return served.isEmpty
            || facts.containers.contains {
                bridge.subnet.contains($0) && served.intersection(AddressSet(of: $0)).isEmpty
            }
    }

    /// The NAT chains. DNAT comes before the engine's rules, which may be out of date. Masquerading comes after all other
    /// rules.
    private var translating: [FilterChain] {
        let ports = lostMappings.map { mapping in
            let host = mapping.host.map { "ip daddr \($0)" } ?? "ip daddr != 127.0.0.0/8 fib daddr type local"
            return
                "\(host) \(mapping.port.protocolName) dport \(mapping.port.number) dnat ip to \(mapping.container):\(mapping.inside)"
        }
        // Hairpin NAT: masquerade a caller that is on the same bridge as the container. Otherwise the container would answer
        // it directly, from an address that the caller has not called.
        let neighbours = Set(lostMappings.compactMap { facts.bridge(of: $0.container)?.subnet.description }).sorted()
            .map { "ct status dnat ip saddr \($0) ip daddr \($0) masquerade" }
        let leaving = lostBridges.map { "ip saddr \($0.subnet) ip daddr != { \($0.subnet), 224.0.0.0/4 } masquerade" }
        return [
            FilterChain("ports_prerouting", hook: "nat hook prerouting priority -105", ports),
            FilterChain("ports_output", hook: "nat hook output priority -105", ports),
            FilterChain("sources", hook: "nat hook postrouting priority 120", neighbours + leaving),
        ].filter { !$0.rules.isEmpty }
    }
}
