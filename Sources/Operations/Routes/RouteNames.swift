import Digests
import HostPort
import IngressModel
import LaunchModel

/// Chooses the hosts of the routes whose file names none. They become part of the revision, like any other host.
package struct RouteNames {
    private static let longestLabel = 63

    private let settings: DomainSettings
    /// The endings that lead to the cluster. New names get the first.
    package let endings: [String]

    /// - Parameter addresses: those at which clients reach the ingress nodes.
    package init(_ settings: DomainSettings, addresses: [String]) {
        self.settings = settings
        let service = settings.wildcardService ?? DomainSettings.standardService
        let ofService = addresses.filter(IPNetwork.isAddress).map { "\(Self.label(ofAddress: $0)).\(service)" }
        endings = settings.domain.map { [$0] } ?? ofService
    }

    /// Returns the file with all hosts. A route keeps the first label that it has in `current`, and its whole name for as
    /// long as that leads to the cluster.
    func naming(_ file: AssemblySpecification, after current: AssemblySpecification?) throws(OperationError)
        -> AssemblySpecification
    {
        guard let ending = endings.first else {
            throw OperationError(
                .refused,
                "routes: a route without a host needs a domain, or an ingress node with an IP address; write a host, add an ingress node "
                    + "(gulp-join --door), or ask an admin for megam domain set DOMAIN",
                cause: .init(.conflict, .route))
        }
        func renewed(_ host: String) -> String {
            let label = host.prefix { $0 != "." }
            return endings.contains { host == "\(label).\($0)" } ? host : "\(label).\(ending)"
        }
        func former(_ component: ComponentSpecification) -> [RouteSpecification] {
            current?.component(component.name)?.routes?.filter { $0.isAutomatic == true } ?? []
        }
        var named = file
        // The known routes choose first, so a new one never takes over their traffic.
        assign(in: &named) { component, route in
            former(component).filter { $0.port == route.port && $0.path == route.path }.compactMap(\.host).map(renewed)
        }
        assign(in: &named) { component, _ in former(component).compactMap(\.host).map(renewed) }
        assign(in: &named) { component, route in
            let parts = [component.port(of: route)?.name ?? "", component.name, file.name]
            return (1...3).map { "\(Self.label(of: parts.suffix($0))).\(ending)" }
        }
        if let component = named.components.first(where: { $0.routes?.contains(where: \.needsHost) == true }) {
            throw OperationError(
                .invalid, "components.\(component.name).routes: no name is left for a route; give it a host or a path")
        }
        return named
    }

    /// Gives each route without a host the first of its candidates at which its path is free.
    private func assign(
        in file: inout AssemblySpecification, candidates: (ComponentSpecification, RouteSpecification) -> [String]
    ) {
        var taken = Set(file.routes.map(\.address))
        for (index, component) in file.components.enumerated() {
            for (position, route) in (component.routes ?? []).enumerated() where route.needsHost {
                file.components[index].routes?[position].host = candidates(component, route).first {
                    $0 != settings.pageHost && taken.insert($0 + (route.path ?? "")).inserted
                }
            }
        }
    }

    private static func label(of parts: ArraySlice<String>) -> String {
        let whole = parts.joined(separator: "-")
        guard whole.utf8.count > longestLabel else { return whole }
        let digest = Digest.sha256(Array(whole.utf8)).prefix(4).hexadecimal
        return "\(whole.prefix(longestLabel - digest.count - 1))-\(digest)"
    }

    /// A label neither begins nor ends with a dash, so `::1` becomes `0--1`.
    private static func label(ofAddress address: String) -> String {
        let padded = (address.hasPrefix(":") ? "0" : "") + address + (address.hasSuffix(":") ? "0" : "")
        return String(padded.lowercased().map { $0 == "." || $0 == ":" ? "-" : $0 })
    }
}

extension LaunchStore {
    /// Gives a host to each route without one. It reads nothing for other files.
    func namingRoutes(of file: AssemblySpecification, after current: AssemblySpecification?) async throws
        -> AssemblySpecification
    {
        guard file.routes.contains(where: \.needsHost) else { return file }
        try file.requireSound()
        let read = try await inventory(Inventory.ingressRanges)
        let named = try RouteNames(read.hosts.domain, addresses: read.outerAddresses).naming(file, after: current)
        try named.requireSound()
        return named
    }
}
