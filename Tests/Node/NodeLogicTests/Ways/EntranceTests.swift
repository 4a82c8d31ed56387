import LaunchModel
import Testing

@testable import AgentParts

@Suite struct EntranceTests {
    private let uplink = MachineNetwork.Gate(interface: "eth0", address: "203.0.113.1")

    /// Judges port 443 behind a filter of IPv4 that drops by default. 203.0.113.2 is another node.
    private func verdict(after rules: [String], at gates: [MachineNetwork.Gate]) -> String {
        let facts = HostFacts(nodes: ["203.0.113.2"])
        let access = OutsideAccess(filterTable(rules, closing: ["INPUT"]), facts)
        let exposures = gates.map { gate -> (gate: MachineNetwork.Gate, exposure: PortExposure) in
            let packet = TracedPacket(
                sources: AddressSet.everybody(isSix: gate.isSix).subtracting(facts.insiders),
                destination: AddressSet(of: gate.address), port: NetworkPort(443), isSix: gate.isSix,
                arrivesAt: gate.interface)
            return (gate: gate, exposure: access.exposure(to: packet))
        }
        switch EntranceVerdict(exposures) {
        case nil: return "none"
        case .open?: return "open"
        case .guarded?: return "guarded"
        case .closed?: return "closed"
        }
    }

    @Test(arguments: [
        ("-p tcp --dport 443", "open"),
        ("-p tcp --dport 22", "closed"),
        ("-s 198.51.100.7/32", "guarded"),
        ("-s 203.0.113.2/32", "closed"),
        ("-s 127.0.0.0/8", "closed"),
        ("-m set --match-set balancers src", "guarded"),
        ("-m connmark --mark 0x10000000/0x10000000 -m comment --comment gulp", "closed"),
    ])
    func aPortIsClosedOnlyIfNoStrangerGetsIn(match: String, expected: String) {
        #expect(verdict(after: ["INPUT \(match) -j ACCEPT"], at: [uplink]) == expected)
    }

    @Test func anotherInterfaceCountsAndIPv6AloneDoesNot() {
        let vpn = MachineNetwork.Gate(interface: "vpn0", address: "100.64.0.1")
        let six = MachineNetwork.Gate(interface: "eth0", address: "2001:db8::1")
        #expect(verdict(after: ["INPUT -i vpn0 -j ACCEPT"], at: [uplink, vpn]) == "guarded")
        #expect(verdict(after: [], at: [uplink, six]) == "closed")
        #expect(verdict(after: [], at: [six]) == "open")
        #expect(verdict(after: [], at: []) == "none")
    }
}
