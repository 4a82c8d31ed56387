/// The packet filter's verdict on the visitors of an ingress node's port, over all addresses at which they may call.
enum InboundVerdict: Equatable, Sendable {
    case open
    /// This rule keeps some visitors out, or may do so. The owner may mean that, as for a load balancer.
    case guarded(by: FirewallRule)
    case closed(by: FirewallRule)

    /// Returns nil without a gate.
    init?(_ exposures: [(gate: MachineNetwork.Gate, exposure: PortExposure)]) {
        guard !exposures.isEmpty else { return nil }
        // Many visitors have no IPv6, so a port that is closed to IPv4 is closed.
        let four = exposures.filter { !$0.gate.isSix }
        let deciding: [PortExposure] = (four.isEmpty ? exposures : four).map { $0.exposure }
        let closing = deciding.compactMap { exposure -> FirewallRule? in
            if case .closed(let rule, true) = exposure { return rule }
            return nil
        }
        if let rule = closing.first, closing.count == deciding.count {
            self = .closed(by: rule)
        } else if let rule = exposures.compactMap({ $0.exposure.rule }).first {
            self = .guarded(by: rule)
        } else {
            self = .open
        }
    }

    /// Returns the addresses whose connections show that visitors get in.
    ///
    /// - Parameters:
    ///   - trusted: those that the owner admits to all ports. Another's connection to a closed port is older than the rule.
    ///   - insiders: the machine, its containers and the other nodes. They get in also where no visitor does.
    func visitors(trusted: AddressSet, insiders: AddressSet) -> AddressSet {
        if case .closed = self { return trusted.subtracting(insiders) }
        return AddressSet(0..<UInt128.max).subtracting(insiders)
    }
}
