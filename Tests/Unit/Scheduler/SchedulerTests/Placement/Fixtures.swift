import LaunchModel
import Scheduler

func node(
    _ name: String, millicores: Int64 = 1_000, memory: Int64 = 1 << 30, zone: String? = nil,
    labels: [String: String] = [:], isAlive: Bool = true
) -> Placement.Node {
    var record = NodeRecord(
        name: name, address: "127.0.0.1", agentAddress: "127.0.0.1:1", zone: zone, labels: labels,
        capacity: Resources(millicores: millicores, memoryBytes: memory), version: "1")
    record.features = [Feature.revisions.rawValue]
    return Placement.Node(name: name, record: record, isAlive: isAlive)
}

func component(_ name: String, count: Int = 1, millicores: Int64 = 0, memory: Int64 = 0) -> ComponentSpecification {
    ComponentSpecification(
        name: name, command: "true", count: count,
        requirements: Requirements(resources: Resources(millicores: millicores, memoryBytes: memory)))
}
