import LaunchModel
import LocalNode
import SeededRandom
import Testing

@testable import Agent

@Suite struct TrialIsolationRulesTests {
    private let trial = TrialID(bits: 0x0000_1234)
    private let other = TrialID(bits: 0x0000_ABCD)
    private let address = IPAddress(bits: 0x0A00_0005)
    private var members = TrialMembers()

    private func instance(_ component: String, of id: TrialID? = nil) -> InstanceID {
        InstanceID(assembly: (id ?? trial).name(ofCopyOf: "shop"), component: component, index: 0)
    }

    private func member(_ number: UInt16, of id: TrialID? = nil, port: Int? = nil) -> TrialMembers.Member {
        var member = TrialMembers.Member(macAddress: MACPrefix(trial: id ?? trial).address(ofSeat: number))
        if let port { member.ports = [NetworkPort(port)] }
        return member
    }

    private var script: String { TrialRules(members: members, servicePorts: [28_100]).script(table: "t") }

    private func rules(in chain: String) -> [String] {
        let lines: [String] = script.split(separator: "\n").map { String($0) }
        let body = lines.drop { $0 != "chain \(chain) {" }.dropFirst().prefix { $0 != "}" }
        return body.filter { !$0.hasPrefix("type ") }
    }

    @Test mutating func aCopyMayCallOnlyItsOwnTrialAndItsQueues() throws {
        var db = member(1, port: 61_000)
        db.address = address
        db.names = [IPAddress(bits: 0xF200_0001)]
        try members.add(db, as: instance("db"))
        try members.add(member(1, of: other, port: 62_000), as: instance("db", of: other))
        let expected = [
            "ip ttl set 64",
            "ct direction reply ct mark & 0x08000000 != 0 accept",
            "ct direction reply drop",
            "fib daddr type local meta l4proto . th dport { tcp . 61000 } goto allowed_call",
            "ip daddr { 10.0.0.5, 242.0.0.1 } goto allowed_call",
            "fib daddr type local tcp dport { 28100 } goto allowed_call",
            "goto refused_call",
        ]
        #expect(rules(in: "from_0") == expected)
        let arriving = rules(in: "trials_in")
        #expect(arriving.first?.contains("== 0e:12:34:00:00:00 goto from_0 ") == true)
        #expect(arriving.count { $0.contains("{ tcp . 61000, tcp . 62000 }") } == 1)
        #expect(rules(in: "trials_forward").count { $0.hasSuffix(" drop") } == 4)
    }

    @Test mutating func onlyTheNetworkOfAPrimaryReachesTheStore() throws {
        var sharer = member(2)
        sharer.store = [TrialMembers.Endpoint(address: address, port: 2_379)]
        sharer.networkOwner = instance("vpn")
        try members.add(member(1), as: instance("vpn"))
        try members.add(sharer, as: instance("db"))
        try members.add(member(3), as: instance("web"))
        let expected =
            "ether saddr & ff:ff:ff:ff:ff:00 == 0e:12:34:00:01:00 ip daddr . tcp dport { 10.0.0.5 . 2379 } goto allowed_call"
        #expect(rules(in: "from_0").filter { $0.contains("2379") } == [expected])
    }

    @Test mutating func aPortAndAnAddressThatProductionGetsAreClosedToTheCopy() throws {
        var db = member(1, port: 61_000)
        db.address = address
        try members.add(db, as: instance("db"))
        members.giveUp([NetworkPort(61_000)], address)
        #expect(!script.contains("61000") && !script.contains("10.0.0.5"))
        #expect(rules(in: "from_0").last == "goto refused_call")
    }

    @Test mutating func twoTrialsWithOneTagDoNotShareANode() throws {
        let twin = TrialID(bits: 0xFFFF_1234)
        try members.add(member(1), as: instance("db"))
        var copy = members
        let (second, name) = (member(2, of: twin), instance("db", of: twin))
        #expect(throws: AgentError.self) { try copy.add(second, as: name) }
    }

    @Test mutating func theTablesGoWithTheLastMember() throws {
        try members.add(member(1), as: instance("db"))
        #expect(OwnTables.countRules(in: script).keys.sorted() == ["bridge t", "inet t"])
        members.remove([instance("db")])
        #expect(script == "table inet t\ndelete table inet t\ntable bridge t\ndelete table bridge t\n")
    }

    @Test mutating func aSavedTableOfAnEarlierTrialDoesNotCountAsWalls() throws {
        try members.add(member(1), as: instance("db"))
        let listing = script
        #expect(TrialRules.covers([trial], inListing: listing))
        #expect(!TrialRules.covers([trial, other], inListing: listing))
        #expect(!TrialRules.covers([trial], inListing: ""))
    }

    @Test mutating func anInstanceKeepsItsMACAddress() throws {
        var random = SplitMix64(seed: 1)
        let first = members.macAddress(for: instance("db"), in: trial, using: &random)
        try members.add(TrialMembers.Member(macAddress: first), as: instance("db"))
        let again = members.macAddress(for: instance("db"), in: trial, using: &random)
        var same = SplitMix64(seed: 1)
        let second = members.macAddress(for: instance("web"), in: trial, using: &same)
        #expect(first.hasPrefix("0e:12:34:") && again == first && second != first)
    }

    @Test mutating func aRefusedCommandCountsForItsInstanceAndThoseInItsNetwork() throws {
        var sharer = member(2)
        sharer.networkOwner = instance("vpn")
        var web = member(3)
        web.hasImageCheck = true
        try members.add(member(1), as: instance("vpn"))
        try members.add(sharer, as: instance("worker"))
        try members.add(web, as: instance("web"))
        let listing = "set refused {\n\ttype ether_addr\n\telements = { 0e:12:34:00:01:7f expires 9m58s }\n}"
        members.noteRefusals(of: TrialRules.sources(inListing: listing))
        // The next run, and the next agent, remember it.
        try members.add(member(1), as: instance("vpn"))
        members = try TrialMembers(json: members.json)
        let found = members.sightings(restoreFaults: [instance("db", of: other): .truncated])
        let own = try #require(found["\(trial)"])
        #expect(own.refusedCallers == [instance("vpn"), instance("worker")])
        #expect(own.imageChecks == [instance("web")] && own.restoreFaults == nil)
        let faults: [String: TrialObservation.RestoreFault] = ["\(instance("db", of: other))": .truncated]
        #expect(found["\(other)"]?.restoreFaults == faults)
    }

    @Test mutating func aLossOfTheWallsIsReportedForTheTrialsOfThatMoment() throws {
        try members.add(member(1), as: instance("db"))
        members.noteLossOfIsolation()
        try members.add(member(1), as: instance("db"))
        try members.add(member(1, of: other), as: instance("db", of: other))
        let found = members.sightings(restoreFaults: [:])
        #expect(found["\(trial)"]?.hasLostWalls == true)
        #expect(found["\(other)"] == nil)
    }

    @Test func aCopySeesItsTrialsComponentsUnderTheNamesOfTheirOriginals() {
        var state = NameState()
        let (shop, pg) = (trial.name(ofCopyOf: "shop"), trial.name(ofCopyOf: "pg"))
        state.members[instance("web")] = NameState.Member(run: "1.1", isContainer: true)
        state.members[InstanceID(assembly: "shop", component: "web", index: 0)] = NameState.Member(
            run: "1.1", isContainer: true)
        for (original, component) in [("shop", "web"), ("pg", "db")] {
            state.receive(NameRecord(organisation: "acme", components: [.init(name: component)]), of: original)
            var record = NameRecord(organisation: trial.nameScope, components: [.init(name: component)])
            record.original = original
            state.receive(record, of: trial.name(ofCopyOf: original))
        }
        state.assignAddresses()
        let seen = state.entries(for: shop, component: "web")
        let expected: [[String]] = [["web", "web.\(shop)", "web.shop"], ["db.\(pg)", "db.pg"]]
        #expect(seen.map(\.names) == expected)
        #expect(seen.last?.address == state.addresses["db.\(pg)"])
        #expect(state.entries(for: "shop", component: "web").map(\.names) == [["web", "web.shop"], ["db.pg"]])
    }
}
