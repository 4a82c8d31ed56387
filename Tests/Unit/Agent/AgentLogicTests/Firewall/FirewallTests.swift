import LaunchModel
import LocalNode
import SeededRandom
import Testing

@testable import Agent

/// The shape of ufw's rules after `allow 8080/tcp`, `limit 2222/tcp` and `allow from 198.51.100.0/24 to any port 5432`.
private let ufw = """
    *filter
    :INPUT DROP [0:0]
    :FORWARD DROP [0:0]
    :OUTPUT ACCEPT [0:0]
    :before - [0:0]
    :not-local - [0:0]
    :user - [0:0]
    :limited - [0:0]
    :routed - [0:0]
    :logging - [0:0]
    -A INPUT -j before
    -A INPUT -j logging
    -A FORWARD -j routed
    -A FORWARD -j logging
    -A before -i lo -j ACCEPT
    -A before -m conntrack --ctstate INVALID -j DROP
    -A before -j not-local
    -A before -j user
    -A not-local -m addrtype --dst-type LOCAL -j RETURN
    -A not-local -j DROP
    -A routed -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
    -A user -p tcp -m multiport --dports 22,8080 -m comment --comment "not -j DROP" -j ACCEPT
    -A user -p tcp -m tcp --dport 2222 -m recent --update --seconds 30 --hitcount 6 -j limited
    -A user -p tcp -m tcp --dport 2222 -j ACCEPT
    -A user -s 198.51.100.0/24 -p tcp -m tcp --dport 5432 -j ACCEPT
    -A user -p tcp -m tcp --dport 9000 -m set --match-set admins src -j ACCEPT
    -A limited -j REJECT --reject-with icmp-port-unreachable
    -A logging -m limit --limit 3/min --limit-burst 10 -j LOG --log-prefix "[UFW BLOCK] "
    COMMIT
    """

private let byHand = """
    {"nftables": [{"table": {"family": "inet", "name": "filter", "handle": 1}},
    {"chain": {"family": "inet", "table": "filter", "name": "in", "type": "filter", "hook": "input", "policy": "accept"}},
    {"rule": {"family": "inet", "table": "filter", "chain": "in", "handle": 2, "expr": [{"vmap": {"key": {"ct": {"key": "state"}},
      "data": {"set": [["established", {"accept": null}], ["invalid", {"drop": null}]]}}}]}},
    {"rule": {"family": "inet", "table": "filter", "chain": "in", "handle": 3, "expr": [
      {"match": {"op": "==", "left": {"meta": {"key": "iifname"}}, "right": "eth1"}},
      {"match": {"op": "==", "left": {"payload": {"protocol": "tcp", "field": "dport"}}, "right": "@ports"}}, {"accept": null}]}},
    {"rule": {"family": "inet", "table": "filter", "chain": "in", "handle": 4, "expr": [{"reject": null}]}}]}
    """

private let marking = "ct mark set ct mark | 0x10000000 accept"
private let accepting = "-m connmark --mark 0x10000000/0x10000000 -m comment --comment gulp -j ACCEPT"

private func saved(_ text: String) -> Ruleset {
    var ruleset = Ruleset()
    ruleset.add(saved: text, by: .iptables, isSix: false)
    return ruleset
}

private func listed(_ text: String) throws -> Ruleset {
    var listing = try #require(NFTablesListing(Array(text.utf8)))
    let ports = #"{"nftables": [{"set": {"elem": [22, {"range": [8000, 8099]}]}}]}"#
    for set in listing.neededSets { listing.fill(set, from: Array(ports.utf8)) }
    return listing.ruleset
}

@Suite struct FirewallTests {
    /// A container at 10.72.1.2 publishes its port 80 as 8080 and 8081.
    private var facts: HostFacts = {
        let (own, container) = (IPAddress(bits: 0xCB00_7101), IPAddress(bits: 0x0A48_0102))
        var facts = HostFacts(address: own, engineBridges: ["podman0"], containers: [container], nodes: ["203.0.113.2"])
        facts.bridges = [.init(name: "gulpb0a4801", subnet: IPRange(around: container, prefix: 24))]
        facts.published = [NetworkPort(8080), NetworkPort(8081)]
        facts.mappings = Set(facts.published.map { .init(port: $0, host: own, container: container, inside: 80) })
        return facts
    }()

    private let engine = """
        *nat
        :PREROUTING ACCEPT [0:0]
        :OUTPUT ACCEPT [0:0]
        :POSTROUTING ACCEPT [0:0]
        :DOCKER - [0:0]
        -A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
        -A OUTPUT ! -d 127.0.0.0/8 -m addrtype --dst-type LOCAL -j DOCKER
        -A POSTROUTING -s 10.72.1.0/24 ! -o gulpb0a4801 -j MASQUERADE
        -A DOCKER -d 203.0.113.1/32 ! -i gulpb0a4801 -p tcp -m tcp --dport 8080 -j DNAT --to-destination 10.72.1.2:80
        -A DOCKER -d 203.0.113.1/32 ! -i gulpb0a4801 -p tcp -m tcp --dport 8081 -j DNAT --to-destination 10.72.1.2:80
        COMMIT

        """

    private func exposure(_ port: Int, in ruleset: Ruleset, at interface: String = "eth0") -> PortExposure {
        let packet = TracedPacket(
            sources: .everybody(isSix: false), destination: AddressSet(of: "203.0.113.1"), port: NetworkPort(port),
            arrivesAt: interface)
        return OutsideAccess(ruleset, facts).exposure(to: packet)
    }

    private func publishedRules(_ ruleset: Ruleset) -> [String] {
        HostPlan(ruleset, facts).chains.filter { $0.name == "published" }.flatMap(\.rules).filter {
            $0.contains("proto-dst")
        }
    }

    @Test func aMachineWithoutAFirewallGetsNoRule() {
        #expect(HostPlan(saved(engine), facts).chains.isEmpty)
        #expect(FirewallEdit.all(for: saved(engine), facts).isEmpty)
    }

    @Test func dockersDefaultAloneNeedsNoListOfTheNodes() {
        let forwarding = "*filter\n:FORWARD DROP [0:0]\nCOMMIT"
        let dockers = forwarding.replacing("COMMIT", with: ":DOCKER-USER - [0:0]\nCOMMIT")
        let needs = [engine, dockers, forwarding, ufw].map { HostPlan(saved($0), facts).needsNodes }
        #expect(needs == [false, false, true, true])
    }

    @Test func ourRulesComeAfterTheOwnersAndBeforeTheLog() {
        let overlay = "-I FORWARD 3 -i gulpv+ -m comment --comment gulp -j ACCEPT"
        let wanted = [["-I INPUT 2 \(accepting)"], ["-I FORWARD 2 \(accepting)", overlay]]
        #expect(
            FirewallEdit.all(for: saved(ufw), facts)
                == wanted.map { .iptables(isLegacy: false, isSix: false, table: "filter", lines: $0) })
    }

    @Test func ourRuleStaysMovesOrGoesWithTheOwners() {
        func lines(policy: String, _ rules: [String]) -> [String] {
            let text = (["*filter", ":INPUT \(policy) [0:0]"] + rules.map { "-A INPUT \($0)" } + ["COMMIT"]).joined(
                separator: "\n")
            return FirewallEdit.all(for: saved(text), facts).flatMap { edit -> [String] in
                if case .iptables(_, _, _, let lines) = edit { lines } else { ["?"] }
            }
        }
        let ban = "-s 10.72.1.2/32 -j DROP"
        #expect(lines(policy: "DROP", [ban, accepting]).isEmpty)
        #expect(lines(policy: "DROP", [accepting, ban]) == ["-D INPUT \(accepting)", "-I INPUT 2 \(accepting)"])
        #expect(lines(policy: "DROP", []).isEmpty)
        #expect(lines(policy: "ACCEPT", [ban, accepting]) == ["-D INPUT \(accepting)"])
    }

    @Test func aPortIsClosedByTheRuleThatDropsIt() throws {
        let ruleset = saved(ufw)
        let policy = try #require(exposure(443, in: ruleset).rule)
        #expect(policy.description == "the policy of chain INPUT in table ip filter")
        #expect([22, 2222, 8080].allSatisfy { exposure($0, in: ruleset) == .open })
        #expect(exposure(8081, in: ruleset) == .closed(by: policy, isCertain: true))
        #expect(exposure(5432, in: ruleset) == .limited(by: policy))
        #expect(exposure(9000, in: ruleset) == .closed(by: policy, isCertain: false))
    }

    @Test mutating func aPublishedPortObeysTheRulesForArrivingPackets() {
        facts.published.insert(NetworkPort(5432))
        let (start, marking) = ("meta l4proto tcp ct original proto-dst", "ct mark set ct mark | 0x10000000 accept")
        let wanted = [
            "5432 ip saddr { 198.51.100.0-198.51.100.255 } \(marking)", "5432 goto closed", "8080 \(marking)",
            "8081 goto closed",
        ]
        #expect(publishedRules(saved(ufw)) == wanted.map { "\(start) \($0)" })
    }

    @Test mutating func containersAreAdmittedOnlyToOurOwnPortsOfTheNode() {
        facts.nodePorts = [2379...2380]
        facts.servicePorts = [443...443, 61_000...65_535]
        let chains = HostPlan(saved(ufw), facts).chains
        func rules(_ name: String) -> [String] { chains.filter { $0.name == name }.flatMap(\.rules) }
        let ofBridges = rules("input").filter { $0.contains("gulpb") || $0.contains("podman0") }
        #expect(ofBridges == ["iifname \"gulpb*\" goto from_containers", "iifname \"podman0\" goto from_containers"])
        let matches = [
            "ct original ip daddr \(Naming.range)",
            "meta l4proto { tcp, udp } th dport { 53 }", "meta l4proto { icmp, ipv6-icmp }",
            "meta l4proto { tcp, udp } th dport { 443, 61000-65535 }",
            "meta l4proto . th dport { tcp . 8080, tcp . 8081 }",
        ]
        #expect(rules("from_containers").last == "goto from_inside")
        #expect(rules("from_containers").dropLast() + rules("from_inside") == matches.map { "\($0) \(marking)" })
    }

    @Test func aRuleForForwardedPacketsOpensAPortOnlyIfItNamesIt() {
        func exposure(after rule: String) -> PortExposure {
            self.exposure(8081, in: saved(ufw.replacing("COMMIT", with: "-A routed \(rule) -j ACCEPT\nCOMMIT")))
        }
        #expect(exposure(after: "-p tcp -m tcp --dport 80") == .open)
        #expect(exposure(after: "-o gulpb+") != .open)
    }

    @Test func aPortThatIsKeptForAnIPSetIsClosed() {
        func ruleset(_ match: String) -> Ruleset {
            saved("*filter\n:INPUT ACCEPT [0:0]\n-A INPUT -p tcp -m tcp --dport 8080 -m set \(match) -j DROP\nCOMMIT")
        }
        let kept = exposure(8080, in: ruleset("! --match-set admins src"))
        #expect(kept.rule != nil && kept == kept.rule.map { PortExposure.closed(by: $0, isCertain: false) })
        #expect(exposure(8081, in: ruleset("! --match-set admins src")) == .open)
        #expect(exposure(8080, in: ruleset("--match-set banned src")) == .open)
    }

    @Test func aPortThatOnlyTheOwnersForwardingClosesStaysClosed() {
        let owners = saved("*filter\n:FORWARD DROP [0:0]\nCOMMIT")
        #expect(exposure(8080, in: owners).rule?.chain == "FORWARD")
        #expect(publishedRules(owners).map { $0.contains("mark") } == [false, false])
        #expect(exposure(8080, in: saved("*filter\n:FORWARD DROP [0:0]\n:DOCKER-USER - [0:0]\nCOMMIT")) == .open)
    }

    @Test func aTableOfNFTablesIsReadWithItsSetsAndMaps() throws {
        let ruleset = try listed(byHand)
        #expect(exposure(8080, in: ruleset, at: "eth1") == .open && exposure(8080, in: ruleset).rule?.handle == 4)
        #expect(
            publishedRules(ruleset).map { $0.hasPrefix("iifname \"eth1\"") && $0.contains("mark") } == [
                true, false, true, false,
            ])
        let insertion = "insert rule inet filter in position 4 ct mark & 0x10000000 != 0 accept comment \"gulp\"\n"
        #expect(FirewallEdit.all(for: ruleset, facts) == [.nft(insertion)])
    }

    @Test func aDormantTableClosesNothing() throws {
        let ruleset = try listed(byHand.replacing(#""handle": 1"#, with: #""handle": 1, "flags": "dormant""#))
        #expect(exposure(8080, in: ruleset) == .open)
    }

    @Test(arguments: [(#""filter""#, true), ("[]", true), (#""dormant""#, false), (#"["owner", "persist"]"#, false)])
    func aDamagedFlagIsNoticed(flags: String, isDamaged: Bool) throws {
        let text = byHand.replacing(#""handle": 1"#, with: #""handle": 1, "flags": "# + flags)
        let listing = try #require(NFTablesListing(Array(text.utf8)))
        let found = listing.hasDamagedFlags
        #expect(found == isDamaged)
    }

    @Test func tablesThatAreReadOneByOneGetTheirFlagsFromTheText() {
        let lines: [String] = [
            "table ip filter { # handle 3", "\tflags dormant", "}",
            "table inet filter { # handle 1 progname nft", "\tflags owner,persist",
            "\tset ports { # handle 2", "\t\tflags interval", "\t}", "}",
        ]
        var listing = NFTablesListing()
        for heading in TableHeading.all(in: lines.joined(separator: "\n")) {
            let cutShort = listing.add(heading, contents: Array(byHand.utf8.prefix(80)))
            let whole = listing.add(heading, contents: heading.isDormant ? nil : Array(byHand.utf8))
            #expect(whole && !cutShort)
        }
        var ruleset = listing.ruleset
        #expect(ruleset.tables.map(\.handle) == [3, 1])
        #expect(ruleset.tables.map(\.isLocked) == [false, true])
        // iptables prints a dormant table like any other.
        ruleset.add(saved: "*filter\n:INPUT DROP [0:0]\nCOMMIT", by: .iptables, isSix: false)
        #expect(ruleset.tables.map(\.isDormant) == [true, false])
        #expect(exposure(8080, in: ruleset).rule?.handle == 4)
    }

    @Test func aTableThatBothProgramsUseIsChangedByEachInItsOwnChains() throws {
        var ruleset = try listed(byHand.replacing(#""inet""#, with: #""ip""#))
        ruleset.tables[0].chains.append(.init(name: "FORWARD", hook: .forward, hasDropPolicy: true))
        ruleset.add(saved: "*filter\n:INPUT ACCEPT [0:0]\n:FORWARD DROP [0:0]\nCOMMIT", by: .iptables, isSix: false)
        let overlay = "-I FORWARD 2 -i gulpv+ -m comment --comment gulp -j ACCEPT"
        let wanted: [FirewallEdit] = [
            .nft("insert rule ip filter in position 4 ct mark & 0x10000000 != 0 accept comment \"gulp\"\n"),
            .iptables(isLegacy: false, isSix: false, table: "filter", lines: ["-I FORWARD 1 \(accepting)", overlay]),
        ]
        #expect(FirewallEdit.all(for: ruleset, facts) == wanted)
    }

    @Test func aSetThatIPTablesLeavesOutStillCounts() throws {
        var ruleset = try listed(byHand.replacing(#""inet""#, with: #""ip""#).replacing(#""in""#, with: #""INPUT""#))
        let text =
            "*filter\n:INPUT ACCEPT [0:0]\n-A INPUT\n-A INPUT -i eth1 -p tcp -j ACCEPT\n-A INPUT -j REJECT\nCOMMIT"
        ruleset.add(saved: text, by: .iptables, isSix: false)
        #expect(ruleset.tables.count == 1 && exposure(8080, in: ruleset, at: "eth1") == .open)
        #expect(exposure(9000, in: ruleset, at: "eth1") != .open)
    }

    @Test func aLockedFirewalldIsAskedToTrustOurInterfaces() throws {
        let text = byHand.replacing(#""name": "filter""#, with: #""name": "firewalld", "flags": ["owner", "persist"]"#)
            .replacing(#""table": "filter""#, with: #""table": "firewalld""#).replacing("eth1", with: "gulp0")
        #expect(FirewallEdit.all(for: try listed(text), facts) == [.trust(["gulpv+", "gulpb+", "podman0"])])
    }

    private func rules(of chain: String, beside ruleset: Ruleset) -> [String] {
        HostPlan(ruleset, facts).chains.filter { $0.name == chain }.flatMap(\.rules)
    }

    @Test mutating func theTunnelGetsPastTheDefaultOnlyToTheClustersPorts() {
        facts.nodePorts = [2379...2380]
        facts.declared = [NetworkPort(6379, isUDP: true)]
        facts.listening = .init(ofCluster: [NetworkPort(7000)], ofOwner: [NetworkPort(6379)])
        let expected: [String] = [
            "meta l4proto { tcp, udp } th dport { 2379-2380 } \(marking)",
            "meta l4proto . th dport { tcp . 7000 } \(marking)",
            "goto from_inside",
            "meta l4proto { icmp, ipv6-icmp } \(marking)",
            "meta l4proto . th dport { tcp . 8080, tcp . 8081, udp . 6379 } \(marking)",
        ]
        #expect(["from_tunnel", "from_inside"].flatMap { rules(of: $0, beside: saved(ufw)) } == expected)
        #expect(rules(of: "input", beside: saved(ufw)).contains(#"iifname "gulp0" goto from_tunnel"#))
        #expect(!rules(of: "from_containers", beside: saved(ufw)).joined().contains("7000"))
    }

    @Test mutating func theTunnelGetsThePortsThatTheOwnerOpensAtTheNodesInterface() throws {
        facts.uplink = "eth1"
        facts.listening.ofOwner = [NetworkPort(8050), NetworkPort(9000)]
        let expected: [String] = ["tcp dport 8050 ip saddr { 0.0.0.0-255.255.255.255 } \(marking)", "goto from_inside"]
        #expect(rules(of: "from_tunnel", beside: try listed(byHand)) == expected)
    }

    @Test mutating func theZoneTrustedOfALockedFirewalldOpensNoPortOfTheOwners() {
        var ruleset = saved(ufw.replacing("-A before -i lo", with: "-A before -i gulp0 -j ACCEPT\n-A before -i lo"))
        facts.listening.ofOwner = [NetworkPort(5432), NetworkPort(6379)]
        #expect(OwnersPorts(ruleset, facts).closingTrustedZone.isEmpty)
        ruleset.tables[0].name = "firewalld"
        ruleset.tables[0].isLocked = true
        let expected: [String] = [
            "tcp dport 5432 ip saddr { 198.51.100.0-198.51.100.255 } accept", #"iifname "gulp0" ct state new drop"#,
        ]
        #expect(OwnersPorts(ruleset, facts).closingTrustedZone == expected)
    }

    @Test func aComponentCannotOpenTheOwnersPortByListeningAtAnotherAddress() throws {
        func socket(_ place: String, inode: Int) throws -> ListenerSurvey.Socket {
            let listener = try #require(Listener(line: "0: \(place) 00000000:0000 0A 0:0 00:0 0 0 0 \(inode) 1"))
            return ListenerSurvey.Socket(port: NetworkPort(listener.port), listener: listener)
        }
        let sockets = try [
            socket("0100000A:1538", inode: 1), socket("0200000A:1538", inode: 2), socket("00000000:1B58", inode: 3),
        ]
        let found = ListenerSurvey.divide(sockets, isClusters: [1: false, 2: true, 3: true])
        #expect(found == .init(ofCluster: [NetworkPort(7000)], ofOwner: [NetworkPort(5432)]))
    }

    @Test func lostAndOutdatedRulesOfTheEngineAreCarried() {
        let flushed = HostPlan(Ruleset(), facts)
        #expect(flushed.lostMappings.count == 2 && flushed.lostBridges == facts.bridges)
        let outdated = HostPlan(
            saved(
                engine.replacing(
                    "8081 -j DNAT --to-destination 10.72.1.2", with: "8081 -j DNAT --to-destination 10.72.1.9")), facts)
        #expect(outdated.chains.first?.rules == ["ip daddr 203.0.113.1 tcp dport 8081 dnat ip to 10.72.1.2:80"])
        #expect(outdated.lostBridges.isEmpty)
    }

    @Test mutating func aBridgeWhoseMasqueradingIsSwitchedOffGetsNone() {
        facts.bridges.append(.init(name: "podman0", subnet: IPRange(around: IPAddress(bits: 0x0A58_0001), prefix: 16)))
        #expect(HostPlan(Ruleset(), facts).lostBridges == facts.bridges)
        facts.engineMasquerades = false
        #expect(HostPlan(Ruleset(), facts, lostBefore: facts.bridges).lostBridges.map(\.name) == ["gulpb0a4801"])
    }

    @Test mutating func anAddressWithMoreTextStaysOutOfTheRules() {
        let before = HostPlan(saved(ufw), facts).chains
        facts.nodes?.append("203.0.113.3\0 more")
        #expect(HostPlan(saved(ufw), facts).chains == before)
    }

    @Test(arguments: [
        ("-A own -i podman0 -j ACCEPT\n-A own -j DROP", false),
        ("-A own -i podman0 -p tcp --dport 25 -j DROP", true),
        ("-A own -s 172.17.0.0/16 -j REJECT", true),
        ("-A own -i docker0 -j DROP\n-A own -i gulpb+ -j DROP", false),
        ("-A DOCKER -o docker0 -j DROP", false),
    ])
    func aBanThatNamesOnlyTheEnginesBridgeKeepsContainersThere(rules: String, isObstacle: Bool) {
        var ruleset = saved("*filter\n:FORWARD DROP [0:0]\n:own - [0:0]\n:DOCKER - [0:0]\n\(rules)\nCOMMIT")
        #expect(ruleset.tableBanningOnlyEngineBridges == (isObstacle ? "ip filter" : nil))
        ruleset.tables[0].family = "ip6"
        #expect(ruleset.tableBanningOnlyEngineBridges == nil)
    }

    @Test func dockerGetsItsChainsBack() throws {
        let whole = saved(engine + "*filter\n:DOCKER - [0:0]\nCOMMIT")
        let chains = try #require(DockerChains(in: whole))
        #expect(chains.restoring(in: whole).isEmpty)
        #expect(
            chains.restoring(in: saved(engine)) == [
                .iptables(isLegacy: false, isSix: false, table: "filter", lines: ["-N DOCKER"])
            ])
    }

    @Test func withoutAListingOurTablesAreLoadedOnlyAfterAChange() {
        var blind = FallbackReload<Int>()
        let start = ContinuousClock.now
        #expect(blind.isDue(1, at: start))
        blind.noteLoad(2, at: start)
        #expect(!blind.isDue(2, at: start + .seconds(4)))
        #expect(blind.isDue(3, at: start + .seconds(4)))
        #expect(blind.isDue(2, at: start + .seconds(300)))
    }

    @Test func theRulesOfOurScriptsAreCounted() {
        let script =
            NameRules.replacing("gulp_vxlan_1", family: "inet", OverlayPlan.closingPort)
            + NameRules.removal(of: "gulp_2")
        #expect(OwnTables.countRules(in: script) == ["inet gulp_vxlan_1": 2])
    }

    @Test func damagedListingsAreSurvived() {
        var random = SplitMix64(seed: 125)
        let words = ufw.split(separator: " ")
        for _ in 0..<200 {
            let text = words.map {
                Int.random(in: 0..<12, using: &random) == 0 ? words.randomElement(using: &random) ?? $0 : $0
            }
            let rules = publishedRules(saved(text.joined(separator: " ")))
            #expect(rules.allSatisfy { !$0.contains("\n") })
        }
    }
}
