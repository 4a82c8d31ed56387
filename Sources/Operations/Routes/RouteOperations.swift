// This folder has the operations on routes, host names and certificates.
//
// `RouteStore` reads and writes the store, and a gateway offers the same calls. No answer has a private key, and none of
// these calls contacts an ACME service: the leading engine does that.
import IngressModel
import LaunchModel

/// The calls of `megam routes`, `megam domain` and `megam certificates`.
package protocol RouteAccess: Sendable {
    func routes(of assembly: String?) async throws -> [RouteSummary]
    /// Frees a host name that no route has any more, and deletes its certificate from ACME.
    func release(_ host: String) async throws -> RouteSummary

    func domain() async throws -> DomainStatus
    /// Replaces the domain, the wildcard DNS service and, if given, the trusted proxies. Routes keep their names until their next update.
    func setDomain(_ settings: DomainSettings) async throws -> DomainStatus

    func certificates() async throws -> [CertificateSummary]
    func addCertificate(_ upload: CertificateUpload) async throws -> CertificateSummary
    func removeCertificate(_ name: String, organisation: String?) async throws -> CertificateSummary
    /// Asks for a new certificate, and ends the back-off.
    func renew(_ host: String) async throws -> CertificateSummary

    func authority() async throws -> RouteAuthority
    /// Deletes the authority, so that the engine makes another and signs all its certificates again. Returns the old one.
    func rotateAuthority() async throws -> RouteAuthority

    func acme() async throws -> AcmeStatus
    func setAcme(_ choice: AcmeChoice) async throws -> AcmeStatus
    func removeAcme() async throws -> AcmeStatus
}

/// A route, or a host name that is reserved for its organisation without one.
package struct RouteSummary: Codable, Sendable {
    /// `HOST`, `HOST/PATH` or `tcp:PORT`.
    package var address: String
    package var organisation: String
    package var url: String?
    package var assembly, component, port: String?
    /// A command has added it, and the file does not have it.
    package var isAdded: Bool?
    /// Its rules, in words.
    package var rules: [String]?
    /// The number of instances that get its traffic.
    package var servers: Int?
    package var certificate: CertificateFacts?
    /// The lines of a zone file that lead its host to the cluster's public address; absent if it needs none.
    package var dns: [String]?
    /// Set for a host name without a route.
    package var reservedUntil: Timestamp?
    /// The things that keep it from being served as wanted, and their sentences.
    package var problems: [Cause] = []
    package var messages: [String] = []
}

/// The names and the addresses at which the outside reaches a cluster.
package struct DomainStatus: Codable, Sendable {
    package var domain: String?
    package var wildcardService: String
    /// A route without a host gets a name one label below this; absent without a domain and an ingress node.
    package var ending: String?
    /// The cluster's public addresses, or else those of its ingress nodes.
    package var addresses: [String]
    /// Whether the address outlasts every machine.
    package var isLasting: Bool
    /// The addresses and ranges of the balancers in front of the ingress nodes, and whether they speak the PROXY protocol.
    package var trustedProxies: [String]?
    package var proxyProtocol: Bool?
    /// Whether the ingress nodes are told to listen on IPv6 too; absent if nobody has chosen.
    package var ipv6: Bool?
    /// The ingress nodes' further IPv6 addresses; absent if there are none.
    package var ipv6Addresses: [String]?
    /// The web UI's URLs at the ingress nodes.
    package var page: [String] = []
    /// The lines of a zone file that the domain needs.
    package var dns: [String] = []
    /// The things that keep the web UI's name or the public address from working, and their sentences.
    package var problems: [Cause] = []
    package var messages: [String] = []
    /// The cloud's refusal in its own words; only for admins.
    package var cloudFailure: String?
    package var warnings: [String]?
}

/// The certificate of a host, or an organisation's own that no host uses.
package struct CertificateSummary: Codable, Sendable {
    package var host: String?
    package var organisation: String
    package var certificate: CertificateFacts?
    /// Absent for an organisation's own, which only a person renews.
    package var renewsAt: Timestamp?
    package var problem: Cause?
    /// The sentence of the problem.
    package var message: String?
    package var warnings: [String]?
}

/// An organisation's own certificate.
package struct CertificateUpload: Codable, Sendable {
    /// The certificate, its issuers and its private key, in any order.
    package var pem: String
    /// By default it follows from the first host name. A certificate of the same name is replaced.
    package var name: String?
    package var organisation: String?

    package init(pem: String, name: String?, organisation: String?) {
        self.pem = pem
        self.name = name
        self.organisation = organisation
    }
}

/// An admin's choice of an ACME service.
package struct AcmeChoice: Codable, Sendable {
    /// The URL of its directory, `letsencrypt` or `letsencrypt-staging`.
    package var directory: String
    /// The admin agrees to the service's terms.
    package var agree: Bool
    package var contact: String?
    /// The authorities that sign a private service's own certificate, in PEM.
    package var trusted: String?
    /// The id and the key of an external account.
    package var externalID, externalKey: String?

    package init(directory: String, agree: Bool) {
        self.directory = directory
        self.agree = agree
    }
}

/// The ACME service and the cluster's account there. All fields are absent until an admin has chosen one.
package struct AcmeStatus: Codable, Sendable {
    package var settings: AcmeSettings?
    /// The account's address, once the service has accepted it.
    package var account: String?
    /// The address of the service's terms.
    package var terms: String?
    /// Why the last registration has failed, and when the next begins.
    package var problem: Cause?
    package var message: String?
    package var retryAt: Timestamp?
    package var warnings: [String]?
}
