import TOSCAModel

/// Resolves the paths of `get_property`, `get_attribute` and the outputs of operations.
extension Evaluator {
    /// One reading of a path: the instance that would have the value, its name there, and the keys into it.
    private struct Candidate {
        var owner: Instance
        var name: Element
        var keys: ArraySlice<Element>
        /// Set for a reading that the specification does not offer.
        var warning: String?

        var isDeclared: Bool { owner.properties[name.name] != nil || owner.attributes[name.name] != nil }
    }

    /// The instances that a name or a keyword may mean, the nearest first. Only `HOST` may give none.
    func instances(_ name: Element, in scope: Scope) -> [Instance]? {
        let graph = scope.graph
        switch name.name {
        case "SELF":
            if let owner = scope.owner { return [owner] }
            report.error(name, "SELF has no meaning outside a node or a relationship; name a template")
        case "SOURCE", "TARGET":
            guard let link = scope.owner as? Link, let source = link.source, let target = link.target else {
                report.error(
                    name,
                    "\(name.name) has a meaning only in a relationship between two nodes; write SELF, or name a template"
                )
                return nil
            }
            return name.name == "SOURCE" ? [source] : [target, link.capability].compactMap { $0 }
        case "HOST":
            guard let chain = hostChain(from: scope, at: name), let top = chain.last, !top.lacksTargets,
                !top.isIncomplete
            else { return nil }
            if chain.count > 1 || top.openNeeds.contains(where: \.isHosting) { return Array(chain.dropFirst()) }
            report.error(
                name, "\(top.name) has no HOST, as it is hosted on nothing; write SELF, or give it a host",
                see: [top.element, top.declaration])
        default:
            if let node = graph.nodesByName[name.name] { return [node] }
            if let uses = graph.templateUses[name.name], let first = uses.first {
                if uses.count > 1 {
                    report.warn(name, "several relationships use this template; \(first.name) is taken")
                }
                return [first]
            }
            if let other: Instance = graph.relationshipTemplates[name.name] ?? graph.groupsByName[name.name] {
                return [other]
            }
            guard report.spend(graph.policies.count, at: name) else { return nil }
            let policies = graph.policies.filter { $0.name == graph.prefix + name.name || $0.type?.name == name.name }
            if policies.count == 1 {
                report.warn(
                    name,
                    "is read as the policy \(policies[0].name), although functions name only nodes and relationships")
                return policies
            }
            let keywords = ["SELF", "HOST", "SOURCE", "TARGET"]
            report.error(
                name,
                report.unknown(
                    "template", name.name, among: keywords + graph.nodesByName.keys + graph.relationshipTemplates.keys))
        }
        return nil
    }

    /// The scope's node, followed by its hosts.
    private func hostChain(from scope: Scope, at name: Element) -> [NodeInstance]? {
        guard let start = scope.owner as? NodeInstance ?? (scope.owner as? Link)?.source else {
            report.error(name, "HOST has no meaning outside a node; name a template")
            return nil
        }
        var chain = [start]
        var seen: Set = [start.name]
        while let link = chain.last?.hostLink, let host = link.capability?.innermost.node ?? link.target,
            seen.insert(host.name).inserted
        {
            guard report.spend(1, at: name) else { return nil }
            chain.append(host)
        }
        return chain
    }

    func member(_ names: [Element], isAttribute: Bool, in scope: Scope) -> Term? {
        guard let owners = instances(names[0], in: scope) else { return nil }
        let (first, path) = (names[1], names.dropFirst())
        let candidates = owners.flatMap { self.candidates(path, in: $0, followsLinks: true) }
        // `[SELF, port, number]` cannot mean a scalar property `port`, but may mean a capability of that name.
        let declared = candidates.filter(\.isDeclared)
        if let found = declared.first(where: {
            $0.keys.isEmpty || $0.owner.properties[$0.name.name]?.definition.schema.isScalar != true
        }) ?? declared.first {
            return read(found, isAttribute: isAttribute)
        }
        if names[0].name == "HOST", let top = hostChain(from: scope, at: names[0])?.last,
            let need = top.openNeeds.first(where: \.isHosting)
        {
            return openMember(path, of: need, in: top)
        }
        guard !candidates.contains(where: \.owner.isIncomplete), (scope.owner as? Link)?.source?.lacksTargets != true
        else { return nil }
        guard let node = owners.first as? NodeInstance else { return refuse(candidates, isAttribute: isAttribute) }
        if path.count > 1 {
            if let need = node.openNeeds.first(where: { $0.name == first.name }) {
                return openMember(path.dropFirst(), of: need, in: node)
            }
            if node.lacksTargets { return nil }
            if node.type?.members.requirements[first.name] != nil, node.links[first.name, default: []].isEmpty {
                report.warn(first, "the requirement \(first.name) of \(node.name) has no target, so this has no value")
                return .null
            }
        }
        if isAttribute, let output = node.substitute?.outputs[first.name] {
            return read(output, first, path.dropFirst())
        }
        guard report.spend(node.capabilities.count, at: first) else { return nil }
        let within = node.capabilities.values.map {
            Candidate(
                owner: $0, name: first, keys: path.dropFirst(),
                warning: "belongs to a capability; put \($0.key) before it")
        }.filter(\.isDeclared)
        return within.count == 1
            ? read(within[0], isAttribute: isAttribute) : refuse(candidates, isAttribute: isAttribute)
    }

    /// The attribute that `[ENTITY, CAPABILITY?, NAME]` names for an output. A property becomes an attribute by this.
    func outputTarget(_ mapping: Element, in scope: Scope) -> AttributeReference? {
        guard let names = mapping.items, names.count >= 2, names.allSatisfy({ $0.text != nil }) else {
            report.error(mapping, "must name an attribute, as in [SELF, NAME], but is \(mapping.summary)")
            return nil
        }
        guard let owners = instances(names[0], in: scope) else { return nil }
        let candidates = owners.flatMap { self.candidates(names.dropFirst(), in: $0, followsLinks: false) }
        let found = candidates.first(where: \.isDeclared)
        if found == nil, !candidates.isEmpty {
            if !candidates.contains(where: \.owner.isIncomplete) { _ = refuse(candidates, isAttribute: true) }
            return nil
        }
        guard let found, found.keys.isEmpty, let reference = found.owner.reference(to: found.name.name) else {
            report.error(
                mapping,
                "an output can be stored only as a whole attribute of a node or a relationship that is launched")
            return nil
        }
        if found.owner.attributes[reference.name] == nil {
            found.owner.attributes[reference.name] = found.owner.properties[reference.name]
        }
        return reference
    }

    /// A name is a property, else a requirement, else a capability.
    private func candidates(_ path: ArraySlice<Element>, in owner: Instance, followsLinks: Bool) -> [Candidate] {
        guard let first = path.first else { return [] }
        let rest = path.dropFirst()
        var found = [Candidate(owner: owner, name: first, keys: rest)]
        if let inner = (owner as? CapabilityInstance)?.innermost, inner !== owner {
            found.insert(Candidate(owner: inner, name: first, keys: rest), at: 0)
        }
        guard let node = owner as? NodeInstance, let second = rest.first else { return found }
        if followsLinks, let link = node.links[first.name]?.first {
            for case let end? in [link.capability, link.target] as [Instance?] {
                found += candidates(rest, in: end, followsLinks: false)
            }
            let warning =
                "is read from the relationship, although in TOSCA 1.3 a requirement leads to the target's capability"
            found.append(Candidate(owner: link, name: second, keys: rest.dropFirst(), warning: warning))
        }
        if let capability = node.capabilities[first.name] {
            found += candidates(rest, in: capability, followsLinks: false)
        }
        return found
    }

    private func read(_ found: Candidate, isAttribute: Bool) -> Term? {
        let (owner, name) = (found.owner, found.name.name)
        if let warning = found.warning { report.warn(found.name, "\(name) \(warning)") }
        let substitute = (owner as? NodeInstance)?.substitute
        if isAttribute, let mapped = substitute?.mappings.attributes[name] ?? substitute?.outputs[name] {
            return read(mapped, found.name, found.keys)
        }
        let attribute = isAttribute || owner.properties[name] == nil ? owner.attributes[name] : nil
        guard let slot = attribute ?? owner.properties[name] else { return nil }
        if attribute != nil, let reference = owner.reference(to: name) {
            if !isAttribute { report.warn(found.name, "\(name) is an attribute; write get_attribute") }
            // The initial value is not put in, but asking for it finds circles.
            guard result(of: slot, for: found.name) != nil else { return nil }
            return descend(into: .unknown(.attribute(reference)), slot.definition.schema, along: found.keys, from: nil)
        }
        let value = read(slot, found.name, found.keys)
        // The platform chooses the port of an endpoint that has none.
        if value == .null, isAttribute, name == "port", owner is CapabilityInstance,
            let reference = owner.reference(to: name)
        {
            return .unknown(.attribute(reference))
        }
        if value == .null {
            report.warn(found.name, "\(name) of \(owner.name) has no value, so this is empty", see: [owner.element])
        }
        return value
    }

    private func read(_ slot: Slot, _ name: Element, _ keys: ArraySlice<Element>) -> Term? {
        if let key = keys.first, let entry = entry(key.name, of: slot) { return read(entry, name, keys.dropFirst()) }
        return descend(into: result(of: slot, for: name), slot.definition.schema, along: keys, from: slot.element)
    }

    /// A value of the node that is chosen at the launch.
    private func openMember(_ path: ArraySlice<Element>, of need: Need, in node: NodeInstance) -> Term? {
        let type = need.definition.node ?? (need.isHosting ? catalog.standard(.node, "tosca.nodes.Compute") : nil)
        var path = path
        let capability = path.count > 1 ? path.first.flatMap { type?.members.capabilities[$0.name] } : nil
        let capabilityName = capability == nil ? nil : path.popFirst()?.name
        guard let name = path.popFirst() else { return nil }
        if let type {
            let offered = need.definition.capability?.members
            let tables =
                capability.map { [$0.properties, $0.attributes] }
                ?? [
                    type.members.properties, type.members.attributes, offered?.properties ?? [:],
                    offered?.attributes ?? [:],
                ]
            guard type.isIncomplete || tables.contains(where: { $0[name.name] != nil }) else {
                report.error(
                    name,
                    report.unknown("property or attribute", name.name, of: type.name, among: tables.flatMap(\.keys)))
                return nil
            }
        }
        let reference = AttributeReference(
            entity: .openTarget(node: node.name, requirement: need.name), capability: capabilityName, name: name.name)
        return descend(into: .unknown(.attribute(reference)), Schema(), along: path, from: nil)
    }

    /// Reports the reading that came farthest along the path.
    private func refuse(_ candidates: [Candidate], isAttribute: Bool) -> Term? {
        guard let best = candidates.min(by: { $0.keys.count < $1.keys.count }) else { return nil }
        let owners = candidates.filter { $0.name === best.name }.map(\.owner)
        func known(in owner: Instance) -> [String] {
            let members = best.keys.isEmpty ? nil : owner.type?.members
            let ways = members.map { Array($0.capabilities.keys) + $0.requirements.keys } ?? []
            return ways + owner.properties.keys + (isAttribute ? Array(owner.attributes.keys) : [])
        }
        report.error(
            best.name,
            report.unknown(
                isAttribute ? "attribute" : "property", best.name.name, of: best.owner.name,
                among: owners.flatMap(known)),
            see: owners.prefix(2).map(\.declaration) + owners.compactMap { ($0 as? Link)?.element }.prefix(1))
        return nil
    }
}
