import IngressModel
import LaunchModel

/// Turns a file into the copy of a preview.
package struct Previewing: Sendable {
    let shape: PreviewShape
    /// The previews' own variables. Each is the value of the copy's stored secret of its name.
    let variables: [String: String]

    package init(_ shape: PreviewShape, variables: [String: String]) {
        self.shape = shape
        self.variables = variables
    }
}

extension LaunchStore {
    /// Returns the shape of a preview at the cluster's ingress nodes, without a password.
    ///
    /// - Parameter hasAllLogins: whether a person has opened the organisation's registry logins for every image.
    package func shape(
        ofPreview key: String, of production: AssemblySpecification, in organisation: String, hasAllLogins: Bool
    ) async throws -> PreviewShape {
        let read = try await inventory(Inventory.ingressRanges)
        let ending: String? = RouteNames(read.hosts.domain, addresses: read.outerAddresses).endings.first
        var result = PreviewShape(key: key, original: production.name, ending: ending) { read.address(of: $0) }
        result.bindings = Set(production.components.flatMap(\.foreignBindings))
        for component in production.components {
            result.addedRoutes[component.name] = component.routes?.filter { $0.isAdded == true }
        }
        if !hasAllLogins {
            result.loginScope = LoginScope(of: production)
            result.logins = try await registryLogins(of: organisation)
        }
        return result
    }
}
