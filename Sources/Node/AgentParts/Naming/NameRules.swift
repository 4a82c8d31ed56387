import LaunchModel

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
    }

    struct Destination: Hashable, CustomStringConvertible {
        var address: IPAddress
        /// nil keeps the port that was called.
        var port: Int?

        var description: String { "\(address)" + (port.map { ":\($0)" } ?? "") }
    }

    /// The destinations of one virtual address.
    struct Service: Hashable {
        var ports: [NetworkPort: [Destination]] = [:]
        var otherPorts: [Destination] = []
    }

    /// Ports of this node, and the only other nodes that may call them.
    struct Fence: Hashable {
        var ports: Set<NetworkPort> = []
        var callers: Set<IPAddress> = []
    }

    private(set) var services: [IPAddress: Service] = [:]
    /// For each virtual address, the lost nodes to which it no longer leads.
    private(set) var abandoned: [IPAddress: [IPAddress]] = [:]
    /// The only destinations of each virtual address that leads to a primary.
    private(set) var exclusive: [IPAddress: Service] = [:]
    /// By organisation.
    private(set) var fences: [String: Fence] = [:]

    init(_ state: NameState, on node: Node) {
        for (instance, member) in state.members where !member.privatePorts.isEmpty {
            let organisation = state.records[instance.assembly]?.organisation ?? ""
            fences[organisation, default: Fence()].ports.formUnion(member.privatePorts)
        }
        for (assembly, record) in state.visible {
            fences[record.organisation]?.callers.formUnion(record.hosts.compactMap(state.address))
            for component in record.components {
                guard let address = state.addresses["\(component.name).\(assembly)"] else { continue }
                var service = Service()
                for target in component.targets {
                    service.add(target, at: state.address(ofHost: target.host), on: node)
                }
                if service != Service() { services[address] = service }
                if service != Service(), component.isExclusive == true { exclusive[address] = service }
                // Two nodes may share an address, and a node may be lost while its runs answer.
                let lost = Set((record.lostHosts ?? []).compactMap(state.address))
                    .subtracting(component.targets.compactMap { state.address(ofHost: $0.host) }).subtracting(
                        node.localAddresses)
                if !lost.isEmpty, !component.targets.isEmpty { abandoned[address] = lost.sorted() }
            }
        }
    }

    /// The input of `nft -f` that deletes a table.
    static func removal(of table: String) -> String { "table inet \(table)\ndelete table inet \(table)\n" }

    /// The input of `nft -f` that replaces the table in one transaction. Open connections keep their destinations.
    func script(table: String) -> String {
        let all = services.sorted { $0.key < $1.key }
        var lines = ["table inet \(table) {"]
        func chain(_ name: String, hook: String? = nil, _ rules: [String]) {
            lines += ["chain \(name) {"] + (hook.map { ["type \($0);"] } ?? []) + rules + ["}"]
        }
        for (address, service) in all { chain("to_\(address.bits)", service.rules) }
        let jumps = all.map { "\($0.key) : jump to_\($0.key.bits)" }.joined(separator: ", ")
        chain("translate", all.isEmpty ? [] : ["ip daddr vmap { \(jumps) }"])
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
            "ct original ip daddr \(address) ip daddr { \(lost.map(\.description).joined(separator: ", ")) } jump refuse"
        }
        // So is one to a former primary.
        let toFormerPrimaries = exclusive.sorted { $0.key < $1.key }.map { address, service in
            "ct direction original ct original ip daddr \(address) \(service.mismatch) jump refuse"
        }
        let resets = toLostNodes + toFormerPrimaries
        for hook in ["output", "forward"] {
            chain("refuse_\(hook)", hook: "filter hook \(hook) priority -10", ["\(isVirtual) jump refuse"] + resets)
        }
        // Answers must come back through this node, also from a container on the caller's own bridge.
        chain("answers", hook: "nat hook postrouting priority 90", ["ct original \(isVirtual) masquerade"])
        let fenceRules = fences.sorted { $0.key < $1.key }.flatMap(\.value.rules)
        if !fenceRules.isEmpty { chain("fences", hook: "filter hook prerouting priority -150", fenceRules) }
        return Self.removal(of: table) + (lines + ["}\n"]).joined(separator: "\n")
    }
}

extension NameRules.Service {
    fileprivate mutating func add(_ target: NameRecord.Target, at host: IPAddress?, on node: NameRules.Node) {
        // The kernel translates a connection only once, so the engine's published port does not lead to a container
        // of this machine. If that is another agent's, the table of that agent has it.
        let isDirect = target.isOnBridge == true && (target.node == node.name || node.has(host))
        let container = target.node == node.name ? node.containers[target.instance] : nil
        guard let address = isDirect ? container : host, isDirect || node.mayCall(address) else { return }
        guard let numbers = target.ports else { return otherPorts.append(.init(address: address)) }
        for (text, number) in numbers.sorted(by: { $0.key < $1.key }) {
            guard let port = NetworkPort(text), (1...65_535).contains(number) else { continue }
            ports[port, default: []].append(.init(address: address, port: isDirect ? port.number : number))
        }
    }

    /// Each rule takes its share of the connections that the rules before it have left.
    fileprivate var rules: [String] {
        let named = ports.sorted { $0.key < $1.key }.map { ("\($0.key.protocolName) dport \($0.key.number)", $0.value) }
        return (named + [("meta l4proto { tcp, udp }", otherPorts)]).flatMap { match, destinations in
            destinations.enumerated().map { index, destination -> String in
                let left = destinations.count - index
                return "\(match) \(left > 1 ? "numgen random mod \(left) 0 " : "")dnat ip to \(destination)"
            }
        }
    }

    /// Matches the packets that go to none of its destinations.
    fileprivate var mismatch: String {
        if let whole = otherPorts.first { return "ip daddr != \(whole.address)" }
        let places = Set(ports.values.joined().map { "\($0.address) . \($0.port ?? 0)" }).sorted()
        return "meta l4proto { tcp, udp } ip daddr . th dport != { \(places.joined(separator: ", ")) }"
    }

    /// A UDP socket that keeps sending would keep its destination for ever. The kernel tracks each zone apart, so a zone
    /// that changes with the destinations makes it choose again.
    fileprivate func zoneRules(at address: IPAddress) -> [String] {
        let destinations = ports.filter(\.key.isUDP).sorted { $0.key < $1.key }.flatMap(\.value) + otherPorts
        guard !destinations.isEmpty else { return [] }
        let zone = destinations.map(\.description).joined(separator: " ").stableHash % 65_535 + 1
        return ["ip daddr \(address) ct original zone set \(zone)"]
    }
}

extension NameRules.Node {
    fileprivate func has(_ address: IPAddress?) -> Bool { address.map(localAddresses.contains) ?? false }

    /// A worker names its own address. It must not lead a component to the caller's loopback or to a cloud's metadata.
    fileprivate func mayCall(_ address: IPAddress) -> Bool {
        let isLinkLocal = address.bits >> 16 == 0xA9FE
        if isLinkLocal || closedAddresses.contains(address) { return false }
        return address.isLoopback ? isOnLoopback : !address.isVirtual && address.bits >> 24 != 0
    }
}

extension NameRules.Fence {
    /// They drop, so that a caller whose node is not yet known here tries again by itself.
    fileprivate var rules: [String] {
        let list = ports.sorted().map { "\($0.protocolName) . \($0.number)" }.joined(separator: ", ")
        let match = "iif != lo ct state new meta l4proto . th dport { \(list) } fib daddr type local"
        let known = callers.sorted().map(\.description).joined(separator: ", ")
        return (callers.isEmpty ? [] : ["\(match) ip saddr { \(known) } accept"]) + ["\(match) drop"]
    }
}
