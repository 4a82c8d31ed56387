/// Gives each requirement of one graph its target.
final class Matcher {
    /// The parts of a requirement that decide which nodes fit. Many nodes ask for the same.
    private struct Wish: Hashable {
        var types: [ObjectIdentifier?]
        var capability: String?
    }

    /// Evaluates for filters. The graph is not complete yet, so its results are thrown away.
    let trial: Evaluator
    private let graph: Graph
    private let builder: GraphBuilder
    private let catalog: TypeCatalog
    private let report: Report
    private var nodesByType: [ObjectIdentifier: [NodeInstance]] = [:]
    private var candidates: [Wish: [NodeInstance]] = [:]
    /// The source, requirement and target of each relationship so far.
    private var joined: Set<[String]> = []
    private let hasIncompleteNodes: Bool

    init(graph: Graph, builder: GraphBuilder) {
        (self.graph, self.builder, catalog, report) = (graph, builder, builder.catalog, builder.report)
        trial = Evaluator(catalog: catalog, report: report)
        hasIncompleteNodes = graph.nodes.contains {
            $0.isIncomplete || $0.capabilities.values.contains(where: \.isIncomplete)
        }
        for node in graph.nodes {
            let types = ([node.type] + node.capabilities.values.map(\.type)).compactMap { $0 }.flatMap(\.lineage)
            for type in Set(types.map(ObjectIdentifier.init)) { nodesByType[type, default: []].append(node) }
        }
    }

    func connectAll() {
        let needs = graph.nodes.flatMap { node in
            builder.needs(of: node).map {
                (node: node, need: $0, target: $0.fields["node"].flatMap { graph.nodesByName[$0.name] })
            }
        }
        // Named targets come first, because they use up capabilities and filters may look through them.
        var links = needs.map { node, need, target in target.map { connect(node, need, toNamed: $0) } }
        for (index, each) in needs.enumerated() where each.target == nil {
            links[index] = search(each.need, of: each.node)
        }
        graph.links = links.compactMap { $0 }
        refuseHostingCircles()
    }

    /// The target's capabilities that the requirement can use, the best first.
    private func capabilities(of target: NodeInstance, for need: Need) -> [CapabilityInstance] {
        guard report.spend(1 + target.capabilities.count, at: need.element) else { return [] }
        var wanted = need.definition.capability
        if let name = need.definition.capabilityName {
            if let named = target.capabilities[name.name] { return [named] }
            guard let type = catalog.find(.capability, name) else { return [] }
            wanted = type
        }
        let preferred = need.definition.relationship?.members.partners ?? []
        func rank(_ capability: CapabilityInstance) -> (Int, Int, String) {
            let isUsual = wanted == nil ? capability.key == "feature" : capability.type === wanted
            return (
                capability.type?.isAmong(preferred) == true ? 0 : 1, capability.key == need.name ? 0 : isUsual ? 1 : 2,
                capability.key
            )
        }
        return target.capabilities.values.filter { capability in
            guard let wanted, let type = capability.type else { return true }
            // Hosts offer Container in version 1.0 and Compute later, and files mix both.
            return type.isA(wanted)
                || (wanted.name == "tosca.capabilities.Compute" && type.isA("tosca.capabilities.Container"))
        }.sorted { rank($0) < rank($1) }
    }

    private func connect(_ node: NodeInstance, _ need: Need, toNamed target: NodeInstance) -> Link {
        let (place, definition) = (need.fields["node"] ?? need.element, need.definition)
        let fitting = capabilities(of: target, for: need)
        let capability = fitting.first { $0.uses < $0.definition.maximumUses } ?? fitting.first
        guard !target.isIncomplete, !definition.isBroken else { return link(node, need, target, capability) }
        let related = [definition.element, target.declaration]
        let isRightType = definition.node.map { target.type?.isA($0) == true }
        if let capability {
            if isRightType == false {
                report.warn(
                    place,
                    "\(target.name) should be a \(definition.node?.name ?? ""), but is taken for its capability \(capability.key)",
                    see: related)
            }
            check(capability, for: need, of: node, at: place)
        } else if let name = definition.capabilityName, catalog.find(.capability, name) == nil {
            catalog.reportUnknown(
                name, "capability of \(target.name) or capability type", kinds: [.capability],
                others: target.capabilities.keys)
        } else {
            let wanted = definition.capabilityName?.name ?? definition.capability?.name ?? "any kind"
            report.add(
                isError: isRightType != true, place,
                "\(target.name) has no capability of type \(wanted), which \(need.name) asks for; name a node that has one",
                see: related)
        }
        node.appliedFilters += need.filter + need.filter.flatMap { $0.applied(to: target) }
        if !trial.passes(target, need.filter, in: node.scope) {
            report.error(
                place, "\(target.name) does not pass the node_filter; change one of them",
                see: [target.element, definition.filter])
        }
        return link(node, need, target, capability)
    }

    private func check(_ capability: CapabilityInstance, for need: Need, of node: NodeInstance, at place: Element) {
        let related = [capability.definition.element]
        if capability.uses >= capability.definition.maximumUses {
            report.error(
                place,
                "\(capability.name) is used more often than its occurrences allow; name another node, or raise them",
                see: related)
        }
        if node.type?.isAmong(capability.definition.sources) == false {
            report.warn(place, "\(node.name) is of none of the valid_source_types of \(capability.name)", see: related)
        }
        if need.definition.capabilityName != nil, need.name != "dependency", let wanted = need.definition.capability,
            capability.type?.isA(wanted) == false
        {
            report.warn(place, "\(capability.name) should be a \(wanted.name)", see: [need.definition.element])
        }
        if let type = need.definition.relationship, !type.isNormative,
            [capability.type, capability.node.type].allSatisfy({ $0?.isAmong(type.members.partners) == false })
        {
            report.warn(
                place, "\(capability.name) is of none of the valid_target_types of \(type.name)", see: [type.element])
        }
    }

    /// Takes the first node of the file that fits, so that every run makes the same choice.
    private func search(_ need: Need, of node: NodeInstance) -> Link? {
        let definition = need.definition
        guard !definition.isBroken else {
            node.lacksTargets = true
            return nil
        }
        let isPlacementRule =
            need.isHosting && need.fields["node_filter"] != nil && need.fields["node"] == nil
            && (definition.node.map { $0.name == "tosca.nodes.Compute" } ?? true)
        if isPlacementRule || node.outwardRequirements.contains(need.name) {
            node.openNeeds.append(need)
            return nil
        }
        node.appliedFilters += need.filter
        var found: [CapabilityInstance] = []
        for target in nodes(fitting: need) {
            guard found.count < 2, report.spend(1, at: need.element) else { break }
            guard target !== node, !joined.contains([node.name, need.name, target.name]),
                trial.passes(target, need.filter, in: node.scope)
            else { continue }
            found += capabilities(of: target, for: need).filter {
                $0.uses < $0.definition.maximumUses && node.type?.isAmong($0.definition.sources) != false
            }.prefix(1)
        }
        if let first = found.first {
            if found.count > 1 {
                report.warn(
                    need.element,
                    "several nodes fit the requirement \(need.name) of \(node.name); \(first.node.name) is taken, as it comes first"
                )
            }
            node.appliedFilters += need.filter.flatMap { $0.applied(to: first.node) }
            return link(node, need, first.node, first)
        }
        if need.isOptional { return nil }
        if need.hasFilter {
            node.openNeeds.append(need)
            return nil
        }
        node.lacksTargets = true
        // The node whose type is unknown may be the one that was meant.
        guard !hasIncompleteNodes else { return nil }
        let capability = (definition.capabilityName?.name ?? definition.capability?.name).map {
            " with a free capability \($0)"
        }
        report.error(
            need.element,
            "no node fulfils the requirement \(need.name) of \(node.name); "
                + "add a node\(definition.node.map { " of type \($0.name)" } ?? "")\(capability ?? "")",
            see: [definition.element, graph.fields["substitution_mappings"]])
        return nil
    }

    private func nodes(fitting need: Need) -> [NodeInstance] {
        let definition = need.definition
        let wish = Wish(
            types: [definition.node, definition.capability, definition.relationship].map {
                $0.map(ObjectIdentifier.init)
            },
            capability: definition.capabilityName?.name)
        if let known = candidates[wish] { return known }
        let narrowest = definition.node ?? (need.isHosting || wish.capability != nil ? nil : definition.capability)
        var nodes = narrowest.map { nodesByType[ObjectIdentifier($0)] ?? [] } ?? graph.nodes
        nodes = report.isExhausted ? [] : nodes.filter { !capabilities(of: $0, for: need).isEmpty }
        // A web server offers a host too, but a requirement that does not ask for one means a machine.
        let machines = nodes.filter { need.isHosting && $0.type?.isA("tosca.nodes.Compute") == true }
        candidates[wish] = machines.isEmpty ? nodes : machines
        return machines.isEmpty ? nodes : machines
    }

    private func link(_ node: NodeInstance, _ need: Need, _ target: NodeInstance, _ capability: CapabilityInstance?)
        -> Link
    {
        let name = builder.uniqueLinkName("\(node.name).\(need.name)")
        let link = Link(name: name, element: need.element, type: need.definition.relationship, in: graph)
        (link.source, link.requirement, link.target, link.capability) = (node, need.name, target, capability)
        link.requirementDefinition = need.definition.element
        for section in need.definition.interfaces {
            catalog.refine(&link.interfaces, by: section, inTemplate: false, isLenient: link.isIncomplete)
        }
        builder.fill(link, from: need.layers)
        builder.requireProperties(of: link)
        capability?.uses += 1
        joined.insert([node.name, need.name, target.name])
        node.links[need.name, default: []].append(link)
        if link.isIncomplete || need.definition.isBroken { node.lacksTargets = true }
        if link.isHosting, node.hostLink == nil { node.hostLink = link }
        if let template = need.templateName { graph.templateUses[template, default: []].append(link) }
        return link
    }

    private func refuseHostingCircles() {
        var walkOfNode: [String: Int] = [:]
        for (walk, start) in graph.nodes.enumerated() {
            var node = start
            while walkOfNode[node.name] == nil, let link = node.hostLink, let host = link.target {
                walkOfNode[node.name] = walk
                if walkOfNode[host.name] == walk {
                    report.error(
                        link.element, "\(node.name) is in the end hosted on itself; give it another host",
                        see: [host.hostLink?.element])
                    (node.hostLink, node.lacksTargets) = (nil, true)
                }
                node = host
            }
        }
    }
}
