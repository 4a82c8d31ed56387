import LaunchModel
import Testing

@testable import AgentParts

/// Writes a table as nft lists it. A chain's first line is its name.
func listing(_ table: String, _ chains: [String]...) -> String {
    let bodies = chains.map { chain in
        "\tchain \(chain[0]) {\n" + chain.dropFirst().map { "\t\t\($0)\n" }.joined() + "\t}\n"
    }
    return "table \(table) {\n\tset allowed {\n\t\ttype inet_service\n\t}\n" + bodies.joined() + "}\n"
}

func hook(_ name: String, policy: String = "accept") -> String {
    "type filter hook \(name) priority filter; policy \(policy);"
}

/// The lines are those that nft prints for ufw's rules.
func ufw(allowing rules: [String]) -> String {
    listing(
        "ip filter",
        ["INPUT", hook("input", policy: "drop"), "counter jump ufw-before-input", "counter jump ufw-after-input"],
        ["FORWARD", hook("forward", policy: "drop"), "ct state related,established counter accept"],
        [
            "ufw-before-input", "iifname \"lo\" counter accept", "ct state related,established counter accept",
            "ct state invalid counter drop", "meta l4proto icmp icmp type echo-request counter accept",
            "udp sport 67 udp dport 68 counter accept", "counter jump ufw-not-local",
            "ip daddr 224.0.0.251 udp dport 5353 counter accept", "counter jump ufw-user-input",
        ],
        ["ufw-not-local", "fib daddr type local counter return", "counter drop"], ["ufw-user-input"] + rules,
        ["ufw-after-input", "limit rate 3/minute counter log prefix \"[UFW BLOCK] \""])
}

@Suite struct FilterListingTests {
    private let visitor = Packet(
        source: nil, destination: IPAddress("203.0.113.1"), sourcePort: 45_000, destinationPort: 443, input: "eth0",
        output: nil)

    /// Returns `passes`, `uncertain`, or the rule that drops the visitor.
    private func fate(in text: String) -> String? {
        switch FilterListing(text).verdict(on: visitor) {
        case .passes: "passes"
        case .uncertain: "uncertain"
        case .dropped(let obstacle): obstacle.rule
        }
    }

    @Test(arguments: [
        ("meta l4proto tcp tcp dport { 22, 80, 440-450 } counter accept", "passes"),
        ("tcp dport 22 counter accept", "policy drop"),
        ("udp dport 443 counter accept", "policy drop"),
        ("tcp dport != { 22, 80 } accept", "passes"),
        ("iifname \"gulpb*\"  counter accept", "policy drop"),
        ("iifname \"eth*\" counter accept", "passes"),
        ("tcp dport 443 counter reject with tcp reset", "tcp dport 443 reject with tcp reset"),
        ("tcp dport 443 log prefix \"an accept\" drop", "tcp dport 443 log prefix \"an accept\" drop"),
        ("ip saddr 198.51.100.7 counter accept", "policy drop"),
        ("ip saddr 198.51.100.7 tcp dport 443 counter accept", "uncertain"),
        ("ip saddr 10.0.0.0/8 counter accept", "uncertain"),
        ("tcp dport @allowed accept", "uncertain"),
        ("ip saddr . tcp dport { 1.1.1.1 . 2 } accept", "uncertain"),
        ("ct original ip daddr 10.0.0.1 accept", "uncertain"),
        ("xt match \"recent\" counter accept", "uncertain"),
        ("tcp dport 443 jump {", "uncertain"),
    ])
    func aVisitorIsDroppedOnlyIfNoRuleCanAcceptIt(rule: String, expected: String) {
        #expect(fate(in: ufw(allowing: [rule])) == expected)
    }

    @Test func aRuleThatMayDropDoesNotCloseAPort() {
        #expect(fate(in: ufw(allowing: ["ip saddr @banned drop", "tcp dport 443 accept"])) == "passes")
    }

    @Test func mapsAndGotosAreFollowed() {
        func firewalld(opening port: Int) -> String {
            listing(
                "inet firewalld",
                [
                    "filter_INPUT", hook("input"), "ct state vmap { invalid : drop, established : accept }",
                    "ct status dnat accept", "jump zones", "reject with icmpx admin-prohibited",
                ],
                ["zones", "iifname vmap { \"eth0\" : goto public, \"eth1\" : accept }", "accept"],
                ["public", "ip6 daddr fe80::/64 udp dport 546 accept", "tcp dport \(port) accept"])
        }
        #expect(fate(in: firewalld(opening: 443)) == "passes")
        #expect(fate(in: firewalld(opening: 22)) == "reject with icmpx admin-prohibited")
    }

    @Test func everyTableForIPv4CountsButOurOwn() {
        let (open, closed) = (ufw(allowing: ["accept"]), ["in", hook("input"), "tcp dport 443 drop"])
        let verdict = FilterListing(open + listing("inet own", closed)).verdict(on: visitor)
        #expect(verdict == .dropped(.rule("tcp dport 443 drop", in: "inet own in")))
        #expect(fate(in: open + listing("ip6 own", closed) + listing("inet gulp_names_1", closed)) == "passes")
    }

    @Test(arguments: ["jump in", "{ } } {", "\"", "tcp dport", "iifname vmap", "tcp dport - drop", "log prefix"])
    func aDamagedRuleDropsNothing(rule: String) {
        #expect(!FilterListing(listing("ip own", ["in", hook("input"), rule])).verdict(on: visitor).isDropped)
    }
}
