import LaunchModel
import LocalNode
import Testing

@testable import Agent

@Suite struct PreviewIsolationTests {
    private let preview = TrialID(bits: 0x0000_1234)
    private let drill = TrialID(bits: 0x0000_ABCD)
    private var members = TrialMembers()

    private var bounds: InternetBounds {
        var bounds = InternetBounds()
        bounds.nodes = ["vm1": IPAddress(bits: 0xC000_0201), "vm2": IPAddress(bits: 0xC000_0202)]
        bounds.resolvers = [IPAddress(bits: 0x0A09_0909)]
        bounds.closed = [IPAddress(bits: 0xCB00_714D)]
        return bounds
    }

    private func internetRules(verdict: String) -> [String] {
        let parts: [String] = [
            "meta l4proto { tcp, udp, icmp }",
            "ip daddr != { 0.0.0.0/8, 10.0.0.0/8, 100.64.0.0/10, 127.0.0.0/8, 169.254.0.0/16, 172.16.0.0/12,",
            "192.168.0.0/16, 198.18.0.0/15, 224.0.0.0/3 }",
            "ip daddr != { 192.0.2.1, 192.0.2.2, 203.0.113.77 } fib daddr type unicast",
            #"fib daddr oifname != "gulpb*" fib daddr oifname != "gulpv*" fib daddr oifname != "docker0*""#,
            #"fib daddr oifname != "podman*" fib daddr oifname != "cni-podman*""#,
            verdict,
        ]
        return ["ip daddr { 10.9.9.9 } meta l4proto { tcp, udp } th dport 53 \(verdict)", parts.joined(separator: " ")]
    }

    private mutating func add(_ component: String, seat: UInt16, to trial: TrialID, hasInternet: Bool = false) throws {
        var member = TrialMembers.Member(macAddress: MACPrefix(trial: trial).address(ofSeat: seat))
        let port: Int = 61_000 + Int(seat)
        member.ports = [NetworkPort(port), NetworkPort(port + 100, isUDP: true)]
        if trial == preview { member.isServed = true }
        if hasInternet { member.hasInternet = true }
        let instance = InstanceID(assembly: trial.name(ofCopyOf: "shop"), component: component, index: 0)
        try members.add(member, as: instance)
    }

    private var script: String { TrialRules(members: members, servicePorts: []).script(table: "t") }

    private func rules(in chain: String, of script: String) -> [String] {
        let lines: [String] = script.split(separator: "\n").map { String($0) }
        let body = lines.drop { $0 != "chain \(chain) {" }.dropFirst().prefix { $0 != "}" }
        return body.filter { !$0.hasPrefix("type ") }
    }

    @Test mutating func theNodesReachOnlyTheTCPPortsOfAPreview() throws {
        try add("web", seat: 1, to: preview)
        try add("web", seat: 2, to: drill)
        members.bounds = bounds
        let local = "ct state new tcp dport { 61001 } fib daddr type local"
        let remote = "ip saddr { 192.0.2.1, 192.0.2.2 } \(local)"
        // The trials' own chains come first, and the refusals last.
        let arriving: [String] = rules(in: "trials_in", of: script)
        #expect(arriving.count == 4)
        #expect(arriving.dropFirst(2).first == "\(remote) goto allowed_call")
        #expect(rules(in: "trials_output", of: script).first == "\(local) goto allowed_call")
        let refusal = "ct mark & 536870912 != 0 goto refuse"
        #expect(rules(in: "previews_in", of: script) == ["\(remote) \(refusal)"])
        #expect(rules(in: "previews_output", of: script) == ["\(local) \(refusal)"])
    }

    @Test mutating func onlyAMemberThatWasAllowedTheInternetGetsIt() throws {
        try add("web", seat: 1, to: preview, hasInternet: true)
        try add("db", seat: 2, to: preview)
        try add("web", seat: 3, to: drill)
        members.bounds = bounds
        let source = "ether saddr & ff:ff:ff:ff:ff:00 { 0e:12:34:00:01:00 }"
        var expected: [String] = internetRules(verdict: "goto allowed_call").map { "\(source) \($0)" }
        expected.append("goto refused_call")
        let last: [String] = Array(rules(in: "from_0", of: script).suffix(3))
        #expect(last == expected)
        let ofDrill: String = rules(in: "from_1", of: script).joined()
        #expect(ofDrill.contains("61003") && !ofDrill.contains("ip daddr"))
    }

    @Test mutating func withoutTheNodesAddressesAPreviewGetsNoInternet() throws {
        try add("web", seat: 1, to: preview, hasInternet: true)
        let routed: Substring = script.split(separator: "table bridge")[0]
        #expect(routed.contains("from_0") && !routed.contains("ip daddr") && !routed.contains("ip saddr"))
    }

    @Test mutating func theNodesAddressesChangeNothingForADrill() throws {
        try add("web", seat: 1, to: drill)
        let before = script
        members.bounds = bounds
        #expect(script == before)
        #expect(!script.contains("previews_"))
    }

    @Test mutating func aPortThatADrillGetsIsClosedToTheNodesAgain() throws {
        try add("web", seat: 1, to: preview)
        members.bounds = bounds
        try add("web", seat: 1, to: drill)
        #expect(!script.contains("tcp dport { 61001 }"))
    }

    @Test mutating func theSavedMembersKeepTheirWalls() throws {
        try add("web", seat: 1, to: preview, hasInternet: true)
        members.bounds = bounds
        let before = script
        members = try TrialMembers(json: members.json)
        #expect(script == before)
    }

    @Test func aPreviewsBuilderCallsOnlyTheInternetAndAnswersNobody() {
        let script = PreviewBuildIsolation.script(table: "t", within: bounds)
        var expected: [String] = ["ct direction reply drop"]
        expected += internetRules(verdict: "accept")
        expected += ["meta pkttype { broadcast, multicast } drop", "meta l4proto tcp reject with tcp reset", "reject"]
        #expect(rules(in: "from_builder", of: script) == expected)
        let arriving: String = rules(in: "builds_in", of: script).joined()
        #expect(arriving.hasSuffix("== 06:67:70:00:00:00 goto from_builder"))
        let counts: [String: Int] = ["inet t": 7, "bridge t": 3]
        #expect(OwnTables.countRules(in: script) == counts)
    }

    private func makeOrder() -> BuildOrder {
        let recipe = ImageBuild(context: FileBundle(digest: "", bytes: 0), dockerfile: "Dockerfile")
        var order = BuildOrder(assembly: "shop", recipe: recipe)
        order.organisation = "acme"
        return order
    }

    @Test func aBuilderWithoutAUserNamespaceNeedsThePermission() throws {
        let order = makeOrder()
        try PreviewBuildIsolation.checkPermission(of: order, hasUserNamespace: true)
        var refusal = ""
        do { try PreviewBuildIsolation.checkPermission(of: order, hasUserNamespace: false) } catch {
            refusal = "\(error)"
        }
        #expect(refusal.hasSuffix("megam organisations grant acme preview-builds"))
        var permitted = order
        permitted.mayLackUserNamespace = true
        try PreviewBuildIsolation.checkPermission(of: permitted, hasUserNamespace: false)
    }

    @Test func previewsHaveABuilderApartFromProductions() {
        var order = makeOrder()
        #expect(order.shareholder == "acme")
        order.isPreview = true
        #expect(order.shareholder == "acme/previews")
    }

    @Test func onlyThePreviewsOfOneAssemblyShareACache() {
        func holder(ofPreviewOf original: String, in trial: UInt32) -> String {
            var order = makeOrder()
            order.assembly = TrialID(bits: trial).name(ofCopyOf: original)
            order.isPreview = true
            order.previewOf = original
            return order.cacheHolder
        }
        #expect(holder(ofPreviewOf: "shop", in: 1) == holder(ofPreviewOf: "shop", in: 2))
        #expect(holder(ofPreviewOf: "shop", in: 1) != holder(ofPreviewOf: "blog", in: 3))
        #expect(holder(ofPreviewOf: "shop", in: 1) != makeOrder().cacheHolder)
    }
}
