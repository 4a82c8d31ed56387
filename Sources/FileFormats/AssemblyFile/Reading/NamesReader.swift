import LaunchModel
import YAMLInput

/// Reads the fields by which components find each other: `names`, `aliases`, `networks`, `expose`, `offer`, and `env` with its references.
extension FileReader {
    /// Reads `true` or `false`. The result is nil for false, as a specification stores it.
    func flag(_ field: Field?) throws(AssemblyFileError) -> Bool? {
        guard let field, let text = try optionalText(field) else { return nil }
        switch text.lowercased() {
        case "true", "yes": return true
        case "false", "no": return nil
        default: throw complaint(about: field, "must be true or false")
        }
    }

    func readNames(_ fields: [String: Field], into component: inout ComponentSpecification) throws(AssemblyFileError) {
        for (variable, value) in try variables(fields["env"]) { component.set(variable, to: value) }
        if let field = fields["aliases"] {
            var aliases: [String] = []
            for element in try elements(of: field) { aliases.append(try text(element)) }
            component.aliases = aliases.isEmpty ? nil : aliases
        }
        // Keep an empty list as it is for now, because `share` must distinguish `networks: []` from a missing field.
        if let field = fields["networks"], !field.isNull { component.networks = try textList(field) ?? [] }
        guard let field = fields["expose"] else { return }
        var ports: [NetworkPort] = []
        for element in try elements(of: field) {
            guard let port = NetworkPort(try text(element)) else {
                throw complaint(about: element, "must be a port from 1 to 65535, such as 5432 or 53/udp")
            }
            ports.append(port)
        }
        component.container?.exposedPorts = ports.isEmpty ? nil : ports
    }

    func offer(_ field: Field) throws(AssemblyFileError) -> Offer {
        let fields = try fields(of: field.node, path: field.path, known: ["env", "organisations"])
        let environment = Dictionary(try variables(fields["env"]).map { ($0, $1.text) }) { _, later in later }
        var names: [String] = []
        if let list = fields["organisations"], case .scalar = list.node {
            // A text may list several, because an input cannot be a list.
            names = try optionalText(list)?.split { $0 == "," || $0 == " " }.map(String.init) ?? []
        } else {
            names = try textList(fields["organisations"]) ?? []
        }
        return Offer(environment: environment.isEmpty ? nil : environment, organisations: names.isEmpty ? nil : names)
    }

    /// Applies the top-level `names` and `env` to the components. A shared value with references goes only to those that
    /// have its bindings and secrets, so that a `DATABASE_URL` does not make the database wait for itself.
    func share(_ fields: [String: Field], among components: inout [ComponentSpecification]) throws(AssemblyFileError) {
        let hasNames = try flag(fields["names"])
        func choice(_ name: String) throws(AssemblyFileError) -> Bool? {
            guard let field = fields[name], !field.isNull else { return nil }
            return try flag(field) ?? false
        }
        let (crosses, findsOwnAddress) = (try choice("cross-networks"), try choice("own-addresses"))
        for index in components.indices {
            components[index].hasNames = hasNames
            components[index].settleNetworks(crossing: crosses)
            if components[index].isNamedContainer { components[index].findsOwnAddress = findsOwnAddress }
            guard hasNames == nil, let exposed = components[index].container?.exposedPorts else { continue }
            components[index].container?.exposedPorts = nil
            components[index].container?.portsForRoutes = exposed
        }
        var bytes = 0
        for (variable, value) in try variables(fields["env"]) {
            var probe = ComponentSpecification(name: "shared", command: "true")
            probe.environment[variable] = value.text
            if let refusal = probe.complaint { throw complaint(at: value.field.mark, "env", refusal.text) }
            let takers = components.indices.filter { value.references.allSatisfy(components[$0].provides) }
            guard !takers.isEmpty || components.isEmpty else {
                let all = value.references.map(\.description).joined(separator: ", ")
                throw complaint(
                    at: value.field.mark, value.field.path,
                    "no component has the `binds` and `secrets` for \(all); add them to those that need this variable")
            }
            bytes += takers.count * (variable.utf8.count + value.text.utf8.count + 6)
            guard bytes <= AssemblyFile.maximumBytes else {
                throw complaint(
                    at: value.field.mark, "env",
                    "makes more than 1 MiB for all components; give it to those that need it")
            }
            for index in takers where !components[index].sets(variable) { components[index].set(variable, to: value) }
        }
    }

    private func variables(_ field: Field?) throws(AssemblyFileError) -> [(String, VariableValue)] {
        guard let field, !field.isNull else { return [] }
        var variables: [(String, VariableValue)] = []
        for (key, entry) in try entries(of: field) {
            if key.contains("${") {
                throw complaint(at: entry.mark, field.path, "inputs are put into values only, not into the name \(key)")
            }
            variables.append((key, try value(of: entry)))
        }
        return variables
    }

    /// Puts the inputs into a variable's value, and leaves its references for the agent.
    private func value(of field: Field) throws(AssemblyFileError) -> VariableValue {
        let written = EnvironmentTemplate(try literalText(field))
        var value = VariableValue(field: field)
        var pending = written.literals[0]
        for (reference, literal) in zip(written.references, written.literals.dropFirst()) {
            if pending.hasSuffix("$") {
                pending += reference.description + literal
            } else {
                value.text += try substitute(pending, for: field) + reference.description
                value.references.append(reference)
                pending = literal
            }
        }
        value.text += try substitute(pending, for: field)
        guard value.references.isEmpty || EnvironmentTemplate(value.text).references == value.references else {
            throw complaint(
                at: field.mark, field.path,
                "has a reference, and also text or an input that looks like one; use two variables")
        }
        return value
    }
}

private struct VariableValue {
    var field: Field
    var text = ""
    var references: [EnvironmentTemplate.Reference] = []
}

extension ComponentSpecification {
    fileprivate mutating func settleNetworks(crossing crosses: Bool?) {
        if networks == nil, isNamedContainer { networks = Self.usualNetworks }
        if networks == [] { networks = nil }
        if networks != nil { crossesNetworks = crosses }
    }

    fileprivate func sets(_ variable: String) -> Bool {
        environment[variable] != nil || secrets?.contains { $0.variable == variable } == true
    }

    fileprivate mutating func set(_ variable: String, to value: VariableValue) {
        environment[variable] = value.text
        guard !value.references.isEmpty else { return }
        // The order is fixed, so that a variable that moves in the file restarts nothing.
        var all = templatedVariables.take() ?? []
        all.insert(variable, at: all.firstIndex { $0 > variable } ?? all.count)
        templatedVariables = all
    }
}
