import TOSCAModel

/// The constraints that a `node_filter` or a `substitution_filter` puts on one property.
struct PropertyFilter {
    /// A capability's name, or the name of its type if no name is known.
    var capability: String?
    var property: String
    var clauses: [Clause]
    /// The property's type, if the type of the wanted node tells it.
    var schema: Schema

    /// The properties of a node that the filter is about. One of them must meet it.
    func slots(of node: NodeInstance) -> [Slot] {
        let owners: [Instance] =
            capability.map { name in
                node.capabilities[name].map { [$0] } ?? node.capabilities.values.filter { $0.type?.isA(name) == true }
            } ?? [node]
        return owners.compactMap { $0.properties[property] }
    }

    /// The filter with the types that its property has in a node.
    func applied(to node: NodeInstance) -> [PropertyFilter] {
        slots(of: node).map {
            PropertyFilter(capability: capability, property: property, clauses: clauses, schema: $0.definition.schema)
        }
    }
}

extension TypeCatalog {
    /// Reads a filter for nodes of a type. A derived type may have more members, so only a misspelt name is an error.
    func filter(_ element: Element?, for node: TypeDefinition?) -> [PropertyFilter] {
        func check(_ key: Element, _ noun: String, among known: some Collection<String>) {
            guard let near = report.nearest(to: key.name, among: known) else { return }
            report.add(
                isError: abs(near.count - key.name.count) <= 1, key, report.unknown(noun, key.name, among: [near]))
        }
        func read(_ section: Element?, of capability: String?, _ known: [String: PropertyDefinition])
            -> [PropertyFilter]
        {
            report.named(section, as: .list).map { key, value in
                if known[key.name] == nil { check(key, "property", among: known.keys) }
                return PropertyFilter(
                    capability: capability, property: key.name, clauses: comparisons(value),
                    schema: known[key.name]?.schema ?? Schema())
            }
        }
        let fields = report.fields(element, ["properties", "capabilities"])
        var filters = read(fields["properties"], of: nil, node?.members.properties ?? [:])
        let capabilities = node?.members.capabilities ?? [:]
        for (key, value) in report.named(fields["capabilities"], as: .list)
        where report.spend(capabilities.count, at: key) {
            let type = capabilities[key.name] == nil ? find(.capability, key) : nil
            let name =
                type.map { type in capabilities.filter { $1.type?.isA(type) == true }.keys.min() ?? type.name }
                ?? key.name
            let known = capabilities[name]?.properties ?? type?.members.properties
            if known == nil { check(key, "capability", among: capabilities.keys) }
            filters += read(
                value.items == nil ? report.fields(value, ["properties"])["properties"] : value, of: name, known ?? [:])
        }
        return filters
    }
}

extension Evaluator {
    /// Whether a node meets the filters. A value that is not known yet is taken to meet them.
    func passes(_ node: NodeInstance, _ filters: [PropertyFilter], in scope: Scope) -> Bool {
        report.muted {
            filters.allSatisfy { filter in
                filter.slots(of: node).contains { slot in
                    guard let value = value(of: slot), value.unknowns.isEmpty else { return true }
                    let schema = slot.definition.schema.flattened
                    return value != .null
                        && constraints(filter.clauses, on: schema, in: scope).allSatisfy {
                            violation(of: $0, by: value, schema, at: slot.element) == nil
                        }
                }
            }
        }
    }
}
