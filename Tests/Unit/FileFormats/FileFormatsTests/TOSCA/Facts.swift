import TOSCA
import TOSCAModel

extension Reading {
    /// All that was read, as the lines that scenarios quote.
    var facts: [String] {
        var lines = ["entry \(entry)", "nodes " + topology.nodes.map(\.name).joined(separator: " ")]
        let initial = topology.initialValues
        func add(_ owner: String, _ values: [String: Term]) {
            for (name, value) in values {
                lines.append("\(owner).\(name) = \(value.json)")
                let first = try? value.evaluated { if case .attribute(let name) = $0 { initial[name] } else { nil } }
                if let first, first != value { lines.append("\(owner).\(name) starts as \(first.json)") }
            }
        }
        func add(_ owner: String, _ operations: [Topology.Operation]) {
            for each in operations {
                let name = "\(owner).\(each.interface).\(each.name)"
                let files = ([each.implementation] + each.dependencies).map(\.file).joined(separator: " ")
                lines += ["\(name) runs \(files)", "\(name) is \(each.implementation.type.name)"]
                lines.append("\(name) has \(each.timeoutSeconds ?? 0) s on \(each.host ?? "")")
                add(name, each.inputs)
                lines += each.outputs.map { "\(name) stores \($0) for \(Unknown.attribute($1))" }
            }
        }
        for node in topology.nodes {
            lines.append("\(node.name) is \(node.type.name)")
            add(node.name, node.properties)
            add(node.name, node.attributes)
            add(node.name, node.operations)
            for (name, capability) in node.capabilities { add("\(node.name).\(name)", capability.properties) }
            for open in node.openRequirements {
                if open.leadsOutward { lines.append("\(node.name).\(open.name) leads outward") }
                lines += open.filter.map {
                    "\(node.name).\(open.name) wants \($0.capability ?? "").\($0.property) \(words($0.constraint))"
                }
            }
        }
        for each in topology.relationships {
            lines += [
                "\(each.source).\(each.requirement) > \(each.target).\(each.capability ?? "")",
                "\(each.name) is \(each.type.name)",
            ]
            lines.append("\(each.name) ends at \(each.target)")
            add(each.name, each.properties)
            add(each.name, each.operations)
        }
        lines += topology.groups.map { "group \($0.name) \($0.members)" }
        for policy in topology.policies {
            lines.append("policy \(policy.name) \(policy.targets)")
            add(policy.name, policy.properties)
            for each in policy.triggers {
                lines.append("on \(each.event) if \(words(each.condition)) \(each.actions.map(words))")
                lines.append(
                    "\(each.name): \(each.evaluations ?? 0) x \(each.periodSeconds ?? 0) s until \(each.schedule?.end ?? "ever")"
                )
            }
        }
        for workflow in topology.workflows {
            lines.append("\(workflow.name) has \(workflow.steps.count) steps")
            lines += workflow.steps.map {
                "step \($0.name) on \($0.target) \($0.activities.map(words)) then \($0.onSuccess) else \($0.onFailure)"
            }
        }
        for output in topology.outputs { add("output", [output.name: output.value]) }
        return lines + ["\(topology.outputs.count) outputs"]
    }

    private func words(_ constraint: Constraint) -> String { "\(constraint.kind.rawValue) \(constraint.operand.text)" }

    private func words(_ condition: Condition?) -> String {
        switch condition {
        case .all(let parts): "(" + parts.map(words).joined(separator: " and ") + ")"
        case .any(let parts): "(" + parts.map(words).joined(separator: " or ") + ")"
        case .not(let part): "not \(words(part))"
        case .assertion(let name, let constraints): ([name] + constraints.map(words)).joined(separator: " ")
        case .prose(let text): text
        case nil: "always"
        }
    }

    private func words(_ activity: Topology.Activity) -> String {
        switch activity {
        case .delegate(let name, _): "delegate \(name)"
        case .inline(let name, _): "inline \(name)"
        case .setState(let state): "set \(state)"
        case .callOperation(let interface, let name, let inputs):
            "call \(interface).\(name)\(inputs.values.map { " " + $0.text }.joined())"
        }
    }
}
