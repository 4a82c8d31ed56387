import TOSCAModel

/// Makes the instances of a topology and joins them. Values stay unevaluated, except where a filter asks for them.
final class GraphBuilder {
    let catalog: TypeCatalog
    let report: Report
    /// The imported topologies by the node type that they can stand for.
    var offers: [ObjectIdentifier: [Document]] = [:]
    private var linkNames: [String: Int] = [:]

    init(catalog: TypeCatalog, report: Report) { (self.catalog, self.report) = (catalog, report) }

    func build(_ main: Document, inputs: [String: String], requiresInputs: Bool) -> Graph {
        collectOffers()
        let graph = instantiate(main, for: nil)
        give(inputs, to: graph, requiresAll: requiresInputs)
        complete(graph)
        return graph
    }

    /// Makes the parts of a graph that do not depend on its inputs.
    func instantiate(_ document: Document, for outer: NodeInstance?) -> Graph {
        let keys = [
            "description", "inputs", "node_templates", "relationship_templates", "groups", "policies", "outputs",
            "substitution_mappings", "workflows",
        ]
        let graph = Graph(
            document: document, fields: report.fields(document.fields["topology_template"], keys), outer: outer)
        for (key, value) in report.named(graph.fields["inputs"], as: .map) {
            graph.inputs[key.name] = parameter(value, in: graph)
            graph.inputNames.append(key.name)
        }
        for (key, value) in report.named(graph.fields["outputs"], as: .map) {
            graph.outputs[key.name] = parameter(value, in: graph)
            graph.outputNames.append(key.name)
            if graph.outputs[key.name]?.isEmpty == true { report.warn(value, "the output has no value") }
        }
        for (key, value) in Copies.resolve(graph.fields["node_templates"], report: report) {
            addNode(key, value, to: graph)
        }
        for (key, value) in Copies.resolve(graph.fields["relationship_templates"], report: report) {
            let fields = report.fields(value, Self.templateKeys, required: value["copy"] == nil ? ["type"] : [])
            let template = Link(
                name: key.name, element: value, type: catalog.type(.relationship, fields["type"]), in: graph)
            fill(template, from: [fields])
            graph.relationshipTemplates[key.name] = template
        }
        addGroupsAndPolicies(to: graph)
        readMappings(of: graph)
        return graph
    }

    /// Finds targets and substitutes, once the graph has its inputs.
    func complete(_ graph: Graph) {
        let matcher = Matcher(graph: graph, builder: self)
        matcher.connectAll()
        for node in graph.nodes {
            substitute(node, trial: matcher.trial)
            // A missing required property is only a warning for a node of an imported template that has a substitute of its
            // own. The main template's author cannot set it, and that substitute says which values it needs.
            let isError = node.substitute == nil || graph.outer == nil
            guard !node.directives.contains(where: { $0.hasPrefix("select") }), node.fields["node_filter"] == nil else {
                continue
            }
            for instance in [node] + node.capabilities.byName.map(\.value) {
                requireProperties(of: instance, isError: isError)
            }
        }
    }

    // MARK: Instances

    static let templateKeys = ["type", "description", "metadata", "properties", "attributes", "interfaces", "copy"]

    private func addNode(_ key: Element, _ element: Element, to graph: Graph) {
        let keys = Self.templateKeys + ["directives", "requirements", "capabilities", "artifacts", "node_filter"]
        let fields = report.fields(element, keys, required: element["copy"] == nil ? ["type"] : [])
        let node = NodeInstance(
            name: graph.prefix + key.name, element: element, type: catalog.type(.node, fields["type"]), in: graph)
        graph.nodes.append(node)
        graph.nodesByName[key.name] = node
        guard report.spend(10 + (node.type?.members.count ?? 0), at: element) else { return }
        fill(node, from: [fields])
        node.artifacts = node.type?.members.artifacts ?? [:]
        catalog.refine(&node.artifacts, by: fields["artifacts"])
        for directive in report.names(fields["directives"]) {
            let known = ["substitute", "substitutable", "select", "selectable"]
            if !known.contains(directive.name) {
                report.warn(directive, report.unknown("directive", directive.name, among: known))
            }
            node.directives.append(directive.name)
        }
        let definitions = node.type?.members.capabilities ?? [:]
        var assignments: [String: Element] = [:]
        for (key, value) in report.named(fields["capabilities"], as: .map) {
            if let name = member(key, "capability", of: node, among: definitions),
                name == key.name || assignments[name] == nil
            {
                assignments[name] = value
            }
        }
        for (name, definition) in definitions.byName {
            let capability = CapabilityInstance(
                name, of: node, definition: definition, element: assignments[name] ?? element)
            let fields = report.fields(assignments[name], ["properties", "attributes", "occurrences"])
            fill(capability, from: [fields], properties: definition.properties, attributes: definition.attributes)
            node.capabilities[name] = capability
        }
    }

    /// The member that a key names. A misspelt name is reported and then taken for the right one.
    func member<Value>(_ key: Element, _ noun: String, of instance: Instance, among members: [String: Value]) -> String?
    {
        if members[key.name] != nil { return key.name }
        guard !instance.isIncomplete else { return nil }
        report.error(
            key, report.unknown(noun, key.name, of: instance.type?.name, among: members.keys),
            see: [instance.declaration])
        return report.nearest(to: key.name, among: members.keys)
    }

    /// Gives an instance the slots of its type, and the values and operations of each layer in turn.
    func fill(
        _ instance: Instance, from layers: [Fields], properties: [String: PropertyDefinition]? = nil,
        attributes: [String: PropertyDefinition]? = nil
    ) {
        let properties = properties ?? instance.type?.members.properties ?? [:]
        let attributes = attributes ?? instance.type?.members.attributes ?? [:]
        guard report.spend(1 + properties.count + attributes.count, at: instance.element) else { return }
        let scope = instance.scope
        instance.properties = properties.mapValues { Slot($0, in: scope) }
        instance.attributes = attributes.mapValues { Slot($0, in: scope) }
        for name in ["tosca_id", "tosca_name"] { instance.attributes[name]?.source = .given(.string(instance.name)) }
        let takesAny = instance.isIncomplete || (instance.type?.kind == .policy && properties.isEmpty)
        for fields in layers {
            instance.fields = fields
            for (key, value) in report.named(fields["properties"], as: .map) {
                if takesAny, instance.properties[key.name] == nil {
                    instance.properties[key.name] = Slot(
                        PropertyDefinition(element: value, isRequired: false), in: scope)
                }
                guard let name = member(key, "property", of: instance, among: instance.properties),
                    let slot = instance.properties[name]
                else { continue }
                if name == key.name { assign(value, to: slot) } else if slot.isEmpty { slot.source = .broken }
            }
        }
        // Every property is also an attribute, whose first value it gives.
        for (name, slot) in instance.attributes { instance.properties[name].map(slot.takeValue) }
        for fields in layers {
            for (key, value) in report.named(fields["attributes"], as: .map) {
                if instance.attributes[key.name] == nil, let property = properties[key.name] {
                    instance.attributes[key.name] = Slot(property, in: scope)
                }
                if member(key, "attribute", of: instance, among: instance.attributes) == key.name,
                    let slot = instance.attributes[key.name]
                {
                    assign(value, to: slot)
                }
            }
            catalog.refine(
                &instance.interfaces, by: fields["interfaces"], inTemplate: true, isLenient: instance.isIncomplete)
        }
    }

    private func assign(_ value: Element, to slot: Slot) {
        let schema = slot.definition.schema.flattened
        let mayBeData =
            schema.primitive == .map
            ? value["value"]?.isMap != true : schema.dataType?.members.properties["value"] != nil
        let isLongForm = !mayBeData && schema.element != nil && value.hasOnly(["description", "value"])
        if let value = (isLongForm ? value["value"] ?? value : value).nonNull { slot.source = .written(value) }
    }

    func requireProperties(of instance: Instance, isError: Bool = true) {
        for (name, slot) in instance.properties.filter({ $1.isEmpty && $1.definition.isRequired }).byName {
            report.add(
                isError: isError, instance.element,
                "\(instance.name) lacks the required property \(name); give it a value",
                see: [
                    slot.definition.element.place.file == NormativeTypes.file
                        ? instance.declaration : slot.definition.element
                ])
            if isError { slot.source = .broken }
        }
    }

    func uniqueLinkName(_ base: String) -> String {
        var name = base
        while let count = linkNames[base], linkNames[name] != nil {
            linkNames[base] = count + 1
            name = "\(base).\(count + 1)"
        }
        linkNames[name] = 1
        return name
    }

    // MARK: Groups and policies

    private func addGroupsAndPolicies(to graph: Graph) {
        let common = ["type", "description", "metadata", "properties", "targets"]
        for (key, value) in report.named(graph.fields["groups"], as: .map) {
            let group = grouping(.group, key, value, keys: common + ["members", "attributes", "interfaces"], in: graph)
            if let targets = group.fields["targets"] { report.warn(targets, "should be called members") }
            graph.groups.append(group)
            graph.groupsByName[key.name] = group
        }
        graph.policies = report.unique(report.named(graph.fields["policies"], as: .list)).map { key, value in
            grouping(.policy, key, value, keys: common + ["triggers"], in: graph)
        }
    }

    private func grouping(_ kind: TypeKind, _ key: Element, _ element: Element, keys: [String], in graph: Graph)
        -> Grouping
    {
        let fields = report.fields(element, keys, required: ["type"])
        let grouping = Grouping(
            name: graph.prefix + key.name, element: element, type: catalog.type(kind, fields["type"]), in: graph)
        fill(grouping, from: [fields])
        requireProperties(of: grouping)
        let allowed = grouping.type?.members.partners ?? []
        var seen: Set<String> = []
        for name in report.names(fields["members"] ?? fields["targets"]) {
            let group = graph.groupsByName[name.name]
            guard let nodes = graph.nodesByName[name.name].map({ [$0] }) ?? group?.nodes else {
                report.error(
                    name,
                    report.unknown(
                        "node or group", name.name, among: Array(graph.nodesByName.keys) + graph.groupsByName.keys))
                continue
            }
            guard report.spend(nodes.count * (1 + allowed.count), at: name) else { break }
            if group?.type?.isAmong(allowed) != true,
                let stranger = nodes.first(where: { $0.type?.isAmong(allowed) == false })
            {
                report.error(
                    name,
                    "\(stranger.name) is of no type that this \(kind) takes: \(allowed.map(\.name).joined(separator: ", "))",
                    see: [grouping.declaration, stranger.declaration])
            }
            grouping.nodes += nodes.filter { seen.insert($0.name).inserted }
        }
        return grouping
    }

    // MARK: Inputs

    private func parameter(_ element: Element, in graph: Graph) -> Slot {
        let isDefinition = element.isNull || (element.isMap && Function(element) == nil)
        let definition =
            isDefinition
            ? catalog.property(element, refining: nil) : PropertyDefinition(element: element, value: element)
        return Slot(definition, in: Scope(graph: graph))
    }

    private func give(_ inputs: [String: String], to graph: Graph, requiresAll: Bool) {
        for (name, text) in inputs.byName {
            guard let slot = graph.inputs[name] else {
                report.error(
                    graph.fields["inputs"] ?? graph.document.root,
                    "--input: " + report.unknown("input", name, of: "the template", among: graph.inputs.keys))
                continue
            }
            let (schema, usual) = (slot.definition.schema, slot.definition.value)
            let isCollection =
                schema.element == nil ? usual.map { $0.text == nil && Function($0) == nil } ?? false : !schema.isScalar
            let problems = Report()
            let value =
                isCollection ? Composer.compose(Array(text.utf8), file: name, report: problems)?.literal : .string(text)
            // An empty text is no list and no map, so it counts as not given.
            if value != .null { slot.source = value.map(Slot.Source.given) ?? .broken }
            for problem in problems.errors {
                report.error(slot.element, "--input \(name) is not YAML or JSON: \(problem.text)")
            }
        }
        for (name, slot) in graph.inputs.byName where slot.isEmpty && slot.definition.isRequired {
            if requiresAll {
                report.error(slot.element, "the input \(name) has no default; give it with --input \(name)=VALUE")
            }
            slot.source = .given(.unknown(.input(name)))
        }
    }
}
