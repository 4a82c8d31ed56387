/// Checks the fields by which components find each other: names, aliases, exposed ports and references in `env`.
extension ComponentSpecification {
    func checkNames() throws(SpecificationComplaint) {
        let remedy = "needs `names: true` at the top of the file"
        try require(aliases == nil || hasNames == true, "aliases", remedy)
        try requireDistinct(aliases?.map { $0.lowercased() } ?? [], "aliases")
        for alias in aliases ?? [] {
            try require(
                Names.isHostName(alias), "aliases",
                "\"\(alias)\" must be a host name of letters, digits, hyphens, underscores and dots, and not localhost")
        }
        try require(networks == nil || hasNames == true, "networks", remedy)
        try require(networks == nil || container?.hasOwnBridge == true, "networks", "needs `network: bridge`")
        try requireDistinct(networks ?? [], "networks")
        try require(
            (networks ?? []).allSatisfy { (1...128).contains($0.utf8.count) }, "networks",
            "a network's name has 1 to 128 bytes")
        guard let exposed = container?.exposedPorts ?? container?.portsForRoutes else { return }
        try require(hasNames == true || container?.exposedPorts == nil, "expose", remedy)
        try require(container?.network == .bridge, "expose", "needs `network: bridge`; otherwise write `ports`")
        try requireDistinct(exposed.map(\.description), "expose")
        for port in exposed {
            try require((1...65_535).contains(port.number), "expose", "\(port.number) is not between 1 and 65535")
        }
    }

    func checkTemplates() throws(SpecificationComplaint) {
        for variable in templatedVariables ?? [] {
            for reference in EnvironmentTemplate(environment[variable] ?? "").references {
                let isSecret = reference.source == EnvironmentTemplate.secrets
                try require(
                    provides(reference), "env.\(variable)",
                    "\(reference) needs \(isSecret ? "\(reference.field) under `secrets`" : "`binds: [\(reference.source)]`")"
                        + "; add it, or write $${ for the characters ${")
            }
        }
    }
}

extension AssemblySpecification {
    var nameComplaint: SpecificationComplaint? { aliasComplaint ?? portReferenceComplaint ?? networksComplaint }

    /// The record of the assembly's names repeats them all, and must fit into a transaction.
    private var networksComplaint: SpecificationComplaint? {
        guard components.flatMap({ $0.networks ?? [] }).reduce(0, { $0 + $1.utf8.count + 3 }) > 64 << 10 else {
            return nil
        }
        return SpecificationComplaint(
            field: "components", "their lists of `networks` have more than 64 KiB together; use fewer, or shorter names"
        )
    }

    /// Refuses `${db.port}` and `${db.port.NAME}` if `db` has no such port. Its outputs are known only when it runs.
    private var portReferenceComplaint: SpecificationComplaint? {
        let ports = Dictionary(components.map { ($0.name, $0.ports ?? []) }) { first, _ in first }
        for component in components {
            for variable in component.templatedVariables ?? [] {
                for reference in EnvironmentTemplate(component.environment[variable] ?? "").references {
                    guard component.binding(of: reference) == reference.source, let known = ports[reference.source]
                    else { continue }
                    let fields = known.isEmpty ? [] : ["port"] + known.map { "port.\($0.name)" }
                    guard (reference.field + ".").hasPrefix("port."), !fields.contains(reference.field) else {
                        continue
                    }
                    return SpecificationComplaint(
                        component: component.name, field: "env.\(variable)",
                        "\(reference) names no port of \(reference.source); add it to its `ports`")
                }
            }
        }
        return nil
    }

    /// Refuses an alias that would name two components.
    private var aliasComplaint: SpecificationComplaint? {
        var owners = Dictionary(components.map { ($0.name, $0.name) }) { first, _ in first }
        for component in components {
            for alias in component.aliases ?? [] {
                guard let owner = owners.updateValue(component.name, forKey: alias.lowercased()),
                    owner != component.name
                else { continue }
                return SpecificationComplaint(
                    component: component.name, field: "aliases", "\"\(alias)\" already names \(owner); choose another")
            }
        }
        return nil
    }
}
