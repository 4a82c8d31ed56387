/// Gives one of a component's ports an address at the ingress nodes: a host name with a path, or a TCP port.
public struct RouteSpecification: Record {
    /// Says where the host's certificate comes from.
    public enum TLS: String, Codable, Sendable, CaseIterable {
        /// From ACME if an admin has set it up, and otherwise from the cluster's authority.
        case auto
        case acme, authority
        /// The user stores it.
        case own
        /// The route needs no certificate.
        case off
    }

    /// The protocol in which an ingress node speaks to the component.
    public enum BackendProtocol: String, Codable, Sendable, CaseIterable {
        /// HTTP/1.1.
        case http
        /// HTTP/2 without TLS.
        case grpc
    }

    /// In lower case; `*.example.com` stands for any one label. In a stored specification, either it or ``tcp`` is set.
    public var host: String?
    /// The route takes this path and those below it; nil for all. It has no slash at its end.
    public var path: String?
    /// The port at which the ingress nodes pass connections on.
    public var tcp: Int?
    /// The name of the component's port; nil for its first.
    public var port: String?
    /// nil for `auto`.
    public var tls: TLS?
    /// false: plain HTTP is served although the host has a certificate. nil: it is redirected to HTTPS.
    public var redirects: Bool?
    /// The file names no host, so a launch or an update sets ``host`` to a name below the cluster's domain.
    public var isAutomatic: Bool?
    /// A command has added the route, so an update keeps it although the file lacks it.
    public var isAdded: Bool?
    /// The host to which the ingress nodes redirect every request.
    public var redirectTo: String?
    /// nil for `http`.
    public var `protocol`: BackendProtocol?
    /// The login that the ingress nodes ask for.
    public var password: RoutePassword?
    /// The addresses and ranges of the clients that the ingress nodes admit; nil for all.
    public var allowFrom: [String]?
    /// The ingress nodes keep the latest requests.
    public var isLogged: Bool?

    public init(host: String? = nil, path: String? = nil, tcp: Int? = nil, port: String? = nil, tls: TLS? = nil) {
        self.host = host?.lowercased()
        self.path = path.flatMap { $0 == "/" ? nil : $0.hasSuffix("/") ? String($0.dropLast()) : $0 }
        self.tcp = tcp
        self.port = port
        self.tls = tls == .auto ? nil : tls
    }

    /// Reads the short form, `HOST` or `HOST/PATH`.
    public init(address: String) {
        let slash = address.firstIndex(of: "/")
        self.init(host: String(address[..<(slash ?? address.endIndex)]), path: slash.map { String(address[$0...]) })
    }

    /// `HOST`, `HOST/PATH` or `tcp:PORT`. No two routes of a cluster have the same.
    public var address: String { tcp.map { "tcp:\($0)" } ?? (host ?? "") + (path ?? "") }

    /// Whether the route still waits for the cluster to choose its host.
    package var needsHost: Bool { isAutomatic == true && host == nil && tcp == nil }

    /// Whether the host is a wildcard.
    public var isWildcard: Bool { host?.hasPrefix("*.") == true }

    /// Whether the ingress nodes admit only some clients.
    public var isGuarded: Bool { password != nil || allowFrom != nil }

    /// Whether the ingress nodes do more than pass its requests on in HTTP/1.1.
    public var hasRules: Bool { isGuarded || redirectTo != nil || self.protocol == .grpc || isLogged == true }

    /// Returns the wildcard that stands for a host; nil for a host of one label.
    public static func wildcard(over host: String) -> String? { host.firstIndex(of: ".").map { "*" + host[$0...] } }

    /// The most routes of an assembly that have rules. Each costs every ingress node a backend.
    public static let maximumWithRules = 50
    /// The most entries of ``allowFrom``.
    public static let maximumRanges = 100
    /// The most routes of an assembly.
    public static let maximumCount = 1_000
    /// The most ports of one component that have routes. The limit keeps an assembly's ``PublishedRoutes`` small enough for
    /// one key.
    public static let maximumPorts = 4

    /// Says what is wrong with the route, apart from its relation to the component; nil if it is valid.
    public var complaint: String? { complaintAboutAddress ?? complaintAboutRules }

    private var complaintAboutRules: String? {
        if let allowFrom, !(1...Self.maximumRanges).contains(allowFrom.count) {
            return "`allow-from` needs 1 to \(Self.maximumRanges) addresses or ranges, such as 203.0.113.0/24"
        }
        if isGuarded, path?.contains("%") == true {
            return "a path with `password` or `allow-from` cannot have a %; guard the path above it"
        }
        if isWildcard, tls == .acme {
            return "ACME cannot check a wildcard over HTTP; add a certificate of your own, or write `tls: authority`"
        }
        if let redirectTo, redirectTo == host { return "\(redirectTo) would redirect to itself; name another host" }
        return redirectTo.flatMap(Self.complaint(aboutHost:)) ?? password?.complaint
    }

    private var complaintAboutAddress: String? {
        if let tcp {
            guard host == nil, path == nil, tls == nil, redirects == nil else {
                return "a route with `tcp` has no `host`, `path`, `tls` or `redirect`; remove them"
            }
            guard password == nil, redirectTo == nil, self.protocol == nil, isLogged == nil else {
                return "a route with `tcp` has no `password`, `redirect-to`, `protocol` or `log`; remove them"
            }
            return (1...65_535).contains(tcp) ? nil : "the TCP port \(tcp) is not between 1 and 65535"
        }
        if needsHost { return path.flatMap(Self.complaint(aboutPath:)) }
        guard let host else { return "a route needs a `host`, such as shop.example.com, or a port in `tcp`" }
        return Self.complaint(aboutHostOrWildcard: host) ?? path.flatMap(Self.complaint(aboutPath:))
    }

    /// Says why a text cannot be the host of a route; nil if it can.
    public static func complaint(aboutHostOrWildcard host: String) -> String? {
        guard host.contains("*") else { return complaint(aboutHost: host) }
        let labels = host.split(separator: ".")
        // Below a last label of digits, a wildcard would stand for IP addresses.
        let isDomain = labels.count > 2 && labels.last?.allSatisfy(\.isNumber) == false
        if isDomain, host.hasPrefix("*."), complaint(aboutHost: "x" + host.dropFirst()) == nil { return nil }
        return "\"\(host.shortened)\" is no wildcard; write one such as *.example.com, "
            + "with at least two labels after the *"
    }

    /// Says why a text is not the name of one host; nil if it is.
    public static func complaint(aboutHost host: String) -> String? {
        let labels = host.split(separator: ".", omittingEmptySubsequences: false)
        if host.utf8.count <= 253, labels.allSatisfy({ Names.complaint(about: String($0)) == nil }) { return nil }
        return "\"\(host.shortened)\" is no host name; write one such as shop.example.com, "
            + "in ASCII and without a scheme, a port or a wildcard"
    }

    private static func complaint(aboutPath path: String) -> String? {
        let segments = path.split(separator: "/", omittingEmptySubsequences: false).dropFirst()
        let isPlain = path.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/-._~%@+".contains($0)) }
        let isNormal = !segments.contains { $0.isEmpty || $0 == "." || $0 == ".." }
        if isPlain, isNormal, path.hasPrefix("/"), path.utf8.count <= 200 { return nil }
        return "\"\(path.shortened)\" is no path; write one such as /api, of at most 200 letters, digits and -._~%@+"
    }
}
