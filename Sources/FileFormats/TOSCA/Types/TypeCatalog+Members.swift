/// Reads the body of a type on top of its parent's.
extension TypeCatalog {
    func readMembers(of type: TypeDefinition) {
        let fields = type.fields
        var members = type.parent?.members ?? type.members
        guard report.spend(members.count, at: type.element) else { return }
        if type.parent?.isIncomplete == true { type.isIncomplete = true }
        let isLenient = type.isIncomplete
        refine(&members.properties, by: fields["properties"], isLenient: isLenient)
        refine(&members.attributes, by: fields["attributes"], isLenient: isLenient)
        for (key, value) in report.named(fields["capabilities"], as: .map) {
            members.capabilities[key.name] = capability(
                value, refining: members.capabilities[key.name], isLenient: isLenient)
        }
        for (key, value) in report.unique(report.named(fields["requirements"], as: .list)) {
            let inherited = members.requirements[key.name]
            let base = inherited ?? RequirementDefinition(element: value, order: members.requirements.count)
            members.requirements[key.name] = requirement(value, refining: base, isNew: inherited == nil && !isLenient)
        }
        refine(&members.interfaces, by: fields["interfaces"], inTemplate: false, isLenient: isLenient)
        refine(&members.artifacts, by: fields["artifacts"])
        for (key, value) in report.named(fields["triggers"], as: .map) { members.triggers[key.name] = value }
        members.partners =
            types([.node], fields["valid_source_types"]) ?? types([.capability, .node], fields["valid_target_types"])
            ?? types([.node, .group], fields["members"] ?? fields["targets"]) ?? members.partners
        members.fileEndings = report.names(fields["file_ext"]).map(\.name)
        if let workflows = fields["workflows"] { report.warn(workflows, "workflows of types are ignored") }
        if type.kind == .data { refineParts(of: &members.schema, by: fields) }
        if let primitive = members.schema.primitive, let properties = fields["properties"] {
            report.error(properties, "a type that derives from \(primitive.rawValue) has no properties; remove them")
        }
        if type.kind == .interface {
            members.interface.type = type
            refine(&members.interface, by: type.element, newOperations: .declared)
        }
        type.members = members
    }

    private func types(_ kinds: [TypeKind], _ list: Element?) -> [TypeDefinition]? {
        guard let list else { return nil }
        let names = report.names(list)
        let types = names.flatMap { name in
            let found = kinds.compactMap { find($0, name) }
            if found.isEmpty {
                reportUnknown(name, kinds.map(\.rawValue).joined(separator: " or ") + " type", kinds: kinds, others: [])
            }
            return found
        }
        return types.count < names.count ? [] : types
    }

    private func capability(_ element: Element, refining inherited: CapabilityDefinition?, isLenient: Bool)
        -> CapabilityDefinition
    {
        let fields = report.fields(
            element, ["type", "description", "properties", "attributes", "valid_source_types", "occurrences"],
            short: "type", required: inherited == nil && !isLenient ? ["type"] : [])
        var capability = inherited ?? CapabilityDefinition(element: element)
        capability.element = element
        if let type = type(.capability, fields["type"]), capability.type?.isA(type) != true {
            // The refinements of the parent node type hold on, unless the new capability type has its own.
            let former = capability.type?.members
            for (name, new) in type.members.properties where former?.properties[name]?.element !== new.element {
                capability.properties[name] = new
            }
            for (name, new) in type.members.attributes where former?.attributes[name]?.element !== new.element {
                capability.attributes[name] = new
            }
            capability.type = type
            if !type.members.partners.isEmpty { capability.sources = type.members.partners }
        }
        _ = report.spend(capability.properties.count + capability.attributes.count, at: element)
        let isUnknown = capability.type?.isIncomplete ?? true
        refine(&capability.properties, by: fields["properties"], isLenient: isUnknown)
        refine(&capability.attributes, by: fields["attributes"], isLenient: isUnknown)
        capability.sources = types([.node], fields["valid_source_types"]) ?? capability.sources
        capability.maximumUses = report.occurrences(fields["occurrences"])?.upperBound ?? capability.maximumUses
        return capability
    }

    private func requirement(_ element: Element, refining base: RequirementDefinition, isNew: Bool)
        -> RequirementDefinition
    {
        let fields = report.fields(
            element, ["capability", "node", "relationship", "occurrences", "description", "node_filter"],
            short: "capability", required: isNew && element["node"] == nil ? ["capability"] : [])
        var requirement = base
        requirement.element = element
        if let node = fields["node"] {
            requirement.node = type(.node, node)
            if requirement.node == nil { requirement.isBroken = true }
            if isNew, fields["capability"] == nil { report.warn(element, "should name a capability type") }
        }
        if let name = fields["capability"] {
            (requirement.capability, requirement.capabilityName) = (find(.capability, name), nil)
            if requirement.capability == nil { readOtherMeaning(of: name, into: &requirement) }
        }
        if requirement.capability == nil, requirement.node == nil { requirement.isBroken = true }
        let relationship = report.fields(fields["relationship"], ["type", "interfaces"], short: "type")
        if let name = relationship["type"] {
            requirement.relationship = type(.relationship, name)
            if requirement.relationship == nil { requirement.isBroken = true }
        }
        if let interfaces = relationship["interfaces"] { requirement.interfaces.append(interfaces) }
        requirement.filter = fields["node_filter"] ?? requirement.filter
        requirement.occurrences = report.occurrences(fields["occurrences"]) ?? requirement.occurrences
        return requirement
    }

    /// Real files put a node type, or the name of a capability, where a requirement's capability type belongs.
    private func readOtherMeaning(of name: Element, into requirement: inout RequirementDefinition) {
        if requirement.node?.lineage.contains(where: { $0.fields["capabilities"]?[name.name] != nil }) == true {
            report.warn(name, "should be a capability type; it is read as the name of the target's capability")
            requirement.capabilityName = name
        } else if let node = find(.node, name) {
            report.warn(name, "should be a capability type; it is read as the type of the target")
            requirement.node = node
        } else {
            requirement.isBroken = type(.capability, name) == nil
        }
    }
}
