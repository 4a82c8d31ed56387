import LaunchModel
import Testing

@testable import Agent

@Suite struct InboundTrafficTests {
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
        switch InboundVerdict(exposures) {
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

    @Test func theCallersOfAPortAreThoseWithAConnection() {
        let table = """
              sl  local_address rem_address   st tx_queue
               0: 00000000:01BB 00000000:0000 0A 00000000:00000000
               1: 017100CB:01BB 076433C6:C001 01 00000000:00000000
               2: 0100007F:C002 0100007F:01BB 06 00000000:00000000
               3: 017100CB:C003 086433C6:01BB 01 00000000:00000000
               4: 017100CB:0016 096433C6:C004 01 00000000:00000000
               5: 00000000000000000000000001000000:01BB 00000000000000000000000001000000:C005 01 00000000:00000000
               6: 017100CB:01BB 0A6433:C006 01
            """
        let expected: [UInt128] = ["198.51.100.7", "::1"].compactMap { (text: String) in
            AddressSet(of: text).ranges.first?.lowerBound
        }
        #expect(KernelTables.callers(of: 443, in: Array(table.utf8)) == expected)
    }

    @Test(arguments: [
        ("-p tcp --dport 22", true),
        ("-s 192.0.2.0/24 -p tcp --dport 443", false),
        ("-m set --match-set balancers src", false),
        ("-p tcp --dport 443", false),
    ])
    func anAddressThatMayCallAllPortsDoesNotOpenTheDoor(match: String, isAlone: Bool) {
        let rules: [String] = ["INPUT -s 198.51.100.7/32 -j ACCEPT", "INPUT \(match) -j ACCEPT"]
        let ruleset = filterTable(rules, closing: ["INPUT"])
        let packet = TracedPacket(
            sources: AddressSet.everybody(isSix: false), destination: AddressSet(of: uplink.address),
            port: NetworkPort(443), arrivesAt: uplink.interface)
        let expected: AddressSet? = isAlone ? AddressSet(of: "198.51.100.7") : nil
        #expect(OutsideAccess(ruleset, HostFacts()).trustedCallers(aloneAdmittedTo: packet) == expected)
    }

    @Test func theMachineAndTheNodesAreNoVisitors() {
        let rule = FirewallRule(
            table: Ruleset.Table(tool: .nft, family: "inet", name: "own"), chain: Ruleset.Chain(name: "in"), rule: nil)
        let insiders = HostFacts(nodes: ["203.0.113.2"]).insiders
        let callers: [String] = ["127.0.0.1", "::1", "203.0.113.2", "203.0.113.9", "198.51.100.7"]
        func counted(_ verdict: InboundVerdict, trusted: AddressSet) -> [String] {
            let visitors = verdict.visitors(trusted: trusted, insiders: insiders)
            return callers.filter { (caller: String) in !visitors.intersection(AddressSet(of: caller)).isEmpty }
        }
        #expect(counted(.closed(by: rule), trusted: AddressSet()).isEmpty)
        #expect(counted(.closed(by: rule), trusted: AddressSet(of: "203.0.113.0/24")) == ["203.0.113.9"])
        #expect(counted(.guarded(by: rule), trusted: AddressSet()) == ["203.0.113.9", "198.51.100.7"])
    }

    @Test func theCallersOfAClosedPortCountForAnHour() {
        let key = InboundTrafficLedger.Key(port: 443, isClosed: true)
        var ledger = InboundTrafficLedger(used: [key], at: 0)
        let minutes: [Int64] = [59, 60]
        let served = minutes.map { ledger.note(hasCaller: false, at: key, now: $0 * 60_000) }
        #expect(served == [true, false])
    }

    @Test func aGuardedPortsCallersCountThroughQuietDaysAndASingleTestDoesNot() {
        let key = InboundTrafficLedger.Key(port: 443, isClosed: false)
        var ledger = InboundTrafficLedger()
        let looks: [(minute: Int64, hasCaller: Bool)] = [
            (0, true), (1, true), (2, false), (30, true), (3_000, false), (20_000, false),
        ]
        let served = looks.map { ledger.note(hasCaller: $0.hasCaller, at: key, now: $0.minute * 60_000) }
        #expect(served == [true, true, false, true, true, false])
    }

    @Test func aUseOutlivesTheAgentAndEndsWhenThePortOpens() {
        let key = InboundTrafficLedger.Key(port: 443, isClosed: false)
        var ledger = InboundTrafficLedger(used: [key], at: 1_000_000)
        #expect(!ledger.needsLook(at: key, now: 1_000_001))
        #expect(ledger.needsLook(at: InboundTrafficLedger.Key(port: 443, isClosed: true), now: 1_000_001))
        ledger.forget(port: 443)
        #expect(ledger.used.isEmpty)
    }
}
