import TOSCAModel

extension ActivityReader {
    func workflows() -> [Topology.Workflow] {
        let workflows = writtenWorkflows.map(workflow)
        let inlined = workflows.map { workflow in
            let names = workflow.steps.flatMap(\.activities).compactMap {
                if case .inline(let name, _) = $0 { name } else { nil }
            }
            return (workflow.name, workflow.position, names)
        }
        refuseCircles(inlined, "is in the end inlined in itself")
        return workflows
    }

    private func workflow(_ key: Element, _ element: Element) -> Topology.Workflow {
        let fields = report.fields(
            element, ["description", "metadata", "inputs", "preconditions", "steps", "implementation", "outputs"])
        var workflow = Topology.Workflow(name: graph.prefix + key.name, at: element.position)
        var scope = Scope(graph: graph)
        var parameters: [String: PropertyDefinition] = [:]
        catalog.refine(parameters: &parameters, by: fields["inputs"])
        for (name, parameter) in parameters.byName {
            writer.evaluator.check(parameter)
            let slot = Slot(parameter, in: Scope(graph: graph))
            if slot.isEmpty { slot.source = .given(.unknown(.input(name))) }
            scope.workflowInputs[name] = slot
        }
        for item in report.list(fields["preconditions"]) {
            let precondition = report.fields(
                item, ["target", "target_relationship", "condition"], required: ["target"])
            let condition = precondition["condition"].map { self.condition($0, in: scope) }
            if let target = target(of: precondition) {
                workflow.preconditions.append((target.name, condition ?? .all([])))
            }
        }
        let steps = report.named(fields["steps"], as: .map)
        let names = Set(steps.map(\.key.name))
        workflow.steps = steps.map { step($0, $1, among: names, in: scope) }
        refuseCircles(
            workflow.steps.map { ($0.name, $0.position, $0.onSuccess + $0.onFailure) }, "in the end follows itself")
        if let implementation = fields["implementation"] {
            if !steps.isEmpty {
                report.error(implementation, "a workflow has steps or an implementation; remove one of them")
            }
            var operation = OperationDefinition()
            catalog.readImplementation(implementation, into: &operation)
            workflow.implementation = operation.primary.map { writer.artifact($0, in: scope) }
        }
        return workflow
    }

    private func step(_ key: Element, _ element: Element, among steps: Set<String>, in outer: Scope) -> Topology.Step {
        let fields = report.fields(
            element,
            ["target", "target_relationship", "operation_host", "filter", "activities", "on_success", "on_failure"],
            required: ["activities"])
        func successors(_ list: Element?) -> [String] {
            report.names(list).map { name in
                if !steps.contains(name.name) { report.error(name, report.unknown("step", name.name, among: steps)) }
                return name.name
            }
        }
        var step = Topology.Step(name: key.name, at: element.position)
        let target = target(of: fields)
        var scope = outer
        scope.owner = target?.instances.first
        (step.target, step.targetRelationship) = (target?.name ?? "", fields["target_relationship"]?.text)
        step.host = catalog.operationHost(fields["operation_host"])
        step.filter = fields["filter"].map { condition($0, in: scope) }
        let activities = report.named(fields["activities"], as: .list)
        if fields["target"] == nil, activities.contains(where: { $0.key.name != "inline" }) {
            report.error(element, "lacks the keyname target; add it")
        }
        step.activities = activities.compactMap { activity($0, $1, on: target?.instances ?? [], in: scope) }
        (step.onSuccess, step.onFailure) = (successors(fields["on_success"]), successors(fields["on_failure"]))
        return step
    }

    /// The node, the members of the group, or their relationships, on which a step works.
    private func target(of fields: Fields) -> (name: String, instances: [Instance])? {
        guard let element = fields["target"], let name = report.text(element) else { return nil }
        guard let nodes = graph.nodesByName[name].map({ [$0] }) ?? graph.groupsByName[name]?.nodes else {
            report.error(
                element,
                report.unknown("node or group", name, among: Array(graph.nodesByName.keys) + graph.groupsByName.keys))
            return nil
        }
        guard report.spend(nodes.count, at: element) else { return nil }
        guard let requirement = fields["target_relationship"], report.text(requirement) != nil else {
            return (graph.prefix + name, nodes)
        }
        for node in nodes where node.links[requirement.name] == nil && !node.lacksTargets && !node.isIncomplete {
            report.error(
                requirement, report.unknown("relationship", requirement.name, of: node.name, among: node.links.keys),
                see: [node.element])
        }
        return (graph.prefix + name, nodes.flatMap { $0.links[requirement.name] ?? [] })
    }

    /// A search in depth, with its stack in an array.
    private func refuseCircles(_ items: [(name: String, position: SourcePosition, next: [String])], _ complaint: String)
    {
        var unvisited = Dictionary(items.map { ($0.name, $0) }) { first, _ in first }
        for start in items where unvisited.removeValue(forKey: start.name) != nil {
            var path = [start]
            var onPath: Set = [start.name]
            while !path.isEmpty {
                guard let name = path[path.count - 1].next.popLast() else {
                    onPath.remove(path.removeLast().name)
                    continue
                }
                if let item = unvisited.removeValue(forKey: name) {
                    path.append(item)
                    onPath.insert(name)
                } else if onPath.contains(name), let last = path.last {
                    report.add(
                        Finding(at: last.position, "\(last.name) \(complaint), by way of \(name); break the circle"))
                }
            }
        }
    }
}
