import LaunchModel
import Testing

@testable import EtcdClient
@testable import Operations
@testable import Voters

struct RetirementPlannerTests {
    private let instance = InstanceID(assembly: "shop", component: "db", index: 0)
    private var inventory = Inventory()
    private var records = RepairRecords.Contents(cluster: HexID(1))
    private var members = (UInt64(1)...3).map {
        ClusterMember(id: $0, name: "m\($0)", peerURLs: ["http://m\($0):2380"], clientURLs: [], isLearner: false)
    }

    init() {
        let record = NodeRecord(name: "m1", address: "a", agentAddress: "a:1", capacity: Resources(), version: "0.10.0")
        inventory.nodes["m1"] = Stored(value: record, createRevision: 1, modRevision: 1)
        inventory.presences["m1"] = NodePresence(since: .now, pid: 1)
    }

    private func step(_ node: String = "m1", abandonsVolumes: Bool = false) throws -> RetirementPlanner.Step {
        try RetirementPlanner(
            node: node, inventory: inventory, records: records, members: members, abandonsVolumes: abandonsVolumes
        ).nextStep()
    }

    private func refusal(_ node: String = "m1", abandonsVolumes: Bool = false) -> String {
        #expect(throws: OperationError.self) { try step(node, abandonsVolumes: abandonsVolumes) }?.description ?? ""
    }

    private mutating func drain() { inventory.drains["m1"] = Drain(since: .now, by: nil) }

    @Test mutating func eachStepFollowsFromTheStoreAlone() throws {
        let component = ComponentSpecification(name: "db", command: "sleep", arguments: [], count: 1)
        let assignment = Assignment(instance: instance, launch: 1, generation: 1, run: true, component: component)
        let slot = Slot(instance: instance, node: "m1")
        inventory.assignments[slot] = Stored(value: assignment, createRevision: 2, modRevision: 2)
        inventory.reports[slot] = Report(token: 2, generation: 1, state: .running, since: .now)
        #expect(try step() == .drain)
        drain()
        #expect(try step() == .report(.draining))
        inventory.assignments = [:]
        #expect(try step() == .report(.draining), "the run has not stopped yet")
        inventory.reports = [:]
        #expect(try step() == .mark)
        records.exclusions.retired["m1"] = Exclusion(member: HexID(7))
        #expect(try step() == .mark, "the mark names another member")
        records.exclusions.retired["m1"] = Exclusion(member: HexID(1))
        #expect(try step() == .dismiss)
        records.standbys = [Standby(name: "p", zone: nil, peerURLs: ["http://p:2380"])]
        #expect(try step() == .report(.leavingStore))
        members.removeFirst()
        #expect(try step() == .forget)
        inventory.presences = [:]
        #expect(try step() == .forget)
        inventory.nodes = [:]
        #expect(try step() == .report(.retired))
    }

    @Test mutating func aVolumeStaysBehindOnlyByAPersonsWord() throws {
        let volume = VolumeRecord.ID(instance, name: "data")
        inventory.volumes["m1"] = [volume: VolumeRecord(since: .now, token: 2)]
        #expect(refusal().contains("m1 keeps the volumes shop.db.0:data"))
        #expect(try step(abandonsVolumes: true) == .drain)
        drain()
        inventory.deletions["m1"] = [.volume(volume)]
        #expect(try step() == .report(.deletingVolumes))
        inventory.presences = [:]
        #expect(try step() == .mark)
    }

    @Test mutating func theLastVoterNeedsASuccessor() throws {
        members.removeLast(2)
        records.standbys = [Standby(name: "p", zone: nil, peerURLs: ["http://p:2380"])]
        #expect(try step() == .drain)
        records.exclusions.demoted["p"] = Exclusion()
        #expect(refusal().contains("last voter"))
    }

    @Test func aMemberWithoutAnAgentIsRetiredButAnUnknownNameIsNot() throws {
        #expect(try step("m2") == .mark)
        #expect(refusal("m7").contains("there is no node"))
    }
}
