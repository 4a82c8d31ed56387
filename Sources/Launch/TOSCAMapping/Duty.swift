import TOSCAModel

/// An operation that the lifecycle calls, and the node on whose host it runs.
struct Duty {
    let operation: Topology.Operation
    let entity: Entity
    let node: String
    /// `create of web`, `add_target of front.backend`.
    let name: String

    private static let standard = ["create", "configure", "start", "stop", "delete"]
    private static let ofSource = [
        "pre_configure_source", "post_configure_source", "add_target", "target_changed", "remove_target",
    ]
    private static let ofTarget = ["pre_configure_target", "post_configure_target", "add_source", "remove_source"]

    static func name(_ operation: String, of owner: String) -> String { "\(operation) of \(owner)" }

    /// Lists the duties of a topology, and reports the operations that are none.
    static func all(in topology: Topology, _ hosts: Hosts, _ findings: Findings) -> [Duty] {
        var duties: [Duty] = []
        func add(
            _ operation: Topology.Operation, _ entity: Entity, _ owner: String, on node: String?, called words: [String]
        ) {
            let position = operation.implementation.position
            guard let node else {
                return findings.warn(
                    position, "\(operation.interface).\(operation.name) never runs: it is no part of the lifecycle")
            }
            if let image = hosts[node]?.root.image {
                guard operation.implementation.file != image.file else { return }
                return findings.refuse(
                    position, "\(operation.name) cannot run in the container \(node); put it into the image")
            }
            if let host = operation.host, !words.contains(host) {
                findings.refuse(
                    position, "operation_host \(host): \(operation.name) can only run on \(words[0]); remove it")
            }
            duties.append(Duty(operation: operation, entity: entity, node: node, name: name(operation.name, of: owner)))
        }
        for node in topology.nodes {
            for operation in node.operations {
                let isCalled = operation.interface == "Standard" && standard.contains(operation.name)
                add(operation, .node(node.name), node.name, on: isCalled ? node.name : nil, called: ["SELF", "HOST"])
            }
        }
        for relationship in topology.relationships {
            for operation in relationship.operations {
                let isCalled = operation.interface == "Configure" && (ofSource + ofTarget).contains(operation.name)
                let (node, word) =
                    ofSource.contains(operation.name)
                    ? (relationship.source, "SOURCE") : (relationship.target, "TARGET")
                add(
                    operation, .relationship(relationship.name), relationship.name, on: isCalled ? node : nil,
                    called: [word])
            }
        }
        return duties
    }

    /// Whether it is one of the steps to a started node, which run once for each instance.
    var isStep: Bool { ["create", "start"].contains(operation.name) || operation.name.contains("configure") }
}
