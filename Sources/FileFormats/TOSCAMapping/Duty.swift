import TOSCAModel

/// An operation that the lifecycle or a workflow calls, and the node on whose host it runs.
struct Duty {
    let operation: Topology.Operation
    let entity: Entity
    let node: String
    /// `create of web`, `add_target of front.backend`.
    let name: String
    var isOfWorkflow = false

    private static let standard = ["create", "configure", "start", "stop", "delete"]
    private static let ofSource = [
        "pre_configure_source", "post_configure_source", "add_target", "target_changed", "remove_target",
    ]
    static let ofTarget = ["pre_configure_target", "post_configure_target", "add_source", "remove_source"]

    static func name(_ operation: String, of owner: String) -> String { "\(operation) of \(owner)" }

    /// Lists the duties of the lifecycle, and reports the operations that neither it nor a workflow calls.
    static func all(in topology: Topology, besides called: [Duty], _ hosts: Hosts, _ findings: Findings) -> [Duty] {
        let calledNames = Set(called.map(\.name))
        var duties: [Duty] = []
        func add(
            _ operation: Topology.Operation, _ entity: Entity, _ owner: String, on node: String?, called words: [String]
        ) {
            let position = operation.implementation.position
            guard let node else {
                if calledNames.contains(name(operation.fullName, of: owner)) { return }
                return findings.warn(
                    position, "\(operation.fullName) never runs: neither the lifecycle nor a workflow calls it")
            }
            if let image = hosts[node]?.root.image {
                guard operation.implementation.file != image.file else { return }
                return findings.refuse(
                    position, "\(operation.name) cannot run in the container \(node); put it into the image")
            }
            operation.judgeHost(among: words, findings)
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
    var isStep: Bool {
        !isOfWorkflow && (["create", "start"].contains(operation.name) || operation.name.contains("configure"))
    }
}

extension Topology.Operation {
    var fullName: String { "\(interface).\(name)" }
    var isPlaybook: Bool { implementation.file.hasSuffix(".yml") || implementation.file.hasSuffix(".yaml") }

    /// Refuses an `operation_host` other than these.
    func judgeHost(among words: [String], _ findings: Findings) {
        guard let host, !words.contains(host) else { return }
        let position = implementation.position
        // Playbooks name the orchestrator to call a cloud's API, which they can do from any machine.
        if host == "ORCHESTRATOR", isPlaybook {
            findings.warn(position, "operation_host \(host): \(name) runs on \(words[0]), like every operation")
        } else {
            findings.refuse(position, "operation_host \(host): \(name) can only run on \(words[0]); remove it")
        }
    }
}
