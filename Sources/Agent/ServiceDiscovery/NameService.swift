import LaunchModel
import LocalNode

/// The destinations of one virtual address.
struct NameService: Hashable {
    struct Destination: Hashable, CustomStringConvertible {
        var address: IPAddress
        /// nil keeps the port that was called.
        var port: Int?

        var description: String { "\(address)" + (port.map { ":\($0)" } ?? "") }
    }

    /// All addresses and ports at which the only target is reached. They stay the same while that target stays.
    struct Primary: Hashable {
        var addresses: Set<IPAddress>
        var ports: Set<Destination>

        /// Matches the packets that go to none of them.
        var mismatch: String {
            (rule(over: addresses.map(\.description)) { "ip daddr != \($0)" }
                + rule(over: ports.map { "\($0.address) . \($0.port ?? 0)" }) {
                    "meta l4proto { tcp, udp } ip daddr . th dport != \($0)"
                }).joined(separator: " ")
        }
    }

    /// The destinations for one kind of caller.
    private struct Paths: Hashable {
        var ports: [NetworkPort: [Destination]] = [:]
        var otherPorts: [Destination] = []

        /// Each rule takes its share of the connections that the rules before it have left.
        ///
        /// - Parameter others: matches the packets for ``otherPorts``.
        func rules(others: String) -> [String] {
            let named = ports.sorted { $0.key < $1.key }.filter { $0.value != otherPorts }
                .map { ("\($0.key.protocolName) dport \($0.key.number)", $0.value) }
            return (named + [(others, otherPorts)]).flatMap { match, destinations in
                destinations.enumerated().map { index, destination -> String in
                    let left = destinations.count - index
                    return "\(match) \(left > 1 ? "numgen random mod \(left) 0 " : "")dnat ip to \(destination)"
                }
            }
        }

        var forUDP: [Destination] { ports.filter(\.key.isUDP).sorted { $0.key < $1.key }.flatMap(\.value) + otherPorts }
    }

    /// The destinations for all callers, and for the callers that the ``AccessGroup`` admits to all ports.
    private var declared = Paths(), whole = Paths()
    private let circle: AccessGroup?

    /// Returns nil if it leads nowhere.
    ///
    /// - Parameters:
    ///   - circle: nil if no caller of this node reaches more than the declared ports.
    ///   - proved: the subnets in which its declared ports are called at the containers' own addresses.
    init?(
        _ component: NameRecord.Component, circle: AccessGroup?, proved: Set<ContainerSubnet>, in state: NameState,
        on node: NameRules.Node
    ) {
        self.circle = circle
        for target in component.targets { add(target, in: state, on: node, proved: proved) }
        if declared == Paths(), whole == Paths() { return nil }
    }

    private mutating func add(
        _ target: NameRecord.Target, in state: NameState, on node: NameRules.Node, proved: Set<ContainerSubnet>
    ) {
        let host = state.address(ofHost: target.host)
        // The kernel translates a connection only once, so the engine's published port does not lead to a container
        // of this machine. If that is another agent's, the table of that agent has it.
        let isDirect = target.isOnBridge == true && (target.node == node.name || node.has(host))
        let container = target.node == node.name ? node.containers[target.instance] : nil
        guard let address = isDirect ? container : host, isDirect || node.mayCall(address) else { return }
        guard let numbers = target.ports else { return declared.otherPorts.append(.init(address: address)) }
        let own = circle == nil ? nil : isDirect ? container : node.overlay?.address(target.address, on: target.node)
        let direct = own.map { Destination(address: $0) }
        // Undeclared ports are reached only at the container's own address, so they need not wait for a probe of the
        // overlay.
        if let direct { whole.otherPorts.append(direct) }
        let isProved = isDirect || own.map { proved.contains(ContainerSubnet(around: $0)) } == true
        for (text, number) in numbers.sorted(by: { $0.key < $1.key }) {
            guard let port = NetworkPort(text), (1...65_535).contains(number) else { continue }
            let mapped = Destination(address: address, port: isDirect ? port.number : number)
            declared.ports[port, default: []].append(mapped)
            whole.ports[port, default: []].append(isProved ? direct ?? mapped : mapped)
        }
    }

    var primary: Primary {
        Primary(
            addresses: Set((declared.otherPorts + whole.otherPorts).map(\.address)),
            ports: Set(declared.ports.values.joined()))
    }

    /// The last of them is `to_ADDRESS`. A packet that it leaves alone is refused later.
    func chains(at address: IPAddress) -> [FilterChain] {
        let name = "all_of_\(address.bits)"
        let toAll = whole.otherPorts.isEmpty ? [] : circle?.admitting("goto \(name)") ?? []
        let rules = (circle?.excluding("return") ?? []) + toAll + declared.rules(others: "meta l4proto { tcp, udp }")
        return (toAll.isEmpty ? [] : [.init(name, whole.rules(others: "meta l4proto { tcp, udp, icmp }"))])
            + [.init("to_\(address.bits)", rules)]
    }

    /// A UDP socket that keeps sending would keep its destination for ever. The kernel tracks each zone apart, so a zone
    /// that changes with the destinations makes it choose again.
    func zoneRules(at address: IPAddress) -> [String] {
        let destinations = declared.forUDP + (whole.otherPorts.isEmpty ? [] : whole.forUDP)
        guard !destinations.isEmpty else { return [] }
        let zone = destinations.map(\.description).joined(separator: " ").stableHash % 65_535 + 1
        return ["ip daddr \(address) ct original zone set \(zone)"]
    }
}
