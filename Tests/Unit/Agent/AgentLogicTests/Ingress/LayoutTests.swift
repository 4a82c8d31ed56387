import HostPort
import IngressModel
import LaunchModel
import SeededRandom
import Testing

@testable import IngressCore

private let settings: IngressSettings = {
    var settings = IngressSettings(
        http: HostAndPort(host: "0.0.0.0", port: 80), https: HostAndPort(host: "::", port: 443), tcpPorts: [80...6_000])
    settings.closedNetworks = [IPNetwork("169.254.0.0/16")].compactMap(\.self)
    return settings
}()

private let pem = "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n"

private let login = RoutePassword(user: "admin", hash: "0123456789abcdef:" + String(repeating: "a", count: 64))

extension DesiredIngress {
    fileprivate mutating func change(_ assembly: String, _ index: Int, _ change: (inout RouteSpecification) -> Void) {
        guard var published = routes[assembly] else { return }
        change(&published.targets[0].routes[index])
        routes[assembly] = published
    }

    /// Gives an assembly's component routes, where a number is a TCP port, and a server at each of some ports.
    fileprivate mutating func set(
        _ assembly: String, _ addresses: [String], ports: [Int] = [1], host: String = "10.0.0.1",
        organisation: String = "default"
    ) {
        let instance = InstanceID(assembly: assembly, component: "web", index: 0)
        let target = PublishedRoutes.Target(
            component: "web", port: "http",
            routes: addresses.map { Int($0).map { RouteSpecification(tcp: $0) } ?? RouteSpecification(address: $0) },
            servers: ports.map { .init(instance: instance, token: 7, host: host, port: $0) })
        let launch = routes[assembly]?.launch ?? Int64(routes.count)
        routes[assembly] = PublishedRoutes(launch: launch, organisation: organisation, targets: [target])
    }
}

extension Layout {
    fileprivate func following(_ wishes: DesiredIngress) -> Layout { following(wishes, Findings(), settings).0 }
}

@Suite struct LayoutTests {
    @Test func thePageKeepsItsHostsFromRoutesAndAddsNoRuleToTheirRequests() {
        var wishes = DesiredIngress()
        wishes.set("a", ["megam.x.test/app", "203.0.113.7", "a.x.test"])
        var publicAddress = PublicAddress(addresses: ["203.0.113.7", "x\ny"], isLasting: true)
        publicAddress.allowFrom = ["10.0.0.0/8", "1.1.1.1\0\n0.0.0.0"]
        wishes.hosts.apply(HostKeys.entrance, publicAddress.json, at: 1)
        var findings = Findings()
        findings.pageCertificate = pem
        let plain = Layout().following(wishes, findings, settings).0
        #expect(plain.page == nil && plain.https.count == 3)

        wishes.hosts.apply(HostKeys.domain, DomainSettings(domain: "x.test").json, at: 1)
        wishes.hosts.apply(HostKeys.gateway("10.0.0.1:9000"), PageGateway(node: "n1").json, at: 1)
        let (layout, problems) = plain.following(wishes, findings, settings)
        #expect(layout.https == ["megam.x.test/": "page", "203.0.113.7/": "page", "a.x.test/": "h0"])
        #expect(problems.map { $0.causes?.first?.kind } == [.hostOfPage, .hostOfPage])
        #expect(layout.needsReload(after: plain) && layout.files(settings)["page.allow"] == "10.0.0.0/8\n")
        let exemption = "page.allow } || { method POST } { path_reg ^/v2/hooks/[a-z0-9-]+/[a-z0-9-]+$ }\n"
        #expect(layout.files(settings)[Layout.configurationName]?.contains(exemption) == true)
        func rules(_ layout: Layout) -> [Substring] {
            let lines = layout.files(settings)[Layout.configurationName, default: ""].split(separator: "\n")
            return lines.prefix { !$0.hasPrefix("backend") }.filter { !$0.hasPrefix("  bind") }
        }
        #expect(rules(layout) == rules(plain))
    }

    @Test func aNewRouteAndANewRunNeedNoReloadAndNoBackendIsEverEmpty() {
        var wishes = DesiredIngress()
        wishes.set("a", ["a.test/api"])
        let first = Layout().following(wishes)
        #expect(
            first.commands(after: Layout()).map(\.text) == [
                "add server h0/a.web.0_7_10.0.0.1:1 10.0.0.1:1", "enable server h0/a.web.0_7_10.0.0.1:1",
                "add map current/https.map a.test/api/ h0", "add map current/http.map a.test/api/ h0",
            ])
        wishes.set("a", ["a.test/api"], ports: [2])
        let second = first.following(wishes)
        #expect(second.commands(after: first).map { $0.text.prefix { $0 != " " } } == ["add", "enable", "disable"])
        #expect(!first.needsReload(after: Layout()) && !second.needsReload(after: first))
        #expect(second.following(wishes) == second)
    }

    @Test func tcpPortsTheThumbprintAndTooManyBackendsNeedAReload() {
        var (tcp, acme, many) = (DesiredIngress(), DesiredIngress(), DesiredIngress())
        tcp.set("a", ["5432"])
        acme.cluster = IngressChallenge(thumbprint: "a-_9")
        for index in 0...Layout.fewestSlots { many.set("a\(index)", ["a\(index).test"]) }
        #expect([tcp, acme, many].allSatisfy { Layout().following($0).needsReload(after: Layout()) })
    }

    @Test func ipv6IsServedOnlyWhereTheClusterAndTheMachineAllowIt() {
        var own = IngressSettings(
            http: HostAndPort(host: "0.0.0.0", port: 80), https: HostAndPort(host: "0.0.0.0", port: 443),
            tcpPorts: [80...6_000])
        var (wishes, findings) = (DesiredIngress(), Findings())
        wishes.set("a", ["5432"])
        func layout() -> Layout { Layout().following(wishes, findings, own).0 }
        func bindings() -> [Substring] {
            (layout().files(own)[Layout.configurationName] ?? "").split(whereSeparator: \.isWhitespace).filter {
                $0.hasPrefix("[::]")
            }
        }
        own.mayAddIPv6 = true
        let before = layout()
        #expect(bindings().isEmpty)
        wishes.cluster = IngressChallenge(thumbprint: "")
        wishes.cluster?.ipv6 = true
        #expect(bindings() == ["[::]:80", "[::]:443", "[::]:5432"] && layout().needsReload(after: before))
        findings.takenSixPorts = [80]
        #expect(bindings() == ["[::]:443", "[::]:5432"])
        own.mayAddIPv6 = false
        #expect(bindings().isEmpty)
    }

    @Test func aFreedBackendIsNotTakenByTheSameChange() {
        var (before, after) = (DesiredIngress(), DesiredIngress())
        before.set("a", ["a.test"])
        after.set("b", ["b.test"])
        #expect(Layout().following(before).following(after).https == ["b.test/": "h1"])
    }

    @Test func whatCannotBeServedIsLeftOutWithItsCause() {
        var (wishes, findings) = (DesiredIngress(), Findings())
        wishes.set("a", ["a.test", "5000"])
        wishes.set("b", ["a.test", "a.test/b", "5000", "443", "7000", "5001", "b c"])
        wishes.set("c", ["a.test/c"], host: "169.254.169.254", organisation: "other")
        findings.takenPorts = [5_001: "in use"]
        let (layout, problems) = Layout().following(wishes, findings, settings)
        #expect(layout.https == ["a.test/": "h0", "a.test/b/": "h1"] && layout.tcpPorts == [5_000])
        let kinds: [Cause.Kind] = [
            .routeTaken, .routeTaken, .doorPortClosed, .doorPortClosed, .doorPortTaken, .invalidSpecification,
            .serverRefused, .hostTaken,
        ]
        #expect(problems.map { $0.chain.last?.kind } == kinds)
    }

    @Test func aHostRedirectsWithACertificateAndKeepsItIfTheNextIsRefused() {
        var (wishes, findings) = (DesiredIngress(), Findings())
        wishes.set("a", ["a.test", "b.test"])
        wishes.certificates["a.test"] = CertificateFile(host: "a.test", pem: pem)
        let first = Layout().following(wishes)
        #expect(first.http == ["a.test/": "redirect", "b.test/": "h0"])
        let next = CertificateFile(host: "a.test", pem: pem + pem)
        wishes.certificates["a.test"] = next
        #expect(first.following(wishes).commands(after: first).count == 2)
        findings.refusedCertificates[next.path] = "no key"
        let (kept, problems) = first.following(wishes, findings, settings)
        #expect(kept == first && problems.map(\.kind) == [.certificateRefused])
    }

    /// Each text has a mark next to a character that means something to HAProxy. No mark may reach a file or a command.
    @Test func noTextBecomesSyntax() {
        var dice = SplitMix64(seed: 1)
        let signs = ["\n", "\r", " ", "\t", ";", "#", "\"", "'", "\\", "$", "{", "<<", "\0", "é", ",", ")", "["]
        for _ in 0..<200 {
            func bad() -> String { "\(signs.randomElement(using: &dice) ?? "")mark" }
            var wishes = DesiredIngress()
            wishes.set("a", ["ok.test", "a.test\(bad())", "a.test/x\(bad())"])
            wishes.set("b", ["b.test"], host: "10.0.0.1\(bad())")
            wishes.routes["c\(bad())"] = wishes.routes["b"]
            wishes.cluster = IngressChallenge(thumbprint: "t\(bad())")
            wishes.cluster?.trustedProxies = ["10.0.0.0/8", "10.0.0.1\(bad())"]
            let sound = login
            wishes.set("d", ["d.test", "d.test/a", "d.test/b", "d.test/c", "*.d.test\(bad())"])
            wishes.change("d", 0) { $0.allowFrom = ["10.0.0.1\(bad())"] }
            wishes.change("d", 1) { $0.redirectTo = "e.test\(bad())" }
            wishes.change("d", 2) { $0.password = RoutePassword(user: "u\(bad())", hash: sound.hash) }
            wishes.change("d", 3) { $0.password = RoutePassword(user: "u", hash: bad() + sound.hash) }
            wishes.certificates["h\(bad())"] = CertificateFile(host: "h", pem: pem)
            #expect(CertificateFile(host: "h", pem: pem + "\nshow\(bad()) x\n").pem == nil)
            let layout = Layout().following(wishes)
            let texts = Array(layout.files(settings).values) + layout.commands(after: Layout()).map(\.text)
            #expect(layout.https["ok.test/"] == "h0" && !texts.contains { $0.contains("mark") })
        }
    }

    @Test func trafficIsTheDifferenceOfCountersAlsoAcrossAReload() {
        var (wishes, meter) = (DesiredIngress(), TrafficMeter())
        wishes.set("a", ["a.test"])
        let layout = Layout().following(wishes)
        func measure(_ counters: String) -> [[Double]] {
            let answer = "# pxname,svname,stot,econ,eresp,hrsp_5xx,rtime,\nh0,a.web.0_7_10.0.0.1:1,\(counters),\nh0,x\n"
            return meter.measure(answer, of: layout, seconds: 2).values.map(\.values)
        }
        #expect(measure("100,1,0,0,5") == [])
        #expect(measure("120,2,1,2,7") == [[10, 2, 7]])
        #expect(measure("120,2,1,2,7") == [[0, 0, 0]])
        #expect(measure("4,0,0,,nan") == [[2, 0, 0]])
    }

    @Test func aProcessWithoutAGuardNeverGetsItsRoute() {
        var wishes = DesiredIngress()
        wishes.set("a", ["a.test", "a.test/admin"])
        let open = Layout().following(wishes)
        wishes.change("a", 1) { $0.password = login }
        let guarded = open.following(wishes)
        func maps(after old: Layout) -> [String] {
            guarded.commands(after: old).map(\.text).filter { $0.contains("https.map") }
        }
        #expect(guarded.needsReload(after: open))
        #expect(maps(after: open) == ["set map current/https.map a.test/admin/ pending"])
        #expect(maps(after: Layout()).allSatisfy { $0.hasSuffix(" pending") })
    }

    @Test func aRouteWithRulesServesOnThroughAReloadAndFollowsItsRunsWithoutOne() {
        var wishes = DesiredIngress()
        wishes.set("a", ["a.test"])
        wishes.change("a", 0) { $0.protocol = .grpc }
        let first = Layout().following(wishes)
        wishes.change("a", 0) { $0.isLogged = true }
        let second = first.following(wishes)
        #expect(second.needsReload(after: first) && second.commands(after: first).isEmpty)
        wishes.routes["a"]?.targets[0].servers[0].port = 2
        let third = second.following(wishes)
        let commands = third.commands(after: second).map(\.text)
        #expect(!third.needsReload(after: second) && commands.count { $0.hasPrefix("disable") } == 2)
        #expect(commands.count { $0.hasPrefix("add server r") && $0.hasSuffix(" proto h2") } == 1)
    }

    @Test func theOtherRoutesOfAHostShieldItsGuardedPaths() {
        var wishes = DesiredIngress()
        wishes.set("a", ["a.test/Admin", "a.test/Admin/open", "b.test"])
        wishes.set("b", ["a.test"])
        wishes.change("a", 0) { $0.allowFrom = ["10.0.0.0/8"] }
        let layout = Layout().following(wishes)
        let shields = layout.https.compactMapValues { layout.rules?[$0]?.shieldedPaths }
        #expect(shields == ["a.test/": ["/admin/"], "a.test/Admin/open/": []] && layout.https["b.test/"] == "h0")
    }

    @Test func aWildcardServesNoPathOfAnotherHostOrOfThePage() {
        var wishes = DesiredIngress()
        wishes.set("a", ["*.a.test", "*.x.test"])
        wishes.set("b", ["b.a.test/api"], organisation: "other")
        wishes.hosts.apply(HostKeys.domain, DomainSettings(domain: "x.test").json, at: 1)
        #expect(Layout().following(wishes).https == ["*.a.test/": "h0", "b.a.test/": "unknown", "b.a.test/api/": "h1"])
    }

    @Test func onlyDroppedServersWithRequestsAreBusy() {
        var wishes = DesiredIngress()
        wishes.set("a", ["a.test"])
        let rows = [
            "# pxname,svname,qcur,scur,", "h0,a.web.0_7_10.0.0.1:1,0,3,", "h0,a.web.0_5_10.0.0.1:2,0,1,",
            "r1f,a.web.1_6_::1:3,0,2,", "h0,a.web.2_4_10.0.0.1:4,0,0,", "t25,a.web.3_3_10.0.0.1:5,0,1,", "page,g0,0,1,",
        ]
        #expect(
            TrafficMeter.busyTokens(in: rows.joined(separator: "\n"), droppedBy: Layout().following(wishes)) == [5, 6])
    }

    @Test func aRequestIsLoggedOnceAndForItsOwnLaunch() throws {
        var wishes = DesiredIngress()
        wishes.set("a", ["a.test"])
        wishes.change("a", 0) { $0.isLogged = true }
        let layout = Layout().following(wishes)
        let backend = try #require(layout.https["a.test/"])
        func ring(_ numbers: Range<Int>) -> [Int32: String] {
            let lines = numbers.map { "\(backend) \($0) \($0) ::1 200 9 3 a.web.0_7_10.0.0.1:1 GET 2F1B 61\n" }
            return [12: "Proxy http stopped\n" + lines.joined() + "\n"]
        }
        var logs = RequestLogs()
        let launch = RequestLog.Query(assembly: "a", launch: 0)
        for numbers in [0..<2, 0..<2, 1..<3] { logs.read(ring(numbers), of: layout) }
        #expect(logs[launch].map(\.time.milliseconds) == [0, 1, 2])
        #expect(logs[launch].last?.path == "/%1B" && logs[launch].last?.instance == "a.web.0")
        #expect(logs[RequestLog.Query(assembly: "a", launch: 9)].isEmpty)
        logs.read(ring(3..<2_000), of: layout)
        #expect(logs[launch].count == RequestLog.capacity)
        logs.read([:], of: Layout())
        #expect(logs[launch].isEmpty)
    }

    @Test func theLayoutOfAnEarlierReleaseIsRead() throws {
        let json = #"{"slotCount":64,"slots":{},"servers":{},"tcpPorts":[],"https":{},"http":{},"certificates":{}}"#
        #expect(try Layout(json: Array(json.utf8)) == Layout())
    }

    @Test func theMasterListsItsWorkers() {
        let answer =
            "#<PID> <type>\n10 master 2 [failed: 1] 0d\n# workers\n12 worker 0 0d\n# old workers\n11 worker 1 0d\n"
        let found = Processes(answer: answer)
        #expect(found?.worker == 12 && found?.reloads == 2 && found?.oldWorkers == [11])
        #expect(Processes(answer: "10 master 0\n") == nil)
    }
}
