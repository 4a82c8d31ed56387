import TOSCAModel

/// Evaluates all of a graph, which finds the last errors, and writes it down as a `Topology`.
final class TopologyWriter {
    let catalog: TypeCatalog
    let files: TemplateFiles
    let report: Report
    let evaluator: Evaluator
    /// The artifact types by the endings of their files. A normative type goes before others.
    let artifactTypes: [String: TypeDefinition]

    init(catalog: TypeCatalog, files: TemplateFiles, report: Report) {
        (self.catalog, self.files, self.report) = (catalog, files, report)
        evaluator = Evaluator(catalog: catalog, report: report)
        artifactTypes = Dictionary(catalog.types.flatMap { type in type.members.fileEndings.map { ($0, type) } }) {
            first, _ in first
        }
    }

    func topology(of main: Graph) -> Topology {
        let document = main.document
        var topology = Topology(at: (document.fields["topology_template"] ?? document.root).position)
        topology.version = document.fields["tosca_definitions_version"]?.name ?? ""
        topology.metadata = report.metadata(document.fields["metadata"])
        let graphs = main.withSubstitutes
        for graph in graphs { declareOutputTargets(in: graph) }
        var nodes: [String: Topology.Node] = [:]
        var written: [Topology.Relationship] = []
        for graph in graphs {
            for instance in graph.nodes where nodes.updateValue(node(instance), forKey: instance.name) != nil {
                report.error(
                    instance.element, "two nodes are called \(instance.name) once substitutes are put in; rename one")
            }
            let relationships = graph.links.map(relationship)
            if graph === main { written = relationships }
            topology.relationships += zip(graph.links, relationships).flatMap(reroute)
            topology.groups += graph.groups.map(group)
            let reader = ActivityReader(graph: graph, writer: self)
            topology.policies += graph.policies.compactMap(reader.policy)
            topology.workflows += reader.workflows()
            checkUnusedValues(of: graph)
        }
        topology.inputs = main.inputNames.compactMap { name in main.inputs[name].map { input(name, $0) } }
        topology.outputs = main.outputNames.compactMap { name in
            guard let slot = main.outputs[name] else { return nil }
            var output = Topology.Output(name: name, at: slot.definition.element.position)
            output.value = evaluator.value(of: slot) ?? .null
            return output
        }
        topology.nodes = (report.hasErrors ? main.nodes : main.nodes.flatMap(\.leaves)).compactMap { nodes[$0.name] }
        if report.hasErrors { topology.relationships = written }
        return topology
    }

    private func checkUnusedValues(of graph: Graph) {
        for (_, slot) in graph.inputs.byName { evaluator.check(slot.definition) }
        for slots in [graph.inputs, graph.outputs, graph.mappings.attributes] { _ = attributes(slots) }
        for (name, template) in graph.relationshipTemplates.byName where graph.templateUses[name] == nil {
            for (_, slot) in template.properties.byName {
                if case .written(let value) = slot.source {
                    _ = evaluator.typed(value, as: slot.definition.schema, in: nil)
                }
            }
        }
    }

    private func attributes(_ slots: [String: Slot]) -> [String: Term] {
        Dictionary(uniqueKeysWithValues: slots.byName.map { ($0, evaluator.value(of: $1) ?? .null) })
    }

    func properties(of instance: Instance) -> [String: Term] {
        var values: [String: Term] = [:]
        for (name, slot) in instance.properties.filter({ !$1.isEmpty }).byName {
            let value = evaluator.value(of: slot)
            if value != .null {
                values[name] = value
            } else if slot.definition.isRequired {
                report.warn(slot.element, "gives no value to the required property \(name) of \(instance.name)")
            }
        }
        return values
    }

    func input(_ name: String, _ slot: Slot) -> Topology.Input {
        let definition = slot.definition
        var input = Topology.Input(name: name, at: definition.element.position)
        input.type = definition.schema.element?.text
        input.description = definition.element["description"]?.text
        input.isRequired = definition.isRequired && definition.value == nil
        let schemas = [definition.schema, definition.schema.flattened.parts[.entry]]
        let isCredential = schemas.contains { $0?.dataType?.isA("tosca.datatypes.Credential") == true }
        let declared = definition.element["metadata"]?["secret"]?.text.flatMap(Primitive.boolean)
        input.isSecret = declared ?? (isCredential ? true : nil)
        input.value = evaluator.value(of: slot).flatMap { $0 == .null || $0 == .unknown(.input(name)) ? nil : $0 }
        return input
    }

    private func node(_ instance: NodeInstance) -> Topology.Node {
        var node = Topology.Node(name: instance.name, at: instance.element.position)
        node.type = instance.type?.ancestry ?? Ancestry([instance.fields["type"]?.name ?? ""])
        guard !report.isExhausted else { return node }
        node.metadata = report.metadata(instance.fields["metadata"])
        node.directives = instance.directives
        (node.properties, node.attributes) = (properties(of: instance), attributes(instance.attributes))
        for (name, each) in instance.capabilities.byName {
            var capability = Topology.Capability(
                at: each.element === instance.element ? node.position : each.element.position)
            capability.type = each.type?.ancestry ?? Ancestry()
            (capability.properties, capability.attributes) = (properties(of: each), attributes(each.attributes))
            node.capabilities[name] = capability
        }
        for (name, definition) in instance.artifacts.byName {
            node.artifacts[name] = artifact(definition, in: instance.scope)
        }
        node.operations = operations(of: instance, artifacts: node.artifacts)
        node.filter = clauses(catalog.filter(instance.fields["node_filter"], for: instance.type), in: instance.scope)
        node.openRequirements = instance.openNeeds.compactMap { openRequirement($0, of: instance) }
        _ = clauses(instance.appliedFilters, in: instance.scope)
        for need in instance.openNeeds
        where instance.substitute != nil && instance.substitute?.mappings.requirements[need.name] == nil {
            report.warn(need.element, "the substitute of \(instance.name) does not map \(need.name), so it is left out")
        }
        return node
    }

    /// A requirement that leads out of a substitute is open only if the outer node's is.
    private func openRequirement(_ need: Need, of node: NodeInstance) -> Topology.OpenRequirement? {
        let filter = clauses(need.filter, in: node.scope)
        let leadsOutward = node.outwardRequirements.contains(need.name)
        if leadsOutward, let outer = node.graph.outer {
            guard node.links[need.name, default: []].isEmpty, report.spend(outer.openNeeds.count, at: need.element)
            else { return nil }
            for other in outer.openNeeds {
                guard let mapped = node.graph.mappings.requirements[other.name], mapped.node === node,
                    mapped.name == need.name
                else { continue }
                var open = openRequirement(other, of: outer)
                open?.name = need.name
                open?.filter += filter
                return open
            }
            if !need.hasFilter {
                if !node.lacksTargets, need.definition.occurrences.lowerBound > 0 {
                    report.error(
                        outer.element,
                        "\(node.name) needs a target for \(need.name); assign the requirement that is mapped to it",
                        see: [need.element])
                }
                return nil
            }
        }
        var open = Topology.OpenRequirement(name: need.name, at: need.element.position)
        (open.leadsOutward, open.filter) = (leadsOutward && !need.hasFilter, filter)
        (open.nodeType, open.capabilityType) = (need.definition.node?.ancestry, need.definition.capability?.ancestry)
        open.relationshipType = need.definition.relationship?.ancestry ?? Ancestry()
        return open
    }

    private func clauses(_ filters: [PropertyFilter], in scope: Scope) -> [FilterClause] {
        filters.flatMap { filter in
            evaluator.constraints(filter.clauses, on: filter.schema, in: scope).map {
                FilterClause(capability: filter.capability, property: filter.property, constraint: $0)
            }
        }
    }

    private func relationship(_ link: Link) -> Topology.Relationship {
        var relationship = Topology.Relationship(name: link.name, at: link.element.position)
        relationship.type = link.type?.ancestry ?? Ancestry()
        (relationship.source, relationship.requirement) = (link.source?.name ?? "", link.requirement)
        (relationship.target, relationship.capability) = (link.target?.name ?? "", link.capability?.key)
        (relationship.properties, relationship.attributes) = (properties(of: link), attributes(link.attributes))
        relationship.operations = operations(of: link)
        return relationship
    }

    /// Moves the ends of a relationship into substitutes. An end that is not mapped stands for all their nodes.
    private func reroute(_ link: Link, _ written: Topology.Relationship) -> [Topology.Relationship] {
        guard var source = link.source, let target = link.capability?.innermost.node ?? link.target else { return [] }
        var moved = written
        while let mapped = source.substitute?.mappings.requirements[moved.requirement] {
            (source, moved.requirement) = mapped
        }
        moved.capability = target.substitute == nil ? link.capability?.innermost.key : nil
        if let abstract = [source, target].first(where: { $0.substitute != nil }),
            link.isHosting || !moved.operations.isEmpty
        {
            let part =
                abstract === source
                ? "requirement \(moved.requirement)" : "capability \(link.capability?.innermost.key ?? "")"
            let isHarmless = abstract === source && moved.operations.isEmpty
            report.add(
                isError: !isHarmless, link.element,
                "the substitute of \(abstract.name) does not map the \(part); \(isHarmless ? "its nodes keep their own hosts" : "add it to the substitution_mappings")",
                see: [abstract.substitute?.fields["substitution_mappings"]])
            return []
        }
        guard !report.isExhausted else { return [] }
        let (sources, targets) = (source.leaves, target.leaves)
        guard report.spend(10 * sources.count * targets.count, at: link.element) else { return [] }
        return sources.flatMap { source in targets.map { (source.name, $0.name) } }.enumerated().map { index, ends in
            (moved.source, moved.target) = ends
            moved.name = index == 0 ? written.name : "\(written.name)#\(index + 1)"
            return moved
        }
    }

    private func group(_ instance: Grouping) -> Topology.Group {
        var group = Topology.Group(name: instance.name, at: instance.element.position)
        group.type = instance.type?.ancestry ?? Ancestry()
        group.members = leafNames(of: instance)
        group.properties = properties(of: instance)
        group.operations = operations(of: instance)
        _ = attributes(instance.attributes)
        return group
    }

    func leafNames(of grouping: Grouping) -> [String] {
        let names = report.isExhausted ? [] : grouping.nodes.flatMap(\.leaves).map(\.name)
        return report.spend(names.count, at: grouping.element) ? names : []
    }
}
