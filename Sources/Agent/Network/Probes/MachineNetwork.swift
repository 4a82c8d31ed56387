import LaunchModel

/// A machine's interfaces and packet filter. It works out which packets a path needs, and finds the setting that stops one.
struct MachineNetwork: Sendable {
    /// An IPv4 address of an interface.
    struct Link: Sendable {
        var name: String
        var address: IPAddress
        var prefix: Int
    }

    /// An address at which visitors may call, and its interface.
    struct Gate: Equatable, Sendable {
        var interface, address: String

        var isSix: Bool { address.contains(":") }
    }

    enum Obstacle: Equatable, Sendable {
        case forwardingOff
        case rule(FirewallRule)
    }

    private static let loopback = "lo"
    /// No visitor arrives at an interface whose name begins with one of these.
    private static let innerPrefixes = ["gulp", "br-", "virbr"] + Ruleset.engineBridges
    /// Stands for the port that the kernel chooses for a caller.
    private static let callersPort = 45_000
    /// The calls to this many of the node's runs stand for all.
    private static let mostRuns = 8

    var ruleset: Ruleset
    /// The node's address.
    var own: IPAddress?
    var isTunnelled = false
    var forwards = true
    var links: [Link] = []
    /// The public addresses of IPv6.
    var sixGates: [Gate] = []
    /// The name of VXLAN's interface.
    var overlay: String?

    private static func isOuter(_ name: String) -> Bool {
        name != loopback && !innerPrefixes.contains { name.hasPrefix($0) }
    }

    private var outerLinks: [Link] { links.filter { Self.isOuter($0.name) } }

    private func only(_ address: IPAddress?) -> AddressSet { address.map { AddressSet(of: $0) } ?? AddressSet() }

    private var uplink: String { (outerLinks.first { $0.address == own } ?? outerLinks.first)?.name ?? "" }

    private func attachment(to address: IPAddress?) -> Link? {
        guard let address else { return nil }
        return links.first { IPRange(around: $0.address, prefix: $0.prefix).contains(address) }
    }

    private func interface(to address: IPAddress?, by passage: Probe.Destination.Passage) -> String {
        if address?.isLoopback == true || links.contains(where: { $0.address == address }) { return Self.loopback }
        return switch passage {
        case .overlay: overlay ?? uplink
        case .betweenNodes where isTunnelled: NetworkSettings.interface
        case .betweenNodes, .direct: attachment(to: address)?.name ?? uplink
        }
    }

    /// Returns the setting of this machine that stops a probe's packets or their answers.
    func obstacle(to probe: Probe) -> Obstacle? {
        guard let destination = probe.destination else { return nil }
        let exit = interface(to: destination.address, by: destination.passage)
        var packet = Packet(
            source: only(probe.origin?.address ?? attachment(to: destination.address)?.address ?? own),
            destination: only(destination.address), sourcePort: Self.callersPort, destinationPort: destination.port,
            input: probe.origin.map { interface(to: $0.address, by: .direct) }, output: exit, isUDP: destination.isUDP,
            isTranslated: destination.isTranslated)
        if probe.way.hop == .tunnel { return obstacle(toTunnelWith: destination.address) }
        var packets = [packet]
        if exit == Self.loopback {
            (packet.input, packet.output) = (packet.input ?? exit, nil)
            packets = probe.origin == nil ? packets + [packet] : [packet]
        }
        // VXLAN sends no answers. Each node sends to the same port of the other.
        let isOneWay = probe.way.hop == .overlay
        return obstacle(among: packets + (isOneWay ? [] : packets.map(\.answer)))
            ?? (exit == NetworkSettings.interface ? obstacle(toTunnelWith: destination.address) : nil)
            ?? (isOneWay ? obstacle(toOverlayFrom: destination.address) : nil)
    }

    /// Returns the settings that would stop other nodes' calls to this one.
    func barriers(in observation: NodeObservation) -> [(hop: NetworkPath.Hop, obstacle: Obstacle)] {
        guard let peer = observation.neighbours.lazy.compactMap({ IPAddress($0.target.host) }).first else { return [] }
        func obstacle(toCallAt port: Int, of container: IPAddress?, by passage: Probe.Destination.Passage)
            -> Obstacle?
        {
            let packet = Packet(
                source: only(peer), destination: only(container ?? own), sourcePort: Self.callersPort,
                destinationPort: port,
                input: interface(to: peer, by: passage), output: container.map { interface(to: $0, by: .direct) },
                isTranslated: container != nil)
            return self.obstacle(among: [packet, packet.answer])
        }
        let ofRuns = observation.runs.filter { !$0.ports.isEmpty }.prefix(Self.mostRuns).compactMap { run in
            run.ports.min { $0.key < $1.key }.flatMap { outer, inner in
                // A container without names has no known address, so nothing can be said about it.
                run.origin == nil && outer != inner
                    ? nil : obstacle(toCallAt: inner, of: run.origin?.address, by: .betweenNodes)
            }
        }
        let found: [(NetworkPath.Hop, Obstacle?)] = [
            (.route, ofRuns.first),
            (.tunnel, isTunnelled ? self.obstacle(toTunnelWith: peer) : nil),
            (.overlay, self.obstacle(toOverlayFrom: peer)),
            (
                .agent,
                observation.agentPort == 0 ? nil : obstacle(toCallAt: observation.agentPort, of: nil, by: .direct)
            ),
        ]
        return found.compactMap { hop, obstacle in obstacle.map { (hop: hop, obstacle: $0) } }
    }

    /// The machine's addresses, and the subnets of all its containers, also of its owner's.
    var ownAddresses: AddressSet {
        var all = AddressSet()
        for link in links {
            let prefix = Self.isOuter(link.name) ? 32 : link.prefix
            all.formUnion(AddressSet(of: IPRange(around: link.address, prefix: prefix)))
        }
        for gate in sixGates { all.formUnion(AddressSet(of: gate.address)) }
        return all
    }

    /// Returns the addresses and interfaces at which visitors reach an ingress node that listens at these IP addresses.
    func gates(to hosts: [String]) -> [Gate] {
        let four: [Gate] = outerLinks.map { Gate(interface: $0.name, address: $0.address.description) }
        let all: [Gate] = four + sixGates.filter { Self.isOuter($0.interface) }
        return all.filter { gate in
            hosts.contains(gate.isSix ? "::" : "0.0.0.0")
                || hosts.contains { AddressSet(of: $0) == AddressSet(of: gate.address) }
        }
    }

    /// Returns the rule that drops the ingress node's answers to all visitors of a port.
    func dropOfAnswers(from port: Int, at gate: Gate) -> FirewallRule? {
        let packet = Packet(
            source: AddressSet(), destination: AddressSet(of: gate.address), sourcePort: Self.callersPort,
            destinationPort: port, input: gate.interface, output: nil, isVisitors: true, isSix: gate.isSix)
        return packet.answer.drop(in: ruleset)
    }

    /// Both ends keep sending from WireGuard's port, so a firewall takes the peer's packets for answers.
    private func obstacle(toTunnelWith peer: IPAddress?) -> Obstacle? {
        let packet = Packet(
            source: only(own), destination: only(peer), sourcePort: NetworkSettings.port,
            destinationPort: NetworkSettings.port,
            input: nil, output: interface(to: peer, by: .direct), isUDP: true)
        return obstacle(among: [packet, packet.answer])
    }

    private func obstacle(toOverlayFrom peer: IPAddress?) -> Obstacle? {
        guard let overlay else { return nil }
        let outer = Packet(
            source: only(peer), destination: only(own), sourcePort: Self.callersPort,
            destinationPort: ContainerSubnet.port,
            input: interface(to: peer, by: .betweenNodes), output: nil, isUDP: true)
        let bridge = links.first { $0.name.hasPrefix(ContainerSubnet.bridgePrefix) }
        let inner = bridge.map {
            Packet(
                source: AddressSet(), destination: AddressSet(), sourcePort: Self.callersPort,
                destinationPort: Self.callersPort,
                input: overlay, output: $0.name)
        }
        return obstacle(among: [outer] + (inner.map { [$0] } ?? []))
    }

    private func obstacle(among packets: [Packet]) -> Obstacle? {
        if !forwards, packets.contains(where: \.isForwarded) { return .forwardingOff }
        for packet in packets {
            if let rule = packet.drop(in: ruleset) { return .rule(rule) }
        }
        return nil
    }
}
