import CloudModel
import LaunchModel
import SeededRandom
import Testing

@testable import ClusterPlanning

private let fit = [
    "system": "debian 13", "architecture": "amd64", "init": "systemd", "time": "1000", "free-kib": "9000000",
    "memory-kib": "2000000", "host": "Debian.example.com", "installer": "apt", "version-glibc": "2.41",
    "version-systemd": "257", "version-podman": "5.4.2+ds1-2",
]

func serverFacts(_ name: String, _ addresses: [String], _ changes: [String: String] = [:], dialled: String? = nil)
    -> ServerFacts
{
    let pairs = fit.merging(changes) { $1 }.map { "\($0) \($1)" } + addresses.map { "address \($0)" } + ["boot \(name)"]
    let answer = "Welcome!\n" + pairs.map { "\(ServerFacts.mark) \($0)\n" }.joined()
    var facts = ServerFacts(of: name, answer: answer, asked: 990...1_000)
    facts.dialled = dialled
    return facts
}

@Suite struct ServerSurveyTests {
    private var record = ClusterRecord(
        ClusterOrder(name: "shop", cloud: "ssh"), in: .ofServers, caller: nil, at: Timestamp(milliseconds: 0),
        random: (1, 2))

    private func admit(
        _ all: [ServerFacts], passes: (ServerSurvey.Probe) -> Bool = { _ in true }
    ) throws -> [Server] {
        let survey = try ServerSurvey(
            all, for: record, joining: record.servers ?? [], asVoters: true, architectures: ["amd64"])
        return try survey.servers(after: Set(survey.probes.filter(passes)))
    }

    private func complaints(_ work: () throws -> [Server]) -> [String] {
        #expect(throws: ServerSurvey.Unfit.self, performing: work)?.complaints ?? []
    }

    @Test(arguments: [
        ("version-glibc", "2.35", "glibc 2.35 where 2.36"),
        ("version-podman", "3.4.4+ds1-1ubuntu1", "podman 3.4.4 where 4.3"),
        ("version-systemd", "249", "systemd 249"), ("installer", "dnf", "has no apt"),
        ("architecture", "arm64", "packages for arm64"), ("time", "1031", "31 s ahead"), ("time", "900", "90 s behind"),
        ("free-kib", "1048576", "only 1024 MiB free"), ("memory-kib", "500000", "only 488 MiB"),
        ("init", "other", "systemd"),
        ("port", "443 caddy", "caddy uses its port 443"), ("cluster", "1 2", "another cluster"),
        ("port", "2390/udp dnsmasq", "dnsmasq uses its port 2390/udp"),
    ])
    func eachFaultIsNamedWithItsServer(name: String, value: String, expected: String) {
        let said = complaints {
            try admit([
                serverFacts("a", ["10.0.0.1"], ["port": "4430 x"]), serverFacts("b", ["10.0.0.2"], [name: value]),
            ])
        }
        #expect(said.count == 1 && said.allSatisfy { $0.hasPrefix("b: ") && $0.contains(expected) })
    }

    @Test(arguments: [false, true])
    func aWorkerIsSentOnlyItsOwnGulpdAndAVoterAllPackages(areVoters: Bool) throws {
        let both = ["amd64", "arm64"]
        let all = [serverFacts("a", ["10.0.0.1"]), serverFacts("b", ["10.0.0.2"], ["architecture": "arm64"])]
        let survey = try ServerSurvey(all, for: record, joining: [], asVoters: areVoters, architectures: both)
        let servers = try survey.servers(after: Set(survey.probes))
        #expect(servers.count == 2)
        for (server, own) in zip(servers, both) {
            let agents: [String] = both.filter { server.needs("gulpd", builtFor: $0) }
            let expected: [String] = areVoters ? both : [own]
            #expect(agents == expected)
            #expect(server.needs("megam", builtFor: own) == areVoters)
        }
    }

    @Test func theServersUseThePrivateAddressThatAllReach() throws {
        let all = [1, 2].map { serverFacts("s\($0)", ["203.0.113.\($0)", "10.19.0.5", "10.0.0.\($0)"]) }
        let servers = try admit(all) { $0.address != "10.19.0.5" }
        #expect(
            servers.map(\.address) == ["10.0.0.1", "10.0.0.2"]
                && servers.map(\.publicAddress) == ["203.0.113.1", "203.0.113.2"])
        #expect(servers.map(\.name) == ["debian", "debian-2"])
    }

    @Test func aClosedPortDoesNotLeadToThePublicAddress() {
        let all = [1, 2].map { serverFacts("s\($0)", ["203.0.113.\($0)", "10.0.0.\($0)"]) }
        let said = complaints { try admit(all) { $0.address != "10.0.0.2" || $0.port != 2380 } }
        #expect(
            said == [
                "s2: s1 cannot reach it at 10.0.0.2, TCP 2380; open that between the servers, at your provider: no firewall was found on it"
            ])
    }

    @Test func aSystemWithTheRightVersionsIsAdmittedAndCalledUntested() throws {
        let ubuntu = serverFacts(
            "a", ["10.0.0.1"], ["system": "ubuntu 24.04", "version-glibc": "2.39", "version-haproxy": "2.10.1"])
        #expect(try admit([ubuntu]).count == 1 && ubuntu.warningAboutSystem?.contains("untested") == true)
        #expect(serverFacts("a", ["10.0.0.1"]).warningAboutSystem == nil)
    }

    @Test(arguments: [
        (["10.19.0.5", "203.0.113.1"], "203.0.113.1", "203.0.113.1"),
        (["10.19.0.5", "203.0.113.1"], "10.19.0.5", "10.19.0.5"),
        (["10.19.0.5", "203.0.113.1", "2001:db8::1"], "2001:db8::1", "203.0.113.1"),
        (["10.19.0.5", "2001:db8::1"], "198.51.100.1", "10.19.0.5"),
    ])
    func oneServerTakesTheAddressThatOthersAreLikeliestToReach(own: [String], dialled: String, expected: String) throws
    {
        #expect(try admit([serverFacts("a", own, dialled: dialled)]).map(\.address) == [expected])
    }

    @Test func oneServerMustReachItself() {
        let said = complaints { try admit([serverFacts("a", ["10.0.0.1"])]) { $0.port != 2379 } }
        #expect(
            said == ["a: it cannot reach itself at 10.0.0.1, TCP 2379; let its firewall accept all on the interface lo"]
        )
    }

    @Test func aNamedAddressCountsIfTheServerHasIt() throws {
        var server = serverFacts("a", ["10.19.0.5", "203.0.113.1", "2001:db8::1"], dialled: "203.0.113.1")
        server.wantedAddress = "2001:DB8:0::1"
        #expect(try admit([server]).map(\.address) == ["2001:db8::1"])
        server.wantedAddress = "10.19.0.6"
        #expect(complaints { try admit([server]) }.joined().contains("lacks the address 10.19.0.6"))
    }

    @Test mutating func aNewcomerPrefersTheMembersKindOfAddress() throws {
        record.servers = try admit([serverFacts("a", ["10.0.0.1", "203.0.113.1"])])
        #expect(try admit([serverFacts("b", ["10.0.0.2", "203.0.113.2"])]).map(\.address) == ["203.0.113.2"])
    }

    @Test(arguments: [1, 3]) func publicAddressesServeToo(count: Int) throws {
        let all = (1...count).map { serverFacts("s\($0)", ["2001:db8::\($0)", "203.0.113.\($0)"]) }
        #expect(try admit(all).first?.address == "203.0.113.1")
    }

    @Test func noFirewallMustOpenThePortsInsideTheTunnel() throws {
        let a = serverFacts("a", ["10.0.0.1"])
        let passes = { (probe: ServerSurvey.Probe) in [2379, 2380, 2390].contains(probe.port) }
        #expect(try admit([a, serverFacts("b", ["10.0.0.2"])], passes: passes).count == 2)
        #expect(
            complaints { try admit([a, serverFacts("b", ["10.0.0.2"])]) { !$0.isUDP } }.joined().contains("UDP 2390"))
    }

    @Test func dnsGetsPrivateAddressesOnlyIfThereAreNoOthers() throws {
        let hidden = serverFacts("b", ["10.0.0.2"], dialled: "127.0.0.1")
        #expect(
            try admit([serverFacts("a", ["10.0.0.1"], dialled: "203.0.113.1"), hidden]).map(\.publicAddress) == [
                "203.0.113.1", nil,
            ])
        #expect(
            try admit([serverFacts("a", ["10.0.0.1", "192.168.0.1"], dialled: "192.168.0.1"), hidden]).map(
                \.publicAddress)
                == ["192.168.0.1", "10.0.0.2"])
    }

    @Test mutating func aNewcomerMustReachTheMembersAndTakesNoFormerName() throws {
        record.servers = try admit([serverFacts("a", ["10.0.0.1"])])
        #expect(try admit([serverFacts("b", ["10.0.0.2"])]).map(\.name) == ["debian-2"])
        #expect(
            complaints { try admit([serverFacts("b", ["10.0.0.2"])]) { $0.to != "a" } }.map { $0.prefix(20) } == [
                "a: b cannot reach it"
            ])
        record.founderSuffix = "abc123"
        #expect(try admit([serverFacts("b", ["10.0.0.2"], ["host": "localhost"])]).map(\.name) == ["shop-abc123"])
    }

    @Test func noAdviceLeadsToTheDestructionOfThisCluster() {
        func said(_ mark: String) -> String {
            complaints { try admit([serverFacts("a", ["10.0.0.1"], ["cluster": mark])]) }.joined()
        }
        #expect(
            !said(record.serverMark).contains("destroy") && said(record.owner.id + " 7").contains("destroy shop-lost "))
        #expect(record.asLost.serverMark == record.serverMark)
    }

    @Test mutating func aStaleRecordLosesNoServer() throws {
        record.servers = try admit([serverFacts("a", ["10.0.0.1"])])
        var (stale, restored) = (record, record)
        let added = try admit([serverFacts("b", ["10.0.0.2"])])
        record.servers? += added
        restored.created = Timestamp(milliseconds: 1)
        stale.learnServers(from: record)
        restored.learnServers(from: record)
        #expect(stale.servers == record.servers && restored.servers?.count == 1)
    }

    @Test func noAnswerOfAServerTrapsOrBecomesAnAddress() {
        var random = SplitMix64(seed: 1)
        let values = [
            "", " ", "-9223372036854775808", "9223372036854775807", "\u{1b}[2J", "$(id)", "debian", "80", "1.2.3.4; id",
        ]
        for _ in 0..<500 {
            var changes: [String: String] = [:]
            for name in fit.keys.sorted() + ["port", "address", "data"] where Bool.random(using: &random) {
                changes[name] = values.randomElement(using: &random)
            }
            let odd = serverFacts("a", [], changes)
            #expect(
                odd.addresses.isEmpty
                    && !odd.complaints(joining: record, asVoter: true, architectures: ["amd64"]).joined().contains(
                        "\u{1b}")
            )
        }
    }
}
