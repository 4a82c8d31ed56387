import TOSCAModel

/// Resolves the targets of the steps of workflows.
struct Targets {
    /// A node or a relationship that a step works on.
    struct Target {
        var entity: Entity
        var name: String
        /// The node itself twice, or the two ends.
        var source: String
        var target: String
        var operations: [Topology.Operation]
        var properties: [String: Term]
        var attributes: [String: Term]

        /// Returns the value that a condition means by a name.
        func value(_ name: String) -> Term? {
            attributes[name] == nil ? properties[name] : .unknown(.attribute(.init(entity: entity, name: name)))
        }

        /// Returns nil for an operation without an implementation, which does nothing.
        ///
        /// - Parameter side: the step's `operation_host`.
        func duty(_ interface: String, _ name: String, inputs: [String: Term], side: String?) -> Duty? {
            guard var operation = operations.first(where: { $0.interface == interface && $0.name == name }) else {
                return nil
            }
            operation.inputs.merge(inputs) { _, given in given }
            operation.host = side ?? operation.host
            let isOnTarget = operation.host.map { $0 == "TARGET" } ?? Duty.ofTarget.contains(name)
            return Duty(
                operation: operation, entity: entity, node: isOnTarget ? target : source,
                name: Duty.name(operation.fullName, of: self.name), isOfWorkflow: true)
        }
    }

    private let workflows: [Topology.Workflow]
    private var nodes: [String: Target] = [:]
    private var members: [String: [String]] = [:]
    /// By source and requirement.
    private var relationships: [[String]: [Target]] = [:]

    init(_ topology: Topology) {
        workflows = topology.workflows
        guard !workflows.isEmpty else { return }
        for each in topology.nodes {
            nodes[each.name] = Target(
                entity: .node(each.name), name: each.name, source: each.name, target: each.name,
                operations: each.operations, properties: each.properties, attributes: each.attributes)
        }
        for group in topology.groups { members[group.name] = group.members }
        for each in topology.relationships {
            relationships[[each.source, each.requirement], default: []].append(
                Target(
                    entity: .relationship(each.name), name: each.name, source: each.source, target: each.target,
                    operations: each.operations, properties: each.properties, attributes: each.attributes))
        }
    }

    /// Returns nil for a node that a substitute has replaced.
    func find(_ name: String, relationship: String?) -> [Target]? {
        guard let names = nodes[name] == nil ? members[name] : [name] else { return name.isEmpty ? [] : nil }
        guard let relationship else { return names.compactMap { nodes[$0] } }
        return names.flatMap { relationships[[$0, relationship]] ?? [] }
    }

    /// The operations that workflows call.
    var duties: [Duty] {
        workflows.flatMap(\.steps).flatMap { step -> [Duty] in
            let targets = find(step.target, relationship: step.targetRelationship) ?? []
            return step.activities.compactMap(\.call).flatMap { call in
                targets.compactMap { $0.duty(call.interface, call.operation, inputs: call.inputs, side: step.host) }
            }
        }
    }

    /// The attributes that filters and preconditions read.
    var testedAttributes: [Unknown] {
        var tests = workflows.flatMap(\.preconditions)
        for step in workflows.flatMap(\.steps) {
            if let filter = step.filter { tests.append((step.target, step.targetRelationship, filter)) }
        }
        return tests.flatMap { test -> [Unknown] in
            let targets = find(test.target, relationship: test.relationship) ?? []
            return test.condition.names.flatMap { name in targets.flatMap { $0.value(name)?.unknowns ?? [] } }
        }
    }
}

extension Topology.Activity {
    /// The operation that the activity calls. A node is already deployed when a workflow runs, so `delegate` of `deploy` or
    /// `install` only starts it.
    var call: (interface: String, operation: String, inputs: [String: Term])? {
        switch self {
        case .callOperation(let interface, let operation, let inputs): (interface, operation, inputs)
        case .delegate("stop", let inputs): ("Standard", "stop", inputs)
        case .delegate(let name, let inputs) where ["start", "deploy", "install"].contains(name):
            ("Standard", "start", inputs)
        default: nil
        }
    }
}

extension Condition {
    fileprivate var names: [String] {
        switch self {
        case .all(let parts), .any(let parts): parts.flatMap(\.names)
        case .not(let part): part.names
        case .assertion(let name, _): [name]
        case .prose: []
        }
    }
}
