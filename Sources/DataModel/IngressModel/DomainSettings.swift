import LaunchRecords

/// The names that a cluster gives to its web UI and to routes without a host, and the proxies in front of its ingress nodes. Its
/// creator or an admin writes it.
public struct DomainSettings: Record {
    /// The names end with this. Nil: they come from a wildcard DNS service.
    public var domain: String?
    /// The domain of a service that answers `NAME.203-0-113-7.SERVICE` with that address; nil for ``standardService``.
    public var wildcardService: String?

    /// The addresses and ranges of the balancers in front of the ingress nodes. A change that lacks the field keeps them.
    public var trustedProxies: [String]?
    /// These balancers speak the PROXY protocol. A change that lacks the field keeps the setting.
    public var proxyProtocol: Bool?

    /// The ingress nodes also listen on IPv6. A new cluster has it on. A change that lacks the field keeps the setting.
    public var ipv6: Bool?

    /// The most entries of ``trustedProxies``.
    public static let maximumProxies = 500
    public static let standardService = "sslip.io"

    public init(domain: String? = nil) { self.domain = domain }

    /// The web UI's host name. Without a domain the web UI has only the cluster's IP addresses.
    public var pageHost: String? { domain.map { "megam." + $0 } }

    /// Whether a host is a wildcard over the names that the cluster gives to all organisations.
    public func coversAutomaticNames(_ host: String) -> Bool {
        guard host.hasPrefix("*.") else { return false }
        let parent = String(host.dropFirst(2))
        return parent == domain
            || RouteSpecification.wildcard(over: parent) == "*." + (wildcardService ?? Self.standardService)
    }

    /// Warns if the cluster's names get their certificates within a limit that strangers share.
    package func sharedLimitWarnings(with acme: AcmeSettings?) -> [String] {
        guard domain == nil, let acme, acme.trusted == nil else { return [] }
        let service = wildcardService ?? Self.standardService
        return [
            "without a domain, routes get names below \(service), whose users all share one weekly limit of Let's Encrypt; "
                + "a first certificate may fail, so set a domain of your own with megam domain set DOMAIN"
        ]
    }

    /// Says why names cannot end with this text; nil if they can.
    public static func complaint(aboutDomain text: String) -> String? {
        // A label of 63 bytes and an IPv6 address must fit before it.
        let isName = text.utf8.count <= 140 && RouteSpecification.complaint(aboutHost: text) == nil
        if isName, text.split(separator: ".").last?.allSatisfy(\.isNumber) == false { return nil }
        return "\"\(text.shortened)\" is no domain; write one such as example.com, of at most 140 characters in ASCII "
            + "and without a scheme or a wildcard"
    }
}
