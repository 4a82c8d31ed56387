import HostPort

extension AssemblySpecification {
    /// The routes of all components, in the order of the file.
    public var routes: [RouteSpecification] { components.flatMap { $0.routes ?? [] } }

    func checkRoutes() throws(SpecificationComplaint) {
        var owners: [String: String] = [:]
        for component in components {
            guard let routes = component.routes else { continue }
            if let text = component.complaint(about: routes) {
                throw SpecificationComplaint(component: component.name, field: "routes", text)
            }
            for route in routes where !route.needsHost {
                guard let other = owners.updateValue(component.name, forKey: route.address) else { continue }
                throw SpecificationComplaint(
                    component: component.name, field: "routes",
                    "\(route.address) is a route of \(other) already; remove one, or give it another path")
            }
        }
        guard routes.count(where: \.hasRules) <= RouteSpecification.maximumWithRules else {
            throw SpecificationComplaint(
                field: "components",
                "more than \(RouteSpecification.maximumWithRules) routes have `password`, `allow-from`, `redirect-to`, "
                    + "`protocol` or `log`; use a wildcard, or divide them among several assemblies")
        }
        guard routes.count <= RouteSpecification.maximumCount else {
            throw SpecificationComplaint(
                field: "components",
                "\(routes.count) routes are more than \(RouteSpecification.maximumCount); "
                    + "divide them among several assemblies")
        }
    }
}

extension ComponentSpecification {
    /// The ports that a route can lead to. Those of `expose` follow the component's own, under the names by which its runs
    /// report them, so with names a route to one of them needs no new run.
    public var routablePorts: [PortSpecification] {
        let own = ports ?? []
        let exposed = (container?.exposedPorts ?? container?.portsForRoutes ?? []).filter { port in
            !port.isUDP && !own.contains { $0.isUDP != true && $0.inside ?? $0.number == port.number }
        }
        guard container?.network == .bridge else { return own }
        return own + exposed.map { PortSpecification(name: $0.description, inside: $0.number) }
    }

    /// The ports of ``ContainerSpecification/portsForRoutes`` that a route leads to. A run opens them at its start.
    public var portsOpenedByRoutes: [NetworkPort] {
        guard let closed = container?.portsForRoutes, let routes else { return [] }
        let routed = Set(routes.compactMap { port(of: $0)?.name })
        return closed.filter { routed.contains($0.description) }
    }

    /// The routes that the file has, without those that a command has added; nil if there are none.
    public var writtenRoutes: [RouteSpecification]? {
        let written = (routes ?? []).filter { $0.isAdded != true }
        return written.isEmpty ? nil : written
    }

    /// Whether a route needs ``Capability/routeRules``.
    var hasNewerRoutes: Bool {
        (routes ?? []).contains { route in
            route.hasRules || route.isWildcard || !(ports ?? []).contains { $0.name == port(of: route)?.name }
        }
    }

    /// Returns the port that a route leads to.
    public func port(of route: RouteSpecification) -> PortSpecification? {
        routablePorts.first { route.port == nil || $0.name == route.port }
    }

    fileprivate func complaint(about routes: [RouteSpecification]) -> String? {
        if isJob == true { return "a job serves nobody; remove `routes` or `kind: job`" }
        let ports = routablePorts
        guard !ports.isEmpty else { return "a route needs a port to lead to; add `ports: [http]`" }
        for route in routes {
            if let text = route.complaint { return text }
            if let range = route.allowFrom?.first(where: { IPNetwork($0) == nil || $0.contains(where: "+-\0".contains) }
            ) {
                return "\"\(range.shortened)\" in `allow-from` is no IP address or range; "
                    + "write one such as 203.0.113.0/24"
            }
            guard let port = port(of: route) else {
                return "there is no port \"\(route.port?.shortened ?? "")\"; "
                    + "the ports are \(ports.map(\.name).joined(separator: ", "))"
            }
            if port.isUDP == true {
                return "the port \(port.name) is UDP, and an ingress node carries only TCP; name another"
            }
            if let tcp = route.tcp, tcp == port.number {
                return "an ingress node and an instance on its node cannot both listen at \(tcp); "
                    + "write `\(port.name): auto` in `ports`, or choose another `tcp`"
            }
        }
        return Set(routes.compactMap { port(of: $0)?.name }).count > RouteSpecification.maximumPorts
            ? "at most \(RouteSpecification.maximumPorts) ports of a component can have routes" : nil
    }
}
