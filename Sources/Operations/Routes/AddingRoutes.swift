import LaunchModel

/// The request to give a component a route that its file does not have.
public struct RouteOrder: Codable, Sendable {
    public var component: String
    /// `HOST` or `HOST/PATH`. The host `auto` lets the cluster choose.
    public var address: String
    /// A port's name, or its number inside the container; absent for the first.
    public var port: String?
    public var tls: RouteSpecification.TLS?
    /// The addresses and ranges of the clients that the ingress nodes admit; absent for those of the route that it replaces,
    /// or all.
    public var allowFrom: [String]?
    /// The host to which the ingress nodes redirect every request.
    public var redirectTo: String?
    /// The ingress nodes keep the latest requests.
    public var log: Bool?

    public init(component: String, address: String) {
        self.component = component
        self.address = address
    }
}

/// Routes that commands add. They are part of the revision, and each update carries them over.
extension LaunchStore {
    /// Adds a route by a revision that changes nothing else. It replaces an added route of the same address.
    public func addRoute(_ order: RouteOrder, to name: String) async throws -> Revised {
        try await reviseRoutes(of: name) { draft in
            let current = draft.specification
            let component = try current.requireComponent(order.component)
            var route = try order.route(to: component)
            let isWritten = current.routes.contains { $0.isAdded != true && $0.address == route.address }
            guard !isWritten else { throw Self.refusal(toChange: route.address, of: name) }
            func isReplaced(_ other: RouteSpecification, of owner: String) -> Bool {
                guard route.needsHost else { return other.address == route.address }
                return owner == component.name && other.isAdded == true && other.isAutomatic == true
                    && other.path == route.path
            }
            let former = current.components.flatMap { each in
                (each.routes ?? []).filter { isReplaced($0, of: each.name) }
            }
            // A forgotten flag must not open a guarded route to everybody.
            if route.allowFrom == nil, let admitted = former.first?.allowFrom {
                route.allowFrom = admitted
                draft.warnings.append(
                    "the route keeps its list of addresses; to admit everybody, remove it and add it again")
            }
            for (index, each) in current.components.enumerated() {
                var routes = each.routes ?? []
                let place = routes.firstIndex { isReplaced($0, of: each.name) }
                if let place { routes.remove(at: place) }
                if each.name == component.name { routes.insert(route, at: place ?? routes.count) }
                draft.specification.components[index].routes = routes.isEmpty ? nil : routes
            }
            draft.specification = try await namingRoutes(of: draft.specification, after: current)
            try await requireSealedSecrets(in: draft.specification, from: RevisionSource(), replacing: current)
            if route.isGuarded {
                draft.warnings += draft.specification.component(component.name)?.unguardedPortWarnings ?? []
            }
            let ports = component.routablePorts.filter { $0.isUDP != true }.map(\.name)
            if order.port == nil, ports.count > 1 {
                draft.warnings.append(
                    "the route leads to the port \(ports[0]) of \(component.name); to choose another of "
                        + "\(ports.prefix(10).joined(separator: ", ")), add the route again and name the port")
            }
        }
    }

    /// Removes a route that a command has added.
    ///
    /// - Parameter address: `HOST` or `HOST/PATH`.
    public func removeRoute(_ address: String, from name: String) async throws -> Revised {
        let address = RouteSpecification(address: address).address
        return try await reviseRoutes(of: name) { draft in
            let all = draft.specification.routes
            guard let route = all.first(where: { $0.address == address }) else {
                throw OperationError.missing(
                    "\(name) has no route", address.shortened, as: .route, among: all.map(\.address),
                    otherwise: "megam routes list \(name) lists them")
            }
            guard route.isAdded == true else { throw Self.refusal(toChange: address, of: name) }
            for (index, component) in draft.specification.components.enumerated() {
                let rest = (component.routes ?? []).filter { $0 != route }
                draft.specification.components[index].routes = rest.isEmpty ? nil : rest
            }
        }
    }

    private func reviseRoutes(of name: String, _ change: (inout RevisionDraft) async throws -> Void) async throws
        -> Revised
    {
        try await writeRevision(of: name, cause: .update) { assembly in
            var draft = RevisionDraft(specification: assembly.specification, origin: assembly.stored.bytes)
            draft.keepsFile = true
            draft.source.keepsChanges = !assembly.specification.isFromFile
            try await change(&draft)
            // This revision would take the update's place, and a failure of that update would take it back.
            if let settled = assembly.settledRevision, settled < assembly.specification.revisionNumber,
                !assembly.isStopped, assembly.record?.isRolloutStuck != true,
                let ran = try await history(of: assembly).revisions[settled]?.value,
                !ran.withoutRoutes.hasContent(of: assembly.specification.withoutRoutes)
            {
                throw OperationError(
                    .refused,
                    "an update of \(name) is under way; change its routes afterwards (megam events \(name) -w follows it)",
                    cause: .init(.conflict, .assembly, name))
            }
            return draft
        }
    }

    private static func refusal(toChange address: String, of name: String) -> OperationError {
        OperationError(
            .refused, "the route \(address) is in the file of \(name); change it there, and run megam update",
            cause: .init(.conflict, .route, address))
    }
}

extension RouteOrder {
    fileprivate func route(to component: ComponentSpecification) throws(OperationError) -> RouteSpecification {
        guard !address.contains("://") else {
            throw OperationError(.invalid, "write the host without a scheme, such as shop.example.com")
        }
        var route = RouteSpecification(address: address)
        if route.host == "auto" {
            route.host = nil
            route.isAutomatic = true
        }
        route.isAdded = true
        route.tls = tls == .auto ? nil : tls
        route.allowFrom = allowFrom
        route.redirectTo = redirectTo?.lowercased()
        route.isLogged = log == true ? true : nil
        let ports = component.routablePorts.filter { $0.isUDP != true }
        guard let first = ports.first else {
            throw OperationError(
                .invalid, "\(component.name) has no TCP port for a route; add `ports` or `expose` to it in its file")
        }
        if let port {
            let byNumber = Int(port).flatMap { number in
                ports.first { $0.inside == number } ?? ports.first { $0.number == number }
            }
            route.port = (ports.first { $0.name == port } ?? byNumber)?.name ?? port
        } else if component.routablePorts.count > 1 {
            // A later file may list the ports in another order. A single port may change its name.
            route.port = first.name
        }
        return route
    }
}

extension AssemblySpecification {
    fileprivate var withoutRoutes: AssemblySpecification {
        var rest = self
        for index in components.indices { rest.components[index].routes = nil }
        return rest
    }

    /// Returns a file's specification with the routes that commands have added. The file's own route replaces one of the
    /// same address.
    ///
    /// - Throws: if the file lacks a route's component or port, because the update would silently end a public address.
    func keepingAddedRoutes(of current: AssemblySpecification) throws(OperationError) -> AssemblySpecification {
        let written = Set(routes.map(\.address))
        var next = self
        for old in current.components {
            for var route in old.routes ?? [] where route.isAdded == true && !written.contains(route.address) {
                let address = route.address
                let index = components.firstIndex { $0.name == old.name }
                if let index, let port = old.port(of: route), components[index].port(of: route) == nil {
                    // A port gets another name when it moves between `ports` and `expose`.
                    let same = components[index].routablePorts.first { $0.inside == port.inside && $0.isUDP != true }
                    if port.inside != nil, let same { route.port = same.name }
                }
                guard let index, components[index].port(of: route) != nil else {
                    throw OperationError(
                        .refused,
                        "the added route \(address) leads to \(index == nil ? "" : "a port of ")\(old.name), which this "
                            + "file lacks; write the route into the file, or run megam routes remove \(name) \(address)",
                        cause: .init(.conflict, .route, address))
                }
                if route.isAutomatic == true {
                    let isWritten = components[index].routes?.contains { $0.needsHost && $0.path == route.path }
                    if isWritten == true { continue }
                    route.host = nil
                }
                next.components[index].routes = (next.components[index].routes ?? []) + [route]
            }
        }
        return next
    }
}
