/// The facts that turn a file into the copy of one preview.
package struct PreviewShape: Sendable {
    package var key: String
    /// The name of the assembly in production.
    package var original: String
    /// The domain below which its hosts are; nil if the cluster has no domain and no ingress node.
    package var ending: String?
    /// nil for a public preview.
    package var password: RoutePassword?
    package var hasInternet = false
    /// Whether the preview's components may reach the store. False if the preview begins with production's data, which may
    /// hold a login, unless a component of production already opens the store to its copies.
    package var mayReachStore = true
    /// nil if it may use the organisation's registry logins for every image.
    package var loginScope: LoginScope?
    /// The organisation's registry logins, if there is a scope.
    package var logins = RegistryLogins()
    /// The routes that commands have added in production, by component.
    package var addedRoutes: [String: [RouteSpecification]] = [:]
    /// Production's bindings to other assemblies. A preview may have no others.
    package var bindings: Set<ForeignComponent> = []
    /// Returns the URL of a route.
    package var address: @Sendable (RouteSpecification) -> String

    package init(
        key: String, original: String, ending: String?, address: @escaping @Sendable (RouteSpecification) -> String
    ) {
        self.key = key
        self.original = original
        self.ending = ending
        self.address = address
    }
}

extension AssemblySpecification {
    /// Returns the specification that a preview runs. docs/reference/previews.md lists the differences.
    ///
    /// This one must have been read under the copy's name, so that its inputs and stored secrets are the copy's own.
    package func previewCopy(_ shape: PreviewShape) throws(TrialProblem) -> AssemblySpecification {
        if let obstacle = trialObstacle { throw obstacle }
        for component in components {
            try component.requireAccess(within: shape)
            guard let binding = component.foreignBindings.first(where: { !shape.bindings.contains($0) }) else {
                continue
            }
            throw TrialProblem(
                .notCopyable,
                "a preview cannot bind \(binding.assembly), which production does not bind; give previews a file with their own database: "
                    + "megam preview on --file FILE", component: component.name)
        }
        var copy = AssemblySpecification(name: name, inputs: inputs, components: [])
        copy.givenInputs = givenInputs
        copy.declaredSecrets = declaredSecrets
        copy.outputs = outputs
        copy.settings = settings
        let own = "\(Keys.application(name))secrets/"
        var places: [String: String] = [:]
        for secret in components.flatMap({ $0.secrets ?? [] }) where secret.location.hasPrefix(own) {
            places[secret.location] = secret.location
        }
        if let id = TrialID(ofAssembly: name) {
            for binding in components.flatMap(\.foreignBindings) {
                places[own + binding.description] = own + binding.secretName(in: id)
            }
        }
        for written in componentsOfCopy {
            var component = written
            component.moveSecrets(to: places, latch: TrialContract.latch(of: name))
            component.useArchive(of: shape.original, ArchiveUse.none)
            component.freePorts()
            component.withdrawFromProduction()
            component.container?.portsForRoutes = written.container?.portsForRoutes
            if shape.hasInternet { component.container?.options?.dns = written.container?.options?.dns }
            component.routes = written.routes
            copy.components.append(component)
        }
        copy.moveRoutes(to: shape)
        let address: String? = copy.routes.first.map { shape.address($0) }
        for index in copy.components.indices {
            copy.components[index].environment[PreviewContract.variable] = shape.key
            copy.components[index].environment[PreviewContract.addressVariable] = address
            if shape.hasInternet { copy.components[index].environment[PreviewContract.internetVariable] = "1" }
        }
        return copy
    }

    /// Replaces the routes by those at the preview's hosts. Routes that share a host in production share one here.
    private mutating func moveRoutes(to shape: PreviewShape) {
        let wanted: [(index: Int, route: RouteSpecification)] = routesToServe(adding: shape.addedRoutes)
        for index in components.indices { components[index].routes = nil }
        guard let ending = shape.ending else { return }
        var hosts: [String] = []
        var taken: Set<String> = []
        for (index, route) in wanted {
            let path: String = route.path ?? ""
            var host: String = route.host ?? ""
            if route.isAutomatic == true {
                // As in production, it takes the first automatic name at which its path is free.
                let free: Int? = (0..<PreviewLimits.hosts).first { !taken.contains("auto \($0)\(path)") }
                guard let free else { continue }
                host = "auto \(free)"
            }
            let place: Int = hosts.firstIndex(of: host) ?? hosts.count
            guard place < PreviewLimits.hosts, taken.insert(host + path).inserted else { continue }
            if place == hosts.count { hosts.append(host) }
            let label = PreviewContract.label(of: shape.key, assembly: shape.original, index: place)
            var moved = RouteSpecification(host: "\(label).\(ending)", path: route.path, port: route.port)
            moved.protocol = route.protocol
            moved.allowFrom = route.allowFrom
            moved.password = shape.password ?? route.password
            let earlier: [RouteSpecification] = components[index].routes ?? []
            components[index].routes = earlier + [moved]
        }
    }

    /// Returns the HTTP routes with the positions of their components, the file's first. Without any, it chooses one.
    private func routesToServe(adding added: [String: [RouteSpecification]]) -> [(
        index: Int, route: RouteSpecification
    )] {
        var found: [(index: Int, route: RouteSpecification)] = []
        for (index, component) in components.enumerated() {
            for route in component.routes ?? [] { found.append((index, route)) }
        }
        for (index, component) in components.enumerated() where component.isJob != true {
            let written: [RouteSpecification] = component.routes ?? []
            for route in added[component.name] ?? [] {
                guard let port = component.port(of: route), port.isUDP != true else { continue }
                let isWritten: Bool = written.contains { $0.needsHost && $0.path == route.path }
                if route.isAutomatic == true, isWritten { continue }
                found.append((index, route))
            }
        }
        found.removeAll { $0.route.tcp != nil || $0.route.redirectTo != nil }
        guard found.isEmpty else { return found }
        for (index, component) in components.enumerated() {
            guard component.isJob != true, component.count > 0, !component.isPlainDatabase,
                let port = component.routablePorts.first(where: { $0.isUDP != true })
            else { continue }
            var route = RouteSpecification(port: port.name)
            route.isAutomatic = true
            found.append((index, route))
        }
        // A cache or a queue has a port too, but visitors come to the component that depends on it.
        let awaited = Set(components.flatMap { $0.prerequisites })
        let fronts = found.filter { !awaited.contains(components[$0.index].name) }
        return Array((fronts + found).prefix(1))
    }
}

extension ComponentSpecification {
    /// Throws if the component would reach the store, or use an image, that production's owner has not opened to previews.
    fileprivate func requireAccess(within shape: PreviewShape) throws(TrialProblem) {
        if reachesStoreInCopies, !shape.mayReachStore {
            throw TrialProblem(
                .notCopyable,
                "\(name) would reach the store with production's data, which may hold a login; remove "
                    + "\(TrialContract.sourceVariable) from its env, or run megam preview set \(shape.original) --no-data",
                component: name)
        }
        guard let scope = shape.loginScope, let container, container.imageBuild == nil,
            scope.withholds(shape.logins, from: ImageName(container.image))
        else { return }
        throw TrialProblem(
            .notCopyable, "\(name) cannot have the image \(container.image): \(scope.advice)", component: name)
    }

    /// Whether this is one of the variables that the engine sets for a preview. That holds only in a trial copy, which is
    /// recognised by the secret ``TrialContract/latch(of:)``.
    func isVariableOfPreview(_ variable: String) -> Bool {
        guard PreviewContract.variables.contains(variable) else { return false }
        return (secrets ?? []).contains { $0.variable == TrialContract.latchVariable }
    }
}
