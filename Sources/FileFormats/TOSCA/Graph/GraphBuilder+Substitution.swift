/// Puts imported topologies in place of abstract nodes.
extension GraphBuilder {
    func collectOffers() {
        for document in catalog.documents.dropFirst() {
            guard let section = document.fields["topology_template"] else { continue }
            guard let name = section["substitution_mappings"]?["node_type"] else {
                report.warn(
                    section,
                    "is ignored: an imported topology counts only if its substitution_mappings name a node_type")
                continue
            }
            if let type = catalog.type(.node, name) { offers[ObjectIdentifier(type), default: []].append(document) }
        }
    }

    /// A node is abstract if a directive says so or, as in version 1.0, if none of its operations has an implementation.
    func substitute(_ node: NodeInstance, trial: Evaluator) {
        guard let type = node.type else { return }
        let isAsked = node.directives.contains { $0.hasPrefix("substitut") }
        let offered = offers[ObjectIdentifier(type)] ?? []
        let hasCode = { node.interfaces.values.contains { $0.operations.values.contains { $0.primary != nil } } }
        guard isAsked || (!offered.isEmpty && !hasCode()), report.spend(offered.count, at: node.element) else { return }
        // A substitute may hold a node of the very type that it stands for.
        let enclosing = sequence(first: node.graph) { $0.outer?.graph }.map(\.document.path)
        let offer = offered.first { document in
            let filter = catalog.filter(
                document.fields["topology_template"]?["substitution_mappings"]?["substitution_filter"], for: type)
            node.appliedFilters += filter
            return !enclosing.contains(document.path) && trial.passes(node, filter, in: node.scope)
        }
        guard let offer else {
            if isAsked {
                report.warn(node.element, "no imported template substitutes \(node.name); import one for \(type.name)")
            }
            return
        }
        guard enclosing.count <= Limits.substitutionDepth else {
            return report.error(
                node.element, "substitutes are nested more than \(Limits.substitutionDepth) deep; flatten them")
        }
        guard report.spend(offer.root.size, at: node.element) else { return }
        let inner = instantiate(offer, for: node)
        node.substitute = inner
        handValues(of: node, to: inner)
        for (name, mapped) in inner.mappings.requirements.byName {
            let links = node.links[name] ?? []
            mapped.node.links[mapped.name, default: []] += links
            mapped.node.hostLink = mapped.node.hostLink ?? links.first(where: \.isHosting)
            if node.lacksTargets { mapped.node.lacksTargets = true }
        }
        complete(inner)
    }

    private func handValues(of node: NodeInstance, to inner: Graph) {
        // Before version 1.2 there were no mappings of properties: they went to the inputs of the same names.
        let mapped = Set(inner.mappings.properties.values)
        let unmapped = inner.inputs.filter { !mapped.contains($1) }
        for (name, slot) in node.properties.byName {
            guard let receiver = inner.mappings.properties[name] ?? unmapped[name] else { continue }
            if case .shared = receiver.source {
                report.error(
                    receiver.definition.element,
                    "more than one property of \(node.name) is mapped to this; map \(name) elsewhere")
            } else {
                receiver.takeValue(from: slot)
            }
        }
        for (name, capability) in inner.mappings.capabilities.byName {
            for (property, slot) in node.capabilities[name]?.properties ?? [:] {
                guard let receiver = capability.properties[property] else { continue }
                if case .shared = receiver.source { continue }
                if receiver.isEmpty || slot.element !== slot.definition.value { receiver.takeValue(from: slot) }
            }
        }
        for (name, slot) in inner.inputs.byName where slot.isEmpty && slot.definition.isRequired {
            report.error(
                node.element,
                "the substitute of \(node.name) needs the input \(name); set the property that is mapped to it, or give it a default",
                see: [slot.element])
            slot.source = .broken
        }
    }

    // MARK: Mappings

    func readMappings(of graph: Graph) {
        guard let section = graph.fields["substitution_mappings"] else { return }
        let keys = [
            "node_type", "substitution_filter", "properties", "attributes", "capabilities", "requirements",
            "interfaces",
        ]
        let fields = report.fields(section, keys, required: ["node_type"])
        let outer = Instance(name: "", element: section, type: catalog.type(.node, fields["node_type"]), in: graph)
        let members = outer.type?.members ?? TypeDefinition.Members()
        _ = catalog.filter(fields["substitution_filter"], for: outer.type)
        func mappings<Value>(_ section: String, _ noun: String, _ declared: [String: Value]) -> [(String, Element)] {
            report.named(fields[section], as: .map).map { key, value in
                (member(key, noun, of: outer, among: declared) ?? key.name, value["mapping"] ?? value)
            }
        }
        for (name, path) in mappings("capabilities", "capability", members.capabilities) {
            guard !path.hasOnly(["properties", "attributes"]), let (node, key) = nodeAndMember(path, in: graph) else {
                continue
            }
            graph.mappings.capabilities[name] = member(key, "capability", of: node, among: node.capabilities).flatMap {
                node.capabilities[$0]
            }
        }
        for (name, path) in mappings("requirements", "requirement", members.requirements) {
            guard let (node, key) = nodeAndMember(path, in: graph),
                let inner = member(key, "requirement", of: node, among: node.type?.members.requirements ?? [:])
            else { continue }
            graph.mappings.requirements[name] = (node, inner)
            node.outwardRequirements.insert(inner)
        }
        for (name, path) in mappings("properties", "property", members.properties) {
            graph.mappings.properties[name] = mappedProperty(path, in: graph)
        }
        for (name, path) in mappings(
            "attributes", "attribute", members.attributes.merging(members.properties) { own, _ in own })
        {
            graph.mappings.attributes[name] = mappedAttribute(path, in: graph)
        }
        for (_, path) in mappings("interfaces", "interface", members.interfaces) {
            if path.isMap {
                let workflows = report.named(graph.fields["workflows"], as: .map).map(\.key.name)
                for (_, workflow) in report.entries(path) { _ = report.choice(workflow, "workflow", workflows) }
            } else if let (node, key) = nodeAndMember(path, in: graph) {
                _ = member(key, "interface", of: node, among: node.interfaces)
            }
        }
    }

    private func mappedProperty(_ path: Element, in graph: Graph) -> Slot? {
        if let items = path.items, items.count != 1 {
            guard let (node, key) = nodeAndMember(path, in: graph) else { return nil }
            return member(key, "property", of: node, among: node.properties).flatMap { node.properties[$0] }
        }
        let name = path.items?.first ?? path["get_input"] ?? path
        if let input = graph.inputs[name.name] { return input }
        if name === path {
            report.warn(
                path, "names no input, and is ignored; to choose a substitute by a value, write a substitution_filter")
        } else {
            report.error(name, report.unknown("input", name.name, among: graph.inputs.keys))
        }
        return nil
    }

    private func mappedAttribute(_ path: Element, in graph: Graph) -> Slot? {
        if let items = path.items, items.count > 1 {
            let function = Element(.scalar(Function.attribute.rawValue, isPlain: true), at: path.place)
            let call = Element(.map([(function, path)]), at: path.place)
            return Slot(PropertyDefinition(element: path, value: call), in: Scope(graph: graph))
        }
        let name = path.items?.first ?? path
        if graph.outputs[name.name] == nil {
            report.error(name, report.unknown("output", name.name, among: graph.outputs.keys))
        }
        return graph.outputs[name.name]
    }

    private func nodeAndMember(_ path: Element, in graph: Graph) -> (NodeInstance, Element)? {
        guard let items = path.items, items.count == 2, items.allSatisfy({ $0.text != nil }) else {
            report.error(path, "must be [NODE, NAME], but is \(path.summary)")
            return nil
        }
        guard let node = graph.nodesByName[items[0].name] else {
            report.error(items[0], report.unknown("node template", items[0].name, among: graph.nodesByName.keys))
            return nil
        }
        return (node, items[1])
    }
}
