/// Reads the requirements of a node template.
extension GraphBuilder {
    /// The written assignments, followed by those that the lower ends of `occurrences` imply.
    func needs(of node: NodeInstance) -> [Need] {
        let definitions = node.type?.members.requirements ?? [:]
        var needs: [Need] = []
        var counts: [String: Int] = [:]
        for (key, value) in report.named(node.fields["requirements"], as: .list) {
            let (name, definition) = self.definition(of: key, value, in: node)
            var need = need(name, value, definition, of: node)
            let lowest = report.occurrences(need.fields["occurrences"])?.lowerBound ?? 1
            let count = need.fields["node"].flatMap { node.graph.nodesByName[$0.name] } == nil ? max(lowest, 1) : 1
            need.isOptional = lowest == 0
            counts[name, default: 0] += count
            if counts[name, default: 0] > definition.occurrences.upperBound, name == key.name {
                report.error(
                    key,
                    "\(name) is assigned more often than the \(definition.occurrences.upperBound) that its occurrences allow; remove one, or raise them",
                    see: [definition.element])
            }
            if report.spend(10 * count, at: key) { needs += repeatElement(need, count: count) }
        }
        guard report.spend(definitions.count, at: node.element) else { return [] }
        // An existing node that is only selected has its own targets already.
        if node.fields["node_filter"] != nil || node.directives.contains(where: { $0.hasPrefix("select") }) {
            return needs
        }
        for (name, definition) in definitions.sorted(by: { $0.value.order < $1.value.order }) {
            let missing = definition.occurrences.lowerBound - counts[name, default: 0]
            guard missing > 0, report.spend(10 * missing, at: definition.element) else { continue }
            needs += repeatElement(need(name, nil, definition, of: node), count: missing)
        }
        return needs
    }

    private func definition(of key: Element, _ value: Element, in node: NodeInstance) -> (String, RequirementDefinition)
    {
        let definitions = node.type?.members.requirements ?? [:]
        if let definition = definitions[key.name] { return (key.name, definition) }
        var undeclared = RequirementDefinition(element: node.declaration ?? key, order: 0, occurrences: 0...Int.max)
        if !node.isIncomplete, value["relationship"] != nil || value["capability"] != nil,
            key.name.last?.isNumber == true
                || report.nearest(to: key.name, among: definitions.keys).map({ abs($0.count - key.name.count) > 1 })
                    ?? true
        {
            report.warn(key, "the node's type does not declare this requirement; it is taken as it is written")
            return (key.name, undeclared)
        }
        node.lacksTargets = true
        undeclared.isBroken = true
        return (member(key, "requirement", of: node, among: definitions) ?? key.name, undeclared)
    }

    private func need(_ name: String, _ element: Element?, _ definition: RequirementDefinition, of node: NodeInstance)
        -> Need
    {
        var need = Need(name: name, element: element ?? node.element, definition: definition)
        need.fields = report.fields(
            element, ["capability", "node", "relationship", "node_filter", "occurrences"], short: "node")
        if element?.items != nil { need.definition.isBroken = true }
        if let target = need.fields["node"], node.graph.nodesByName[target.name] == nil {
            need.definition.node = catalog.find(.node, target)
            if need.definition.node == nil {
                if report.text(target) != nil {
                    catalog.reportUnknown(
                        target, "node template or type", kinds: [.node], others: node.graph.nodesByName.keys)
                }
                need.definition.isBroken = true
            } else if let declared = definition.node, let asked = need.definition.node, declared.isA(asked) {
                need.definition.node = declared
            }
        }
        if report.text(need.fields["capability"]) != nil { need.definition.capabilityName = need.fields["capability"] }
        readRelationship(of: &need, in: node.graph)
        let wanted = need.definition.node ?? (need.isHosting ? catalog.standard(.node, "tosca.nodes.Compute") : nil)
        need.filter = [definition.filter, need.fields["node_filter"]].compactMap { $0 }.flatMap {
            catalog.filter($0, for: wanted)
        }
        return need
    }

    private func readRelationship(of need: inout Need, in graph: Graph) {
        let inline = report.fields(
            need.fields["relationship"], ["type", "properties", "attributes", "interfaces"], short: "type")
        need.layers = [inline]
        guard let name = inline["type"], report.text(name) != nil else {
            if need.definition.relationship == nil, !need.definition.isBroken {
                let isHost =
                    need.name == "host" || need.definition.capability?.isA("tosca.capabilities.Container") == true
                need.definition.relationship = catalog.standard(
                    .relationship, "tosca.relationships." + (isHost ? "HostedOn" : "Root"))
            }
            return
        }
        var type = catalog.find(.relationship, name)
        if type == nil, let template = graph.relationshipTemplates[name.name] {
            (type, need.templateName, need.layers) = (template.type, name.name, [template.fields, inline])
        } else if type == nil {
            catalog.reportUnknown(
                name, "relationship type or template", kinds: [.relationship], others: graph.relationshipTemplates.keys)
        }
        if let type, let declared = need.definition.relationship, !type.isA(declared), need.name != "dependency" {
            report.warn(name, "\(type.name) should derive from \(declared.name)", see: [need.definition.element])
        }
        need.definition.relationship = type
    }
}
