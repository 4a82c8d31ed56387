import LaunchModel
import SeededRandom
import Testing

@testable import Engine

@Suite struct SubnetPlanTests {
    private func node(_ networks: [String]?, at address: String = "192.0.2.1") -> NodeRecord {
        var record = NodeRecord(name: "", address: address, agentAddress: "", capacity: Resources(), version: "")
        record.addresses = networks.map(AddressReport.init)
        return record
    }

    private func plan(_ nodes: [String: NodeRecord?], _ present: [String: String] = [:], in ranges: [String]? = nil)
        -> SubnetPlan
    {
        SubnetPlan(
            nodes: nodes, present: present.compactMapValues { IPAddress($0).map(ContainerSubnet.init) },
            ranges: ranges?.compactMap { IPRange($0) } ?? ContainerSubnet.usualRanges)
    }

    @Test func subnetsAvoidEveryNodesNetworksAndNeighbours() {
        let nodes = ["a": node([]), "b": node(["10.72.0.0/16"]), "old": node(nil, at: "10.73.9.9")]
        #expect(plan(nodes).given.mapValues(\.description) == ["a": "10.74.0.0/24", "b": "10.74.1.0/24"])
        #expect(plan(["a": node(["10.0.0.0/8"])]).given["a"]?.description == "172.28.0.0/24")
    }

    @Test func aWorkerThatClaimsAllRangesHarmsOnlyItself() {
        let nodes = ["a": node([]), "b": node([]), "thief": node(["0.0.0.0/0"])]
        let plan = plan(nodes, ["a": "10.72.0.0"])
        #expect(
            plan.given.mapValues(\.description) == ["b": "10.72.1.0/24"] && plan.released.isEmpty
                && plan.unserved == ["thief"])
    }

    @Test func aSubnetGoesOnlyWithItsNodeOrItsRange() {
        let present = ["gone": "10.72.0.0", "damaged": "10.72.1.0", "a": "10.72.2.0"]
        let nodes: [String: NodeRecord?] = ["damaged": nil, "a": node(["10.72.0.0/13"]), "new": node([])]
        #expect(plan(nodes, present).released == ["gone"] && plan(nodes, present).given.keys.sorted() == ["new"])
        #expect(plan(nodes, present, in: ["10.9.0.0/16"]).given["a"]?.description == "10.9.0.0/24")
        let none = plan(nodes, present, in: [])
        #expect(none.released.count == 3 && none.given.isEmpty && none.unserved.isEmpty)
    }

    @Test func noTwoNodesEverShareASubnet() throws {
        var random = SplitMix64(seed: 122)
        let ranges = ["10.9.0.0/21", "10.9.4.0/22"].compactMap { IPRange($0) }
        var (nodes, present) = ([String: NodeRecord?](), [String: ContainerSubnet]())
        for _ in 0..<500 {
            let name = "n\(Int.random(in: 0..<12, using: &random))"
            let claim = "10.9.\(Int.random(in: 0..<16, using: &random)).0/\(Int.random(in: 21...26, using: &random))"
            if Bool.random(using: &random) { nodes[name] = node([claim]) } else { nodes.removeValue(forKey: name) }
            let plan = SubnetPlan(nodes: nodes, present: present, ranges: ranges)
            #expect(plan.given.keys.allSatisfy { present[$0] == nil } && plan.released.allSatisfy { nodes[$0] == nil })
            present = present.filter { !plan.released.contains($0.key) }.merging(plan.given) { $1 }
            #expect(Set(present.values).count == present.count)
        }
        let subnet = try #require(present.values.first)
        #expect(try ContainerSubnet(json: subnet.json) == subnet)
    }
}
