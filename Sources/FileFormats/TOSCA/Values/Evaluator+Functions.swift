import TOSCAModel

enum Function: String, CaseIterable {
    case concat, join, token
    case input = "get_input"
    case property = "get_property"
    case attribute = "get_attribute"
    case operationOutput = "get_operation_output"
    case nodesOfType = "get_nodes_of_type"
    case artifact = "get_artifact"

    /// The function that an element calls. `{token: secret}` is no call but a credential.
    init?(_ element: Element) {
        guard let (key, value) = element.onlyEntry, value.items != nil || key.name.hasPrefix("get_") else { return nil }
        self.init(rawValue: key.name)
    }

    fileprivate var signature: (count: ClosedRange<Int>, usage: String) {
        switch self {
        case .concat: (1...Int.max, "[TEXT, …]")
        case .join: (1...2, "[LIST, DELIMITER]")
        case .token: (3...3, "[TEXT, CHARACTERS, INDEX]")
        case .input: (1...Limits.valueDepth, "NAME or [NAME, KEY, …]")
        case .property, .attribute: (2...Limits.valueDepth, "[ENTITY, NAME, …]")
        case .operationOutput: (4...4, "[ENTITY, INTERFACE, OPERATION, OUTPUT]")
        case .nodesOfType: (1...1, "the name of a node type")
        case .artifact: (2...4, "[ENTITY, ARTIFACT, LOCATION, REMOVE], of which the last two may be left out")
        }
    }
}

extension Evaluator {
    func call(_ function: Function, _ element: Element, in scope: Scope?) -> Term? {
        let arguments = element.items ?? [element]
        guard function.signature.count.contains(arguments.count), !element.isNull else {
            report.error(element, "\(function.rawValue) takes \(function.signature.usage)")
            return nil
        }
        let terms = arguments.map { argument in
            report.spend(argument.size, at: argument)
                ? argument.text.map(Term.string) ?? term(argument, in: scope) : Self.gap
        }
        switch function {
        case .concat: return apply(.concat(terms), at: element)
        case .join: return apply(.join(terms[0], delimiter: terms.count > 1 ? terms[1] : .string("")), at: element)
        case .token: return apply(.token(terms[0], separators: terms[1], index: terms[2]), at: element)
        default: break
        }
        guard let scope else { return nil }
        // A name may come from an input that a mere check does not have.
        for case .input(let name) in terms.flatMap(\.unknowns) { return .unknown(.input(name)) }
        if let index = terms.firstIndex(where: { $0.scalarText == nil }) {
            report.error(
                arguments[index],
                "\(function.rawValue) takes names that are known before the launch: \(function.signature.usage)")
            return nil
        }
        let names = zip(terms, arguments).map { Element(.scalar($0.text, isPlain: false), at: $1.place) }
        switch function {
        case .input: return input(names, in: scope)
        case .nodesOfType: return nodes(ofType: names[0], in: scope)
        case .operationOutput: return operationOutput(names, in: scope)
        case .artifact: return artifact(names, in: scope)
        default: return member(names, isAttribute: function == .attribute, in: scope)
        }
    }

    /// A map with one key may be data, so only a key that is very like a function's name is an error.
    func isMisspeltFunction(_ key: Element, _ arguments: Element) -> Bool {
        let name = key.name
        guard Function(rawValue: name) == nil, arguments.items != nil || name.utf8.count > 7 else { return false }
        let similar = Function.allCases.map(\.rawValue).filter {
            abs($0.utf8.count - name.utf8.count) <= 1 && Set($0.utf8).symmetricDifference(name.utf8).count <= 2
        }
        if let near = report.nearest(to: name, among: similar) {
            let isError =
                name.hasPrefix("$") || (near.hasPrefix("get_") && !name.hasPrefix("set_") && !name.hasPrefix("net_"))
            report.add(isError: isError, key, "there is no function \"\(name)\"; did you mean \(near)?")
            return isError
        }
        if name.hasPrefix("get_") {
            report.warn(key, "there is no function \"\(name.abridged)\", so this is read as a map")
        }
        return false
    }

    /// Follows keys and indexes into a value of this type.
    func descend(into whole: Term?, _ schema: Schema, along path: ArraySlice<Element>, from source: Element?) -> Term? {
        var (term, schema) = (whole, schema.flattened)
        for key in path {
            guard let outer = term else { return nil }
            if let primitive = schema.primitive, primitive.isScalar {
                report.error(
                    key,
                    "a value of type \(primitive.rawValue) has no entry \(key.name.abridged); end the path before it",
                    see: [schema.element])
                return nil
            }
            let property = schema.dataType?.members.properties[key.name]
            if let type = schema.dataType, property == nil, !type.isIncomplete, !type.members.properties.isEmpty {
                report.error(
                    key, report.unknown("property", key.name, of: type.name, among: type.members.properties.keys),
                    see: [type.element])
                return nil
            }
            if property != nil, case .map(let entries) = outer, entries[key.name] == nil { return .null }
            term = apply(.entry(outer, key: key.name), at: key, see: source)
            schema = (property?.schema ?? schema.parts[.entry] ?? Schema()).flattened
        }
        return term
    }

    private func apply(_ term: Term, at element: Element, see source: Element? = nil) -> Term? {
        do {
            let result = try term.applied()
            return report.spend((result.scalarText?.utf8.count ?? 0) / 32, at: element) ? result : nil
        } catch {
            report.error(element, error.description, see: [source])
            return nil
        }
    }

    private func input(_ names: [Element], in scope: Scope) -> Term? {
        guard let slot = scope.workflowInputs[names[0].name] ?? scope.graph.inputs[names[0].name] else {
            report.error(names[0], report.unknown("input", names[0].name, among: scope.graph.inputs.keys))
            return nil
        }
        return descend(
            into: result(of: slot, for: names[0]), slot.definition.schema, along: names.dropFirst(), from: slot.element)
    }

    private func nodes(ofType name: Element, in scope: Scope) -> Term? {
        guard let type = catalog.type(.node, name), report.spend(scope.graph.nodes.count, at: name) else { return nil }
        return .list(scope.graph.nodes.filter { $0.type?.isA(type) == true }.map { .string($0.name) })
    }

    private func operationOutput(_ names: [Element], in scope: Scope) -> Term? {
        guard let owners = instances(names[0], in: scope) else { return nil }
        guard let owner = owners.first, let entity = owner.entity else {
            report.error(
                names[0], "\(names[0].name) runs no operations of its own; name a node or a relationship that does")
            return nil
        }
        guard let (interface, operation) = operation(names[1], names[2], of: owner) else { return nil }
        if operation.primary == nil {
            report.warn(names[2], "\(names[2].name) of \(owner.name) has no implementation, so it gives no output")
        }
        return .unknown(
            .operationOutput(entity: entity, interface: interface, operation: names[2].name, output: names[3].name))
    }

    /// An operation with the name that the instance has for its interface.
    func operation(_ interface: Element, _ name: Element, of owner: Instance) -> (String, OperationDefinition)? {
        guard !owner.isIncomplete else { return nil }
        guard let key = catalog.interfaceName(interface, among: owner.interfaces), let found = owner.interfaces[key]
        else {
            report.error(
                interface, report.unknown("interface", interface.name, of: owner.name, among: owner.interfaces.keys),
                see: [owner.declaration])
            return nil
        }
        if let operation = found.operations[name.name] { return (key, operation) }
        report.error(
            name, report.unknown("operation", name.name, of: key, among: found.operations.keys),
            see: [found.type?.element, owner.declaration])
        return nil
    }

    private func artifact(_ names: [Element], in scope: Scope) -> Term? {
        guard let owners = instances(names[0], in: scope), !owners.contains(where: \.isIncomplete) else { return nil }
        let nodes = owners.compactMap { $0 as? NodeInstance }.filter { $0.substitute == nil }
        guard let node = nodes.first(where: { $0.artifacts[names[1].name] != nil }) else {
            report.error(
                names[1],
                report.unknown(
                    "artifact", names[1].name, of: owners.first?.name, among: nodes.flatMap(\.artifacts.keys)),
                see: [owners.first?.element])
            return nil
        }
        let location = names.count > 2 && names[2].name != "LOCAL_FILE" ? names[2].name : nil
        return .unknown(
            .artifact(
                node: node.name, name: names[1].name, location: location,
                remove: report.boolean(names.dropFirst(3).first) ?? false))
    }
}
