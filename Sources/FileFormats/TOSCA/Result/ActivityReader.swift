import TOSCAModel

/// Reads the triggers and the workflows of one graph, which share the grammar of conditions and activities.
struct ActivityReader {
    let graph: Graph
    let writer: TopologyWriter
    let writtenWorkflows: [Element.Entry]
    private let workflowNames: Set<String>

    var report: Report { writer.report }
    var catalog: TypeCatalog { writer.catalog }

    init(graph: Graph, writer: TopologyWriter) {
        (self.graph, self.writer) = (graph, writer)
        writtenWorkflows = writer.report.named(graph.fields["workflows"], as: .map)
        workflowNames = Set(writtenWorkflows.map(\.key.name))
    }

    /// Returns nil for a policy whose targets are only empty groups, because one without targets is about all nodes.
    func policy(_ instance: Grouping) -> Topology.Policy? {
        var policy = Topology.Policy(name: instance.name, at: instance.element.position)
        policy.type = instance.type?.ancestry ?? Ancestry()
        policy.targets = writer.leafNames(of: instance)
        policy.properties = writer.properties(of: instance)
        guard report.spend(instance.type?.members.triggers.count ?? 0, at: instance.element) else { return policy }
        let own = report.named(instance.fields["triggers"], as: .map).map { (key: $0.name, value: $1) }
        var inherited = instance.type?.members.triggers ?? [:]
        for (name, _) in own { inherited[name] = nil }
        policy.triggers = (inherited.byName + own).map { trigger($0, $1, in: instance.scope) }
        guard policy.targets.isEmpty, policy.triggers.allSatisfy({ $0.target == nil }) else { return policy }
        if let targets = instance.fields["targets"], targets.items?.isEmpty != true {
            if !report.hasErrors { report.warn(targets, "holds no node, so the policy is left out") }
            return nil
        }
        // The policy of a substitute is not about the outer template's nodes.
        if graph.outer != nil, report.spend(graph.nodes.count, at: instance.element) {
            policy.targets = graph.nodes.flatMap(\.leaves).map(\.name)
        }
        return policy
    }

    private func trigger(_ name: String, _ element: Element, in scope: Scope) -> Topology.Trigger {
        let timing = ["period", "evaluations", "method"]
        let fields = report.fields(
            element,
            ["description", "event", "event_type", "schedule", "target_filter", "condition", "action"] + timing,
            required: element["event_type"] == nil ? ["event", "action"] : ["action"])
        func value(_ element: Element?, _ schema: Schema) -> Term? {
            element.flatMap { writer.evaluator.value(of: $0, as: schema, in: scope) }
        }
        var trigger = Topology.Trigger(name: name, at: element.position)
        trigger.event = report.text((fields["event"] ?? fields["event_type"]).map { $0["type"] ?? $0 }) ?? ""
        if let schedule = fields["schedule"],
            case .map(let ends) = value(
                schedule, Schema(dataType: catalog.standard(.data, "tosca.datatypes.TimeInterval"))),
            let start = ends["start_time"], let end = ends["end_time"]
        {
            if Primitive.timestamp.compare(start, end) == 1 {
                report.error(schedule, "ends before it starts; swap the two times")
            }
            trigger.schedule = (start.text, end.text)
        }
        let target = report.fields(fields["target_filter"], ["node", "requirement", "capability"], required: ["node"])
        if let node = target["node"], report.text(node) != nil {
            let known = graph.nodesByName[node.name]?.name ?? catalog.find(.node, node)?.name
            if known == nil {
                catalog.reportUnknown(node, "node template or type", kinds: [.node], others: graph.nodesByName.keys)
            }
            trigger.target = (known ?? node.name, report.text(target["requirement"]), report.text(target["capability"]))
        }
        let isLongForm = (timing + ["constraint"]).contains { fields["condition"]?[$0] != nil }
        let long = report.fields(isLongForm ? fields["condition"] : nil, timing + ["constraint"])
        trigger.condition = (isLongForm ? long["constraint"] : fields["condition"]).map {
            $0.text.map(Condition.prose) ?? condition($0, in: scope)
        }
        let period = long["period"] ?? fields["period"]
        if let period, let seconds = UInt32(period.name) {
            report.warn(period, "has no unit, and is read as seconds")
            trigger.periodSeconds = Double(seconds)
        } else {
            trigger.periodSeconds = value(period, Schema(primitive: .time)).flatMap {
                ScalarUnit.time.amount(of: $0.text)
            }
        }
        trigger.evaluations = value(long["evaluations"] ?? fields["evaluations"], Schema(primitive: .integer)).flatMap {
            Int($0.text)
        }
        trigger.method = report.text(long["method"] ?? fields["method"])
        trigger.actions = fields["action"].map { actions($0, in: scope) } ?? []
        return trigger
    }

    /// Before version 1.3, an action was the name of an operation, or its definition under that name.
    private func actions(_ element: Element, in scope: Scope) -> [Topology.Activity] {
        (element.items ?? [element]).flatMap { item -> [Topology.Activity] in
            if let name = item.text { return [.callOperation(interface: "", operation: name, inputs: [:])] }
            return report.entries(item).compactMap { key, value in
                if item !== element || Self.activityNames.contains(key.name) {
                    return activity(key, value, on: [], in: scope)
                }
                return .callOperation(interface: "", operation: key.name, inputs: inputs(value["inputs"], in: scope))
            }
        }
    }

    func condition(_ element: Element, in scope: Scope) -> Condition {
        func alternatives(_ element: Element) -> [Condition] {
            element.items?.map { condition($0, in: scope) } ?? clauses(element)
        }
        func clauses(_ element: Element) -> [Condition] {
            report.named(element, as: .either).map { key, value in
                switch key.name {
                case "and", "assert": return condition(value, in: scope)
                case "or": return .any(alternatives(value))
                case "not":
                    let each = alternatives(value)
                    return .not(each.count == 1 ? each[0] : .any(each))
                default:
                    return .assertion(
                        key.name, writer.evaluator.constraints(catalog.comparisons(value), on: Schema(), in: scope))
                }
            }
        }
        let all = clauses(element)
        return all.count == 1 ? all[0] : .all(all)
    }

    private static let activityNames = ["delegate", "set_state", "call_operation", "inline"]

    /// An operation that is called must exist in each of `targets`.
    func activity(_ key: Element, _ value: Element, on targets: [Instance], in scope: Scope) -> Topology.Activity? {
        guard let kind = report.choice(key, "activity", Self.activityNames) else { return nil }
        if kind == "set_state" { return report.text(value).map(Topology.Activity.setState) }
        let subject = kind == "call_operation" ? "operation" : "workflow"
        let fields = report.fields(value, [subject, "inputs"], short: subject, required: [subject])
        let inputs = inputs(fields["inputs"], in: scope)
        guard let element = fields[subject], let name = report.text(element) else { return nil }
        if kind == "delegate" { return .delegate(workflow: name, inputs: inputs) }
        if kind == "inline" {
            if !workflowNames.contains(name) {
                report.error(element, report.unknown("workflow", name, among: workflowNames))
            }
            return .inline(workflow: graph.prefix + name, inputs: inputs)
        }
        guard let dot = name.lastIndex(of: ".") else {
            report.error(element, "must be INTERFACE.OPERATION, such as Standard.start, but is \(element.summary)")
            return nil
        }
        let parts = [name[..<dot], name[dot...].dropFirst()].map {
            Element(.scalar(String($0), isPlain: false), at: element.place)
        }
        guard report.spend(targets.count, at: element) else { return nil }
        let interfaces = targets.compactMap { writer.evaluator.operation(parts[0], parts[1], of: $0)?.0 }
        return .callOperation(interface: interfaces.first ?? parts[0].name, operation: parts[1].name, inputs: inputs)
    }

    private func inputs(_ section: Element?, in scope: Scope) -> [String: Term] {
        var parameters: [String: PropertyDefinition] = [:]
        catalog.refine(parameters: &parameters, by: section)
        return writer.values(of: parameters, in: scope)
    }
}

// MARK: Workflows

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
        workflow.description = fields["description"]?.text
        workflow.hasOutputs = fields["outputs"] != nil
        var scope = Scope(graph: graph)
        var parameters: [String: PropertyDefinition] = [:]
        catalog.refine(parameters: &parameters, by: fields["inputs"])
        for (name, parameter) in parameters.byName {
            writer.evaluator.check(parameter)
            let schema = parameter.schema.flattened
            workflow.inputs.append(
                Topology.WorkflowInput(
                    writer.input(name, Slot(parameter, in: Scope(graph: graph))),
                    primitive: schema.primitive ?? (schema.dataType == nil ? nil : .map),
                    constraints: writer.evaluator.constraints(schema.clauses, on: schema, in: Scope(graph: graph))))
            let slot = Slot(parameter, in: Scope(graph: graph))
            slot.source = .given(.unknown(.input(name)))
            scope.workflowInputs[name] = slot
        }
        for item in report.list(fields["preconditions"]) {
            let precondition = report.fields(
                item, ["target", "target_relationship", "condition"], required: ["target"])
            let condition = precondition["condition"].map { self.condition($0, in: scope) }
            if let target = target(of: precondition) {
                workflow.preconditions.append(
                    (target.name, precondition["target_relationship"]?.text, condition ?? .all([])))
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
