import LaunchModel
import LocalNode

/// The table of nftables that leads connections from virtual addresses to instances.
struct NameRules: Hashable {
    /// The facts about this node that are not in the store.
    struct Node {
        var name: String
        /// The addresses of nodes that are this machine's own.
        var localAddresses: Set<IPAddress> = []
        /// The addresses of metadata services.
        var closedAddresses: Set<IPAddress> = []
        /// Whether the node's own address is on loopback.
        var isOnLoopback = false
        /// The address of each running container on the engine's bridge.
        var containers: [InstanceID: IPAddress] = [:]
        /// nil while the node has no subnet.
        var overlay: OverlayPlan?
    }

    /// Ports of this node, and the only other nodes that may call them.
    struct Fence: Hashable {
        var ports: Set<NetworkPort> = []
        var callers: Set<IPAddress> = []
    }

    private(set) var services: [IPAddress: NameService] = [:]
    /// For each virtual address, the lost nodes to which it no longer leads, and their subnets.
    private(set) var abandoned: [IPAddress: [String]] = [:]
    /// The only destinations of each virtual address that leads to a primary.
    private(set) var exclusive: [IPAddress: NameService.Primary] = [:]
    /// By organisation.
    private(set) var fences: [String: Fence] = [:]
    private(set) var gates = DirectAccessRules()
    private let overlay: OverlayPlan?
    /// Whether a container is in a subnet, which need not be the node's present one.
    private let usesSubnet: Bool

    init(_ state: NameState, on node: Node) {
        overlay = node.overlay
        usesSubnet = state.usesSubnet
        for (instance, member) in state.members where !member.privatePorts.isEmpty {
            let organisation = state.records[instance.assembly]?.organisation ?? ""
            fences[organisation, default: Fence()].ports.formUnion(member.privatePorts)
        }
        let own = state.own
        // An assembly with a local container outside the subnet does not rely on the overlay's probes. They bypass this
        // node's forwarding rules, and those rules may be the reason why that container got no address in the subnet.
        let withOutsiders = Set(state.members.filter { $1.seat != nil && $1.seat?.address == nil }.keys.map(\.assembly))
        for (assembly, record) in state.visible {
            fences[record.organisation]?.callers.formUnion(record.hosts.compactMap(state.address))
            let circles = own[assembly] == nil ? [:] : AccessGroup.all(of: assembly, in: state)
            let proved = withOutsiders.contains(assembly) ? [] : state.proved ?? []
            for component in record.components {
                guard let address = state.addresses["\(component.name).\(assembly)"] else { continue }
                let circle = circles[component.name]
                if let circle { gates.add(component, of: assembly, circle: circle, in: state, on: node) }
                if let service = NameService(component, circle: circle, proved: proved, in: state, on: node) {
                    services[address] = service
                    if component.isExclusive == true { exclusive[address] = service.primary }
                }
                let lost = Self.lostPlaces(of: component, in: record, state, node)
                if !lost.isEmpty, !component.targets.isEmpty { abandoned[address] = lost }
            }
        }
    }

    private static func lostPlaces(
        of component: NameRecord.Component, in record: NameRecord, _ state: NameState, _ node: Node
    ) -> [String] {
        // Leave out an address that a live target or this machine also has. Two nodes may share an address, and a node may
        // count as lost while its runs still answer.
        let lost = Set((record.lostHosts ?? []).compactMap(state.address))
            .subtracting(component.targets.compactMap { state.address(ofHost: $0.host) }).subtracting(
                node.localAddresses)
        guard !lost.isEmpty else { return [] }
        let subnets = (node.overlay?.peers ?? [:]).values.filter { lost.contains($0.host) }.map(\.subnet)
        return lost.sorted().map(\.description) + subnets.sorted().map(\.description)
    }

    /// The input of `nft -f` that deletes a table.
    static func removal(of table: String, family: String = "inet") -> String {
        "table \(family) \(table)\ndelete table \(family) \(table)\n"
    }

    /// The input of `nft -f` that replaces the table in one transaction. Open connections keep their destinations.
    func script(table: String) -> String { Self.replacing(table, family: "inet", chains) }

    /// The same for the frames within a bridge; nil if networks keep no containers of this node apart.
    func bridgeScript(table: String) -> String? {
        let chain = FilterChain("networks", hook: "filter hook forward priority -220", gates.bridged)
        return gates.bridged.isEmpty ? nil : Self.replacing(table, family: "bridge", [chain])
    }

    /// The input of `nft -f` that gives a table exactly these chains.
    static func replacing(_ table: String, family: String, _ chains: [FilterChain]) -> String {
        removal(of: table, family: family)
            + (["table \(family) \(table) {"] + chains.flatMap(\.lines) + ["}\n"]).joined(separator: "\n")
    }

    private var chains: [FilterChain] {
        let all = services.sorted { $0.key < $1.key }
        var chains = all.flatMap { $0.value.chains(at: $0.key) }
        func chain(_ name: String, hook: String? = nil, _ rules: [String]) {
            chains.append(.init(name, hook: hook, rules))
        }
        chain("translate", rule(over: all.map { "\($0.key) : jump to_\($0.key.bits)" }) { "ip daddr vmap \($0)" })
        chain("zones", all.flatMap { $0.value.zoneRules(at: $0.key) })
        chain("refuse", ["meta l4proto tcp reject with tcp reset", "reject"])

        // Only this machine's processes and containers may use the addresses.
        let isVirtual = "ip daddr \(Naming.range)"
        for (hook, match) in [("output", isVirtual), ("prerouting", "\(isVirtual) meta iifkind \"bridge\"")] {
            chain("zones_\(hook)", hook: "filter hook \(hook) priority -300", ["\(match) meta l4proto udp jump zones"])
            chain("translate_\(hook)", hook: "nat hook \(hook) priority -110", ["\(match) jump translate"])
        }
        // The kernel translates at priority -100, so these see only packets that have no destination.
        // A connection to a lost node is reset at its next packet, so that the client need not wait for TCP's timeouts.
        let toLostNodes = abandoned.sorted { $0.key < $1.key }.map { address, lost in
            "ct original ip daddr \(address) ip daddr { \(lost.joined(separator: ", ")) } jump refuse"
        }
        // A connection to a former primary is reset at its next packet too.
        let toFormerPrimaries = exclusive.sorted { $0.key < $1.key }.map { address, primary in
            "ct direction original ct original ip daddr \(address) \(primary.mismatch) jump refuse"
        }
        let resets = toLostNodes + toFormerPrimaries
        for hook in ["output", "forward"] {
            chain("refuse_\(hook)", hook: "filter hook \(hook) priority -10", ["\(isVirtual) jump refuse"] + resets)
        }
        // Answers must come back through this node, also from a container on the caller's own bridge.
        chain("answers", hook: "nat hook postrouting priority 90", ["ct original \(isVirtual) masquerade"])
        let fenceRules = fences.sorted { $0.key < $1.key }.flatMap(\.value.rules)
        if !fenceRules.isEmpty { chain("fences", hook: "filter hook prerouting priority -150", fenceRules) }
        if !gates.routed.isEmpty { chain("networks", hook: "filter hook forward priority -25", gates.routed) }
        if usesSubnet { chains.append(OverlayPlan.closingSubnets) }
        return chains + (overlay?.chains(gates: gates.leaving) ?? [])
    }
}

extension NameRules.Node {
    func has(_ address: IPAddress?) -> Bool { address.map(localAddresses.contains) ?? false }

    /// A worker names its own address. It must not lead a component to the caller's loopback or to a cloud's metadata.
    func mayCall(_ address: IPAddress) -> Bool {
        let isLinkLocal = address.bits >> 16 == 0xA9FE
        if isLinkLocal || closedAddresses.contains(address) { return false }
        return address.isLoopback ? isOnLoopback : !address.isVirtual && address.bits >> 24 != 0
    }
}

extension NameRules.Fence {
    /// The rules drop packets instead of refusing them, so that a caller whose node is not yet known here tries again by
    /// itself.
    fileprivate var rules: [String] {
        let list = ports.sorted().map(\.element).joined(separator: ", ")
        let match = "iif != lo ct state new meta l4proto . th dport { \(list) } fib daddr type local"
        let known = callers.sorted().map(\.description).joined(separator: ", ")
        return (callers.isEmpty ? [] : ["\(match) ip saddr { \(known) } accept"]) + ["\(match) drop"]
    }
}
