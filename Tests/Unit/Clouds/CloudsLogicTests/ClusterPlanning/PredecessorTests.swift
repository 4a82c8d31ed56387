import CloudModel
import LaunchModel
import Testing

@testable import ClusterPlanning

/// Three voters s1 to s3, of which s2 is down.
@Suite struct PredecessorTests {
    private var record = ClusterRecord(
        ClusterOrder(name: "shop", cloud: "ssh"), in: .ofServers, caller: nil, at: Timestamp(milliseconds: 0),
        random: (1, 2))
    private var roster = NodeRoster()

    private mutating func found(in network: String) throws {
        record.servers = (1...3).map {
            Server(
                destination: "root@s\($0)", name: "s\($0)", address: "\(network).\($0)",
                publicAddress: "203.0.113.\($0)",
                isVoter: true, hasJoined: true)
        }
        record.doorAddresses = record.servers?.compactMap(\.publicAddress)
        let nodes = (1...3).map {
            #"{"record": {"name": "s\#($0)", "address": "\#(network).\#($0)"}, "up": \#($0 != 2)}"#
        }
        let json = """
            {"nodes": [\(nodes.joined(separator: ","))], "refusals": {}, "store": {"wanted": 3, "voters": ["s1", "s2", "s3"]},
             "security": {"state": "secure", "admitted": {"s1": "voter", "s2": "voter", "s3": "voter"}}}
            """
        roster = try NodeRoster(json: Array(json.utf8))
    }

    private mutating func forget() {
        roster.nodes.remove(at: 1)
        roster.security?.admitted["s2"] = nil
        roster.store?.voters = ["s1", "s3"]
        record.follow(roster)
    }

    private func makeSurvey(of facts: ServerFacts, replacing replaced: String?) throws -> ServerSurvey {
        let members = (record.servers ?? []).filter { roster.isUp($0.name) }
        return try ServerSurvey(
            [facts], for: record, joining: members, asVoters: false, architectures: ["amd64"], roster: roster,
            replacing: replaced)
    }

    private func admit(_ facts: ServerFacts, replacing replaced: String? = nil) throws -> [Server] {
        let survey = try makeSurvey(of: facts, replacing: replaced)
        #expect(!survey.probes.contains { $0.from == facts.destination && $0.to == facts.destination })
        return try survey.servers(after: Set(survey.probes))
    }

    private func complaint(about facts: ServerFacts, replacing replaced: String? = nil) -> String {
        #expect(throws: ServerSurvey.Unfit.self) { try admit(facts, replacing: replaced) }?.complaints.joined() ?? ""
    }

    @Test(arguments: ["root@s2", "admin@203.0.113.2"])
    mutating func aServerAtAForgottenNodesAddressTakesItsNameAndItsRole(destination: String) throws {
        try found(in: "203.0.113")
        let facts = serverFacts(destination, ["203.0.113.2"], dialled: "203.0.113.2")
        // The address may have moved from a machine that is only switched off.
        let request = complaint(about: facts)
        #expect(request.contains("megam nodes add \(destination) --replace s2"))
        forget()
        let admitted = try admit(facts)
        #expect(admitted.map(\.name) == ["s2"] && admitted.map(\.isVoter) == [true])
        record.enter(admitted)
        #expect(record.servers?.map(\.destination) == ["root@s1", destination, "root@s3"])
    }

    @Test(arguments: ["203.0.113.2", "203.0.113.9"])
    mutating func aServerReplacesTheNodeThatAPersonNames(address: String) throws {
        try found(in: "203.0.113")
        let facts = serverFacts("root@s2", [address], dialled: address)
        #expect(complaint(about: facts).contains("megam nodes add root@s2 --replace s2"))
        #expect(try makeSurvey(of: facts, replacing: "s2").nodeToForget?.name == "s2")
        let admitted = try admit(facts, replacing: "s2")
        #expect(admitted.map(\.name) == ["s2"] && admitted.map(\.isVoter) == [true])
        // The command was interrupted after it had forgotten the node.
        forget()
        #expect(try makeSurvey(of: facts, replacing: "s2").nodeToForget == nil)
        #expect(try admit(facts, replacing: "s2") == admitted)
    }

    @Test mutating func noNodeIsReplacedThatRunsOrWasAnotherServer() throws {
        try found(in: "203.0.113")
        let stranger = serverFacts("root@new", ["203.0.113.9"])
        #expect(complaint(about: serverFacts("root@s3", ["203.0.113.3"]), replacing: "s3").contains("s3 is up"))
        #expect(complaint(about: serverFacts("root@s2", ["203.0.113.2"]), replacing: "s3").contains("--replace s2"))
        #expect(complaint(about: stranger, replacing: "s2").contains("leave --replace out"))
        #expect(complaint(about: stranger, replacing: "s7").contains("has no node s7"))
    }

    @Test mutating func aReplacementMustPassAllProbes() throws {
        try found(in: "203.0.113")
        let survey = try makeSurvey(of: serverFacts("root@s2", ["203.0.113.2"]), replacing: "s2")
        let reached = Set(survey.probes.filter { !$0.isUDP })
        #expect(throws: ServerSurvey.Unfit.self) { try survey.servers(after: reached) }
    }

    @Test mutating func itVotesUnaskedOnlyIfThereIsASeatForIt() throws {
        try found(in: "203.0.113")
        forget()
        #expect(try admit(serverFacts("root@s2", ["203.0.113.2"])).map(\.isVoter) == [true])
        roster.store?.wanted = 2
        #expect(try admit(serverFacts("root@s2", ["203.0.113.2"])).map(\.isVoter) == [false])
        roster.store = .init(wanted: 3, voters: ["s1", "s2", "s3"])
        #expect(try admit(serverFacts("root@s2", ["203.0.113.2"])).map(\.isVoter) == [true])
    }

    @Test mutating func anInterruptedReplacementStaysAVoter() throws {
        try found(in: "203.0.113")
        forget()
        let facts = serverFacts("root@s2", ["203.0.113.2"])
        let first = try admit(facts)
        record.enter(first)
        let second = try admit(facts)
        #expect(second == first && second.map(\.isVoter) == [true])
        #expect(second.map { $0.agrees(asVoter: false) && $0.agrees(asVoter: true) } == [true])
    }

    @Test(arguments: [true, false]) func anyOtherServerMustBeRepeatedInItsRole(isVoter: Bool) {
        let server = Server(destination: "root@s4", name: "s4", address: "203.0.113.4", isVoter: isVoter)
        #expect(server.agrees(asVoter: isVoter) && !server.agrees(asVoter: !isVoter))
    }

    @Test mutating func aHostNameMakesNoSuccessor() throws {
        try found(in: "203.0.113")
        let admitted = try admit(serverFacts("root@new", ["203.0.113.9"], ["host": "s2"]))
        #expect(admitted.map(\.name) == ["s2-2"] && admitted.map(\.isVoter) == [false])
    }

    @Test(arguments: [true, false]) mutating func aServersOwnWordMakesNoSuccessor(isRecorded: Bool) throws {
        try found(in: "203.0.113")
        if !isRecorded { record.servers?.remove(at: 1) }
        let claimant = serverFacts("root@new", ["203.0.113.9", "203.0.113.2"], dialled: "203.0.113.9")
        #expect(try admit(claimant).map(\.isVoter) == [false])
        #expect(complaint(about: serverFacts("root@new", ["203.0.113.2"])).contains("megam nodes forget s2"))
        let dialled = serverFacts("root@new", ["203.0.113.2"], dialled: "203.0.113.2")
        #expect(complaint(about: dialled).contains("megam nodes forget s2"))
    }

    @Test mutating func aNodeThatMayOnlyBeSwitchedOffNeedsAPersonsWord() throws {
        try found(in: "10.0.0")
        let (stranger, moved) = (serverFacts("root@new", ["10.0.0.2"]), serverFacts("root@s2", ["10.0.0.9"]))
        #expect(complaint(about: stranger).contains("megam nodes forget s2"))
        #expect(complaint(about: moved).contains("megam nodes forget s2"))
        let floating = serverFacts("root@s2", ["10.0.0.2"], dialled: "203.0.113.2")
        #expect(complaint(about: floating).contains("megam nodes forget s2"))
        forget()
        #expect(try admit(serverFacts("root@new", ["10.0.0.2"], dialled: "203.0.113.2")).map(\.name) == ["s2"])
        #expect(try admit(moved).map(\.name) == ["s2"])
    }

    @Test mutating func theRecordCountsNoServerThatHasLeft() throws {
        try found(in: "203.0.113")
        forget()
        #expect(ClusterSummary(record).machines == 2 && record.doorAddresses == ["203.0.113.1", "203.0.113.3"])
        #expect(record.servers?.count == 3)
    }

    @Test mutating func aServerWithoutASeatIsToldWhy() throws {
        try found(in: "203.0.113")
        #expect(roster.seat(of: "s1") == .taken && roster.seat(of: "s4") == .heldBy("s2") && roster.liveVoters == 2)
        forget()
        #expect(roster.seat(of: "s4") == .coming && roster.takenSlots == 2)
        roster.store = .init(wanted: 1, voters: ["s1"])
        #expect(roster.seat(of: "s3") == .spare(seats: 1))
    }
}
