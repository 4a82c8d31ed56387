import Feedback
import LaunchModel
import Prometheus
import Testing

@testable import Analytics

@Suite struct HealthExportTests {
    private let vm7 = GangliaHost(
        name: "vm7", address: "10.0.0.7", ageSeconds: 3,
        metrics: [
            .init(name: "instances", value: "2", type: "uint32", units: "instances", group: "megam", lifeSeconds: 0)
        ])

    private func node(_ name: String, at address: String = "a", age: Int64 = 0, _ samples: [String: Sample] = [:])
        -> NodeHealth
    {
        let room = Resources(millicores: 1_500, memoryBytes: 8)
        return NodeHealth(
            NodeRecord(name: name, address: address, agentAddress: "", zone: "<Zürich>", capacity: room, version: ""),
            frame: Frame(time: 0, spanMilliseconds: 1, samples: samples), isReachable: true,
            now: Timestamp(milliseconds: age * 1_000))
    }

    /// Captured from `gmetric -n instances -v 2 -t uint32 -u instances -s both -x 60 -d 0 -g megam -S 10.0.0.7:vm7`.
    @Test func thePacketsAreThoseOfDebiansGmetric() {
        let captured = """
            000000800000000c31302e302e302e373a766d3700000009696e7374616e636573000000000000010000000675696e7433320000\
            00000009696e7374616e63657300000000000009696e7374616e636573000000000000030000003c00000000000000020000000a\
            53504f4f465f484f535400000000000c31302e302e302e373a766d370000000547524f5550000000000000056d6567616d000000
            000000850000000c31302e302e302e373a766d3700000009696e7374616e63657300000000000001000000022573000000000001\
            32000000
            """
        let ours = vm7.packets.map { $0.map { String(Int($0) + 256, radix: 16).dropFirst() }.joined() }
        #expect(ours.joined(separator: "\n") == captured)
    }

    @Test func theElementsAreThoseOfDebiansGmond() {
        let lines = GangliaHost.xml([vm7], cluster: "megam", now: 100).split(separator: "\n")
        let expected = """
            <HOST NAME="vm7" IP="10.0.0.7" TAGS="" REPORTED="97" TN="3" TMAX="20" DMAX="86400" LOCATION="unspecified" GMOND_STARTED="0">
            <METRIC NAME="instances" VAL="2" TYPE="uint32" UNITS="instances" TN="3" TMAX="60" DMAX="0" SLOPE="both">
            """
        #expect(lines[3...4].joined(separator: "\n") == expected)
    }

    @Test func aHostHasItsNameForAnAddressThatGmondCouldNotTellApart() {
        let addresses = ["10.0.0.1", "10.0.0.2", "10.0.0.2", "fd00::1", "127.0.0.1"]
        let hosts = GangliaHost.list(addresses.enumerated().map { node("n\($0)", at: $1) }, withInstances: true)
        #expect(hosts.map(\.address) == ["10.0.0.1", "n1", "n2", "n3", "n4"])
    }

    @Test func namesAreSafeUniqueAndFitAPacket() {
        let (long, longer) = (String(repeating: "x", count: 63), String(repeating: "y", count: 253))
        let odd = Sample(["a:b": 1, "a_b": 2, "disk_read": 3, "disk-read": 4, "é": 5])
        let nodes = [
            node("../é\"", ["a.b.0": odd]), node(longer, at: longer, ["\(long).\(long).999": Sample([long: 1])]),
        ]
        let hosts = GangliaHost.list(nodes, withInstances: true)
        #expect([hosts[0].name, hosts[0].location] == ["_.___", "_Z_rich_"])
        #expect(
            hosts[0].metrics.dropFirst(3).map { "\($0.name)=\($0.value)" } == [
                "megam_a.b.0.disk_read=4", "megam_a.b.0.a_b=1",
            ])
        #expect(hosts[1].packets.count { $0.count <= 1_464 } == 8)
        #expect(GangliaHost.list(nodes, withInstances: false)[0].metrics.count == 3)
    }

    @Test func prometheusGetsNoOldFigures() {
        let samples = ["a.b.0": Sample(["cpu": 0.25, "instances": 7])]
        var page = MetricsPage()
        page.add([node("n", samples), node("\"\\\n", age: 61, samples)])
        let expected = #"""
            megam_node_up{node="n"} 1
            megam_node_up{node="\"\\\n"} 1
            megam_instance_cpu_cores{assembly="a",component="b",index="0",node="n"} 0.25
            megam_instance_reported{assembly="a",component="b",index="0",node="n",name="instances"} 7
            megam_node_capacity_cpu_cores{node="n"} 1.5
            megam_node_capacity_cpu_cores{node="\"\\\n"} 1.5
            megam_node_capacity_memory_bytes{node="n"} 8
            megam_node_capacity_memory_bytes{node="\"\\\n"} 8
            megam_node_instances{node="n"} 1
            megam_node_instances{node="\"\\\n"} 0
            """#
        #expect(page.text.split(separator: "\n").filter { $0.first != "#" }.joined(separator: "\n") == expected)
    }
}
