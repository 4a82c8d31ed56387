import LaunchRecords

/// A copy of the keys under ``HostKeys/root``, or of some of them. A value that cannot be read counts as absent.
package struct HostState: Sendable {
    /// By assembly.
    package private(set) var claims: [String: RouteClaim] = [:]
    package private(set) var hosts: [String: HostRecord] = [:]
    /// The records of names that are free again. They are not among the ``hosts``.
    package private(set) var released: [String: HostRecord] = [:]
    /// By organisation and name.
    package private(set) var own: [String: [String: CertificateFacts]] = [:]
    package private(set) var settings: AcmeSettings?
    package private(set) var account: AcmeAccount?
    package private(set) var authority: RouteAuthority?
    package private(set) var domain = DomainSettings()
    package private(set) var entrance: PublicAddress?
    /// By `IP:PORT`.
    package private(set) var gateways: [String: PageGateway] = [:]
    /// The values under ``HostKeys/secrets``, by key.
    package private(set) var secrets: [String: [UInt8]] = [:]
    private var revisions: [String: Int64] = [:]

    package init() {}

    /// Whether the cluster has routes, an ACME service, a page with a name, or a setting for the ingress
    /// nodes, even a revoked one.
    package var isInUse: Bool {
        !claims.isEmpty || !hosts.isEmpty || settings != nil || pageName != nil || domain.trustedProxies != nil
            || domain.ipv6 != nil
    }

    /// Whether clients reach the ingress nodes through a balancer or a CDN.
    package var isBehindProxies: Bool { domain.trustedProxies?.isEmpty == false }

    /// The host name under which the ingress nodes serve the web UI.
    package var pageName: String? { gateways.isEmpty ? nil : domain.pageHost }

    /// The IP addresses under which the ingress nodes serve the web UI.
    package var pageAddresses: [String] { gateways.isEmpty ? [] : entrance?.addresses ?? [] }

    /// The hosts that no route may have. The web UI's name is kept free also for a gateway that comes later.
    package var pageHosts: [String] { (domain.pageHost.map { [$0] } ?? []) + pageAddresses }

    /// Returns the number of addresses that count against an organisation's quota. Those of its previews do not.
    package func routeCount(of organisation: String) -> Int {
        var count = 0
        for (name, claim) in claims where claim.organisation == organisation && TrialID(ofAssembly: name) == nil {
            count += claim.addresses.count
        }
        return count
    }

    /// Returns the revision that last wrote a key; 0 if it is absent.
    package func revision(of key: String) -> Int64 { revisions[key] ?? 0 }

    /// Applies a put, or a deletion for nil.
    package mutating func apply(_ key: String, _ value: [UInt8]?, at revision: Int64) {
        func record<Value: Record>() -> Value? { value.flatMap { try? Value(json: $0) } }
        revisions[key] = value == nil ? nil : revision
        guard let (kind, names) = KeyKind.match(key) else { return }
        let name = names.last ?? ""
        switch kind {
        case .claim: claims[name] = record()
        case .host:
            let known: HostRecord? = record()
            hosts[name] = known?.isReleased == true ? nil : known
            released[name] = known?.isReleased == true ? known : nil
        case .ownCertificate: own[names.first ?? "", default: [:]][name] = record()
        case .gateway: gateways[name] = record()
        case .domain: domain = record() ?? DomainSettings()
        case .entrance: entrance = record()
        case .acme: settings = record()
        case .account: account = record()
        case .authority: authority = record()
        case .privateKey: secrets[key] = value
        default: break
        }
    }
}
