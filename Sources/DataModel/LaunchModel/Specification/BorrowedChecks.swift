extension AssemblySpecification {
    /// The components whose image's `HEALTHCHECK` is probably meant for another one, as a worker's is for its web server.
    ///
    /// Such a component has the other one's image and serves no port, and no component waits for its health. Docker would
    /// call it unhealthy and leave it running.
    public var componentsWithBorrowedChecks: Set<String> {
        let candidates = components.filter {
            $0.health == nil && $0.container?.inherits?.contains(.health) == true && !$0.servesPorts
        }
        guard !candidates.isEmpty else { return [] }
        let awaited = Set(components.flatMap { Set($0.prerequisites).subtracting($0.awaitsStartOf ?? []) })
        let users = Dictionary(grouping: components, by: \.imageOrigin)
        let served = Set(components.filter(\.servesPorts).map(\.imageOrigin))
        let borrowers = candidates.filter { component in
            let isShared = users[component.imageOrigin, default: []].count > 1
            let hasOwnCommand = !component.command.isEmpty || !component.arguments.isEmpty
            return isShared && (hasOwnCommand || served.contains(component.imageOrigin))
        }
        return Set(borrowers.map(\.name)).subtracting(awaited)
    }
}

extension ComponentSpecification {
    fileprivate var servesPorts: Bool { ports != nil || container?.exposedPorts != nil }

    /// Builds of one context count as one image, because a worker's stage often starts from the server's.
    fileprivate var imageOrigin: String? { container.map { $0.imageBuild?.context.digest ?? $0.image } }
}
