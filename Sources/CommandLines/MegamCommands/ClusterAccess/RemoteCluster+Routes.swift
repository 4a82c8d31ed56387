import GatewayClient
import IngressModel
import LaunchModel
import Operations

extension RemoteCluster {
    func addRoute(_ order: RouteOrder, to name: String) async throws -> Revised {
        try await gateway.send(.post, ["assemblies", name, "routes"], body: order)
    }

    func removeRoute(_ address: String, from name: String) async throws -> Revised {
        try await gateway.send(.delete, ["assemblies", name, "routes"], query: ["address": address])
    }

    func requestLog(of name: String, count: Int) async throws -> RequestLog {
        try await gateway.get(["assemblies", name, "routes", "log"], query: ["limit": "\(count)"])
    }
}

extension GatewayClient {
    /// The routes and certificates behind this gateway.
    package var routing: any RouteAccess { RemoteRoutes(gateway: self) }
}

private struct RemoteRoutes: RouteAccess {
    let gateway: GatewayClient

    func routes(of assembly: String?) async throws -> [RouteSummary] {
        try await gateway.list(["routes"], query: ["assembly": assembly])
    }

    func domain() async throws -> DomainStatus { try await gateway.get(["domain"]) }

    func setDomain(_ settings: DomainSettings) async throws -> DomainStatus {
        try await gateway.send(.put, ["domain"], body: settings, mayRepeat: true)
    }

    func release(_ host: String) async throws -> RouteSummary {
        try await gateway.send(.post, ["hosts", host, "release"])
    }
    func renew(_ host: String) async throws -> CertificateSummary {
        try await gateway.send(.post, ["hosts", host, "renew"])
    }
    func certificates() async throws -> [CertificateSummary] { try await gateway.list(["certificates"]) }

    func addCertificate(_ upload: CertificateUpload) async throws -> CertificateSummary {
        try await gateway.send(.post, ["certificates"], body: upload, mayRepeat: true)
    }

    func removeCertificate(_ name: String, organisation: String?) async throws -> CertificateSummary {
        try await gateway.send(.delete, ["certificates", name], query: ["organisation": organisation])
    }

    func authority() async throws -> RouteAuthority { try await gateway.get(["route-authority"]) }
    func rotateAuthority() async throws -> RouteAuthority {
        try await gateway.send(.post, ["route-authority", "rotate"])
    }
    func acme() async throws -> AcmeStatus { try await gateway.get(["acme"]) }
    func removeAcme() async throws -> AcmeStatus { try await gateway.send(.delete, ["acme"], mayRepeat: true) }

    func setAcme(_ choice: AcmeChoice) async throws -> AcmeStatus {
        try await gateway.send(.put, ["acme"], body: choice, mayRepeat: true)
    }
}
