import AgentCore
import LaunchModel
import SeededRandom
import Testing

@testable import Agent

private func id(_ text: String) -> InstanceID { InstanceID(text) ?? InstanceID(assembly: "", component: "", index: 0) }

private func target(_ instance: String, on node: Int, _ ports: [String: Int]?, bridge: Bool? = nil) -> NameRecord.Target
{
    NameRecord.Target(
        instance: id(instance), node: "n\(node)", host: "10.0.0.\(node)", ports: ports, isOnBridge: bridge)
}

/// A node with an instance of `shop`, which belongs to `acme` as `blog` does.
private func makeState(_ targets: [NameRecord.Target] = []) -> NameState {
    var state = NameState()
    state.members[id("shop.web.0")] = NameState.Member(run: "1.1", isContainer: false)
    let db = NameRecord.Component(name: "db", aliases: ["My_DB", "two words"], targets: targets)
    state.receive(NameRecord(organisation: "acme", components: [db], hosts: ["10.0.0.1"]), of: "shop")
    state.receive(NameRecord(organisation: "acme", components: [.init(name: "db")], hosts: ["10.0.0.2"]), of: "blog")
    state.receive(NameRecord(organisation: "other", components: [.init(name: "db")], hosts: ["10.0.0.9"]), of: "bank")
    state.assignAddresses()
    return state
}

private func translations(_ state: NameState, on node: NameRules.Node = .init(name: "n1")) -> [Substring] {
    NameRules(state, on: node).script(table: "t").split(separator: "\n").filter { $0.contains("dnat") }
}

@Test func aRunSeesItsOwnNamesAndTheFullNamesOfItsOrganisation() {
    var state = makeState()
    state.members[id("bank.db.0")] = NameState.Member(run: "1.1", isContainer: false)
    state.assignAddresses()
    #expect(state.entries(for: "shop", component: "web").map(\.names) == [["db", "My_DB", "db.shop"], ["db.blog"]])
    #expect(state.entries(for: "bank", component: "db").map(\.names) == [["db", "db.bank"]])
    #expect(makeState().saved.records.keys.sorted() == ["blog", "shop"])
}

@Test func addressesAreDistinctAndStayWhileOthersComeAndGo() throws {
    var state = makeState()
    // These two names have the same first choice.
    var first: [UInt32: String] = [:]
    let pair = (0...).lazy.compactMap { number -> [String]? in
        let name = "c\(number)x\(number * 7_919)"
        return first.updateValue(name, forKey: "\(name).blog".stableHash & 0xFF_FFFF).map { [$0, name] }
    }.first { _ in true }
    let names = try #require(pair)
    state.receive(NameRecord(organisation: "acme", components: names.map { .init(name: $0) }), of: "blog")
    state.assignAddresses()
    let before = state.addresses
    #expect(Set(before.values).count == 3 && before.values.allSatisfy(\.isVirtual))
    state = try NameState(json: state.saved.json)
    state.receive(NameRecord(organisation: "acme", components: [.init(name: names[1])]), of: "blog")
    state.assignAddresses()
    #expect(state.addresses == before.filter { $0.key != "\(names[0]).blog" })
}

@Test func connectionsAreSharedEvenlyAmongTheTargets() {
    let targets = (1...3).map { target("shop.db.\($0)", on: $0, ["5432/tcp": 61_000 + $0]) }
    let expected: [Substring] = [
        "tcp dport 5432 numgen random mod 3 0 dnat ip to 10.0.0.1:61001",
        "tcp dport 5432 numgen random mod 2 0 dnat ip to 10.0.0.2:61002", "tcp dport 5432 dnat ip to 10.0.0.3:61003",
    ]
    #expect(translations(makeState(targets)) == expected)
}

@Test func aContainerOfThisMachineIsCalledOnItsBridge() throws {
    let state = makeState([target("shop.db.0", on: 1, ["5432/tcp": 61_000], bridge: true)])
    var node = NameRules.Node(name: "n1")
    #expect(translations(state, on: node).isEmpty)
    node.containers[id("shop.db.0")] = IPAddress("10.88.0.5")
    #expect(translations(state, on: node) == ["tcp dport 5432 dnat ip to 10.88.0.5:5432"])
    node.name = "n2"
    #expect(translations(state, on: node) == ["tcp dport 5432 dnat ip to 10.0.0.1:61000"])
    node.localAddresses = [try #require(IPAddress("10.0.0.1"))]
    #expect(translations(state, on: node).isEmpty)
}

@Test func aComponentOnASilentNodeKeepsItsTargets() {
    var state = makeState([target("shop.db.0", on: 2, nil)])
    var db = NameRecord.Component(name: "db")
    db.isUnreported = true
    state.receive(NameRecord(organisation: "acme", components: [db]), of: "shop")
    #expect(translations(state) == ["meta l4proto { tcp, udp } dnat ip to 10.0.0.2"])
    state.receive(NameRecord(organisation: "acme", components: [.init(name: "db")]), of: "shop")
    #expect(translations(state).isEmpty)
}

@Test(arguments: ["127.0.0.1", "169.254.1.1", "242.0.0.1", "0.0.0.0", "10.9.9.9", "fd00::1", "10.0.0.2; accept"])
func anUnfitAddressOfANodeMakesNoRule(host: String) {
    var bad = target("shop.db.0", on: 2, ["80/tcp": 80])
    bad.host = host
    let state = makeState([bad, target("shop.db.1", on: 2, ["x": 80, "80/tcp": 70_000])])
    #expect(translations(state, on: .init(name: "n1", closedAddresses: [IPAddress(bits: 0x0A09_0909)])).isEmpty)
}

@Test func onlyTheOrganisationsNodesMayCallAnExposedPort() {
    var state = makeState()
    state.members[id("shop.web.0")]?.privatePorts = [NetworkPort(61_000)]
    let fences = NameRules(state, on: .init(name: "n1")).fences
    #expect(fences["acme"]?.callers.sorted().map(\.description) == ["10.0.0.1", "10.0.0.2"] && fences.count == 1)
}

@Test func aHostsFileKeepsItsOtherLines() {
    let file = "127.0.0.1\tlocalhost # ours\n127.0.1.1 vm DB\n10.0.0.7 db\n242.1.1.1 gone\n"
    let entries = [HostsFile.Entry(address: IPAddress(bits: 0xF200_0001), names: ["db", "db.shop"])]
    let merged = String(decoding: HostsFile.merge(entries, into: Array(file.utf8)), as: UTF8.self)
    #expect(merged == "127.0.0.1\tlocalhost # ours\n127.0.1.1 vm\n242.0.0.1 db db.shop\n")
}

@Test func referencesAreReplacedOnce() throws {
    var web = ComponentSpecification(name: "web", command: "a")
    web.environment = ["URL": "pg://${secrets.PW}@${db.host}:${db.port.sql}/${x}", "PLAIN": "${db.host}"]
    web.templatedVariables = ["URL"]
    web.binds = [Binding(component: "db")]
    let bound = ["db": ["DB_HOST": "fd00::1", "DB_PORT_SQL": "5"]]
    let values = try web.expandTemplates(bound: bound, secrets: ["PW": "${db.host}"])
    #expect(values == ["URL": "pg://${db.host}@[fd00::1]:5/${x}"])
    #expect(throws: MissingVariable.self) { try web.expandTemplates(bound: [:], secrets: ["PW": ""]) }
}

@Test func randomTextsSurviveTheParsers() {
    var random = SplitMix64(seed: 77)
    let pieces = ["${", "}", "$", "db", ".", "host", "242.0.0.1", " ", "\n", "#", "é", "/udp", "53", "\t"]
    let entries = [HostsFile.Entry(address: IPAddress(bits: 0xF200_0001), names: ["db"])]
    for _ in 0..<2_000 {
        let text = (0..<Int.random(in: 0...12, using: &random)).compactMap { _ in pieces.randomElement(using: &random) }
            .joined()
        #expect(EnvironmentTemplate(text).mappingLiterals { $0 } == text)
        let merged = HostsFile.merge(entries, into: Array(text.utf8))
        #expect(HostsFile.merge(entries, into: merged) == merged)
        if let port = NetworkPort(text) { #expect(NetworkPort("\(port)") == port) }
    }
}
