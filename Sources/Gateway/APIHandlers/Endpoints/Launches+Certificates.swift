import IngressModel
import Operations
import REST

/// The routes of the API for ingress routes, their host names and their certificates. None answers with a private key.
extension Launches {
    private static let host = Parameter.path("host", "The host name.", example: "shop.example.com")
    private static let certificate = Parameter.path("certificate", "The certificate.", example: "shop-example-com")
    private static let holder = Parameter.text("organisation", "Its organisation.", example: "default")

    var certificateRoutes: [Route] {
        [
            .json(
                .get, "/v2/routes", "Lists the routes, and the host names that are reserved without one.",
                parameters: [Parameters.assembly] + Paging.parameters, handler: listRoutes),
            .json(.get, "/v2/domain", "Shows the cluster's domain, addresses and DNS records.", handler: showDomain),
            .json(
                .put, "/v2/domain", "Replaces the domain, the wildcard DNS service and the trusted proxies.",
                access: .admin,
                body: DomainSettings.self, handler: setDomain),
            .json(
                .post, "/v2/hosts/{host}/release", "Frees a host name that has no route.", access: .role(.operator),
                parameters: [Self.host], handler: releaseHost),
            .json(
                .post, "/v2/hosts/{host}/renew", "Asks for a new certificate.", access: .role(.operator),
                parameters: [Self.host], handler: renewHost),
            .json(
                .get, "/v2/certificates", "Lists the certificates of routes.", parameters: Paging.parameters,
                handler: listCertificates),
            .json(
                .post, "/v2/certificates", "Adds or replaces a certificate of an organisation's own.",
                access: .role(.operator), body: CertificateUpload.self, handler: addCertificate),
            .json(
                .delete, "/v2/certificates/{certificate}", "Removes a certificate of an organisation's own.",
                access: .role(.operator), parameters: [Self.certificate, Self.holder], handler: removeCertificate),
        ]
    }

    var issuerRoutes: [Route] {
        [
            .json(.get, "/v2/route-authority", "Shows the authority that signs routes.", handler: showAuthority),
            .json(
                .post, "/v2/route-authority/rotate", "Replaces that authority, and answers with the old one.",
                access: .admin, handler: rotateAuthority),
            .json(.get, "/v2/acme", "Shows the ACME service and the account.", access: .admin, handler: showAcme),
            .json(
                .put, "/v2/acme", "Chooses the ACME service.", access: .admin, body: AcmeChoice.self, handler: setAcme),
            .json(.delete, "/v2/acme", "Stops the use of ACME.", access: .admin, handler: removeAcme),
        ]
    }

    /// Throws a 409 if the organisation has a certificate of its own, whose key a later one of its name would inherit.
    public func requireNoCertificates(of organisation: String) async throws {
        let store = RouteStore(LaunchStore(client: client), maySee: { $0 == organisation })
        guard let name = try await explaining({ try await store.certificates() }).compactMap(\.certificate?.name).first
        else { return }
        throw Problem.conflict(
            "\(organisation) still has the certificate \(name); megam certificates rm removes it",
            cause: .init(.inUse, .certificate, name, organisation: organisation))
    }

    private func routing<Value>(_ call: Call, _ body: (RouteStore) async throws -> Value) async throws -> Value {
        let routes = RouteStore(store(as: call.caller)) {
            call.caller.may(.viewer, in: $0)
        } permit: {
            call.audit(organisation: $0)
            try call.caller.require(.operator, in: $0)
        }
        return try await explaining { try await body(routes) }
    }

    /// The web UI's certificates belong to the admins, and to no organisation.
    private func chooseHolder(_ named: String?, for caller: Caller) async throws -> String {
        named == PageGateway.owner && caller.isAdmin ? PageGateway.owner : try await choose(named, for: caller)
    }

    private func showDomain(_ call: Call) async throws -> DomainStatus {
        try await routing(call) { try await $0.domain() }
    }

    private func setDomain(_ call: Call, _ settings: DomainSettings) async throws -> DomainStatus {
        let status = try await routing(call) { try await $0.setDomain(settings) }
        let proxies = status.trustedProxies.map { ", behind \($0.prefix(10).joined(separator: " "))" }
        call.audit(detail: (status.domain ?? status.wildcardService) + (proxies ?? ""))
        return status
    }

    private func listRoutes(_ call: Call) async throws -> Listing<RouteSummary> {
        let rows = try await routing(call) { try await $0.routes(of: call[Parameters.assembly]) }
        let snapshot = try await snapshot()
        // A path may come from a secret input, and a cursor would show it.
        let shown = try rows.map { row in try row.assembly.map { try snapshot.redaction(of: $0).hide(in: row) } ?? row }
        return try call.page(shown) { "\($0.address) \($0.assembly ?? "") \($0.component ?? "")" }
    }

    private func releaseHost(_ call: Call) async throws -> RouteSummary {
        call.audit(subject: call[Self.host])
        return try await routing(call) { try await $0.release(call[Self.host].lowercased()) }
    }

    private func renewHost(_ call: Call) async throws -> CertificateSummary {
        call.audit(subject: call[Self.host])
        return try await routing(call) { try await $0.renew(call[Self.host].lowercased()) }
    }

    private func listCertificates(_ call: Call) async throws -> Listing<CertificateSummary> {
        try call.page(await routing(call) { try await $0.certificates() }) {
            $0.host ?? "~\($0.organisation) \($0.certificate?.name ?? "")"
        }
    }

    private func addCertificate(_ call: Call, _ body: CertificateUpload) async throws -> CertificateSummary {
        var upload = body
        upload.organisation = try await chooseHolder(body.organisation, for: call.caller)
        call.audit(organisation: upload.organisation)
        let added = try await routing(call) { try await $0.addCertificate(upload) }
        call.audit(subject: added.certificate?.name, detail: added.certificate?.hosts.prefix(5).joined(separator: " "))
        return added
    }

    private func removeCertificate(_ call: Call) async throws -> CertificateSummary {
        call.audit(subject: call[Self.certificate])
        let organisation = try await chooseHolder(call[Self.holder], for: call.caller)
        call.audit(organisation: organisation)
        return try await routing(call) {
            try await $0.removeCertificate(call[Self.certificate], organisation: organisation)
        }
    }

    private func showAuthority(_ call: Call) async throws -> RouteAuthority {
        try await routing(call) { try await $0.authority() }
    }

    private func rotateAuthority(_ call: Call) async throws -> RouteAuthority {
        try await routing(call) { try await $0.rotateAuthority() }
    }

    private func showAcme(_ call: Call) async throws -> AcmeStatus { try await routing(call) { try await $0.acme() } }
    private func removeAcme(_ call: Call) async throws -> AcmeStatus {
        try await routing(call) { try await $0.removeAcme() }
    }

    private func setAcme(_ call: Call, _ choice: AcmeChoice) async throws -> AcmeStatus {
        let status = try await routing(call) { try await $0.setAcme(choice) }
        call.audit(detail: status.settings?.directory)
        return status
    }
}
