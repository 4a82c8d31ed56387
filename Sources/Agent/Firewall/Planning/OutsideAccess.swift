import LaunchModel

/// Works out whom the owner's firewall lets reach a port.
///
/// The kernel translates the address of a published port before it consults the rules for arriving packets, and so never
/// does. The owner means those rules for all ports of the machine, so we apply them.
struct OutsideAccess {
    let ruleset: Ruleset
    let facts: HostFacts
    /// Whether our rules carry the admitted callers of a published port past a default that drops forwarded packets.
    ///
    /// They do if the owner has opened the port in a firewall that is closed otherwise, or if that default is Docker's. In
    /// other firewalls the default may be all that closes the port.
    let opensForwarding: Bool

    init(_ ruleset: Ruleset, _ facts: HostFacts) {
        self.ruleset = ruleset
        self.facts = facts
        func closed(_ hook: Ruleset.Hook) -> [Ruleset.Table] {
            ruleset.filters(at: hook).filter { $0.filters(isSix: false) && $0.closingPlace(in: $1) != nil }.map(\.table)
        }
        // Docker makes no chain through nft, also if it shares the owner's table.
        let isDockers = closed(.forward).allSatisfy { $0.tool != .nft && $0.chain("DOCKER-USER") != nil }
        opensForwarding = !closed(.input).isEmpty || isDockers
    }

    /// The interfaces that the owner's rules name, the more exact ones first.
    var namedInterfaces: [String] {
        var names: Set<String> = []
        for table in ruleset.tables where table.isOwners {
            for test in table.chains.filter({ !$0.isEngines }).flatMap(\.rules).flatMap(\.branches).flatMap(\.tests) {
                if case .arrivesAt(let some) = test.condition { names.formUnion(some) }
            }
        }
        let inner = ["lo", "gulp*"] + facts.engineBridges
        return names.filter { name in name.isInterfaceName && !inner.contains { $0.covers(interface: name) } }
            .sorted { ($0.hasSuffix("*") ? 1 : 0, $1.count, $0) < ($1.hasSuffix("*") ? 1 : 0, $0.count, $1) }
    }

    /// Returns the IPv4 addresses that may call a published port through an interface.
    func callers(ofPublished port: NetworkPort, at interface: String) -> AddressSet {
        let packet = TracedPacket(
            sources: .everybody(isSix: false), destination: facts.address.map { AddressSet(of: $0) } ?? AddressSet(),
            port: port,
            arrivesAt: interface)
        return arrival(of: packet, forwarding(packet)).drops.reduce(packet.sources) { $0.subtracting($1.sources) }
    }

    /// Returns the IPv6 addresses that may call a port of the machine through an interface.
    func sixCallers(of port: NetworkPort, at interface: String) -> AddressSet {
        let packet = TracedPacket(
            sources: .everybody(isSix: true), destination: AddressSet(), port: port, isSix: true, arrivesAt: interface)
        return arrival(of: packet, []).drops.reduce(packet.sources) { $0.subtracting($1.sources) }
    }

    func exposure(to packet: TracedPacket) -> PortExposure {
        let forwarded = forwarding(packet)
        let (drops, isCertain) = arrival(of: packet, forwarded)
        let later = forwarded.filter { $0.verdict == .drop && !($0.isDefault && opensForwarding) }
        return PortExposure(of: packet.sources, drops: drops + later, isCertain: isCertain)
    }

    /// Returns the callers that the owner admits to all ports, as by `ufw allow from ADDRESS`, if nobody else gets in.
    func trustedCallers(aloneAdmittedTo packet: TracedPacket) -> AddressSet? {
        // Port 0 stands for one that no rule names.
        var unnamed = packet
        unnamed.port.number = 0
        guard case .limited = exposure(to: packet), case .limited = exposure(to: unnamed) else { return nil }
        var trusted = packet.sources
        for drop in arrival(of: unnamed, []).drops { trusted.subtract(drop.sources) }
        var others = packet
        others.sources.subtract(trusted)
        guard case .closed(_, true) = exposure(to: others) else { return nil }
        return trusted
    }

    /// A rule for forwarded packets that names the port or the caller opens it too, as `ufw route allow` does.
    private func arrival(of packet: TracedPacket, _ forwarded: [Trace.Ending]) -> (
        drops: [Trace.Ending], isCertain: Bool
    ) {
        let traces = (ruleset.filters(at: .prerouting) + ruleset.filters(at: .input)).map {
            Trace(packet, through: $1, of: $0)
        }
        let opened = forwarded.filter { $0.verdict == .accept && $0.isChosen }.reduce(AddressSet()) {
            $0.union($1.sources)
        }
        var drops = traces.flatMap(\.endings).filter { $0.verdict == .drop }
        for index in drops.indices { drops[index].sources.subtract(opened) }
        return (drops, traces.contains { $0.certainDrop != nil } || !traces.contains(where: \.isUncertain))
    }

    /// Returns nothing unless the port leads to a running container.
    private func forwarding(_ packet: TracedPacket) -> [Trace.Ending] {
        guard !packet.isSix, let mapping = facts.mappings.first(where: { $0.port == packet.port }),
            let bridge = facts.bridge(of: mapping.container)
        else { return [] }
        var translated = packet
        translated.destination = AddressSet(of: mapping.container)
        translated.port.number = mapping.inside
        translated.leavesBy = bridge.name
        translated.isForMachine = false
        translated.isTranslated = true
        return ruleset.filters(at: .forward).flatMap { Trace(translated, through: $1, of: $0).endings }
    }
}

extension String {
    /// Whether it is safe between quotes in a script of nft.
    var isInterfaceName: Bool {
        let stem = (hasSuffix("*") ? dropLast() : self[...]).utf8
        return (1...15).contains(stem.count)
            && stem.allSatisfy { (33...126).contains($0) && !"\"\\*".utf8.contains($0) }
    }
}
