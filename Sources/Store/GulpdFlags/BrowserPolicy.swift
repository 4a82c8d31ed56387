import HostPort

/// Decides which HTTP requests on the client URLs are refused because a web page may have sent them.
///
/// Any page can make its visitor's browser send a request to the visitor's own machine or network: by a form or a
/// script (CVE-2018-1098), or under a name of the attacker's that resolves to the member (CVE-2018-1099). The browser
/// then reports the page in `Origin` and the name in `Host`. Other clients send no `Origin`. See
/// docs/contributing/decisions/etcd.md.
public struct BrowserPolicy: Hashable, Sendable {
    /// The origins whose pages may call, in lower case and without a default port. `*` stands for all.
    public var origins: Set<String> = ["*"]
    /// The hosts under which a URL without TLS may be called, in lower case. `*` stands for all.
    public var hosts: Set<String> = ["*"]

    /// The outcome for one request.
    public enum Verdict: Equatable, Sendable {
        /// Serve it, and let pages of this origin read the answer; nil for no page.
        case serve(allowedOrigin: String?)
        /// `--host-whitelist` lacks the host.
        case unknownHost
        /// `--cors` lacks the origin.
        case unknownOrigin
        /// A form has sent it, and `--cors` does not name the form's origin.
        case form
    }

    /// The defaults, which allow every origin and host, as etcd's do.
    public init() {}

    /// Judges a request.
    /// - Parameter header: returns the value of a header, given its name in lower case.
    public func judge(isSecure: Bool, hasCertificate: Bool, header: (String) -> String?) -> Verdict {
        // A rebound name does not match the member's certificate, so TLS needs no list.
        if !isSecure, !hosts.contains("*"), !hosts.contains(Self.host(of: header("host") ?? "")) { return .unknownHost }
        let allowsAll = origins.contains("*")
        guard let origin = header("origin") else { return .serve(allowedOrigin: allowsAll ? "*" : nil) }
        if origin != "*", origins.contains(origin.lowercased()) { return .serve(allowedOrigin: origin) }
        // WebSocket libraries name the member itself as their origin, and the member serves no pages.
        if isOwn(origin, host: header("host") ?? "", isSecure: isSecure) {
            return .serve(allowedOrigin: allowsAll ? "*" : nil)
        }
        // A browser shows its certificate on behalf of any page. As in CORS, `*` does not cover such credentials.
        guard allowsAll, !hasCertificate else { return .unknownOrigin }
        return Self.isForm(header) ? .form : .serve(allowedOrigin: "*")
    }

    /// Returns the origin of a served request's page, if only `*` has let it in.
    public func unlistedOrigin(isSecure: Bool, header: (String) -> String?) -> String? {
        guard let origin = header("origin"), origin == "*" || !origins.contains(origin.lowercased()) else { return nil }
        return isOwn(origin, host: header("host") ?? "", isSecure: isSecure) ? nil : origin
    }

    /// Whether the origin is the address that was called, and that address cannot be a rebound name.
    private func isOwn(_ origin: String, host: String, isSecure: Bool) -> Bool {
        guard origin.lowercased() == (isSecure ? "https://" : "http://") + host.lowercased() else { return false }
        let name = Self.host(of: host)
        return isSecure || hosts.contains(name) || name == "localhost" || IPNetwork(name) != nil
    }

    private static func isForm(_ header: (String) -> String?) -> Bool {
        if let mode = header("sec-fetch-mode") { return mode == "navigate" || mode == "no-cors" }
        // Browsers send no fetch metadata to plain addresses. Scripts add a charset to these types, and forms do not.
        let type = header("content-type")?.lowercased() ?? ""
        return type == "text/plain" || type == "application/x-www-form-urlencoded"
            || type.hasPrefix("multipart/form-data")
    }

    private static func host(of text: String) -> String {
        // An IPv6 address without brackets has colons and no port.
        (IPNetwork(text) == nil ? HostAndPort.Parts(text).host : text).lowercased()
    }

    static let flags: [Flag] = [
        Flag("cors", .text, "*", "The origins whose web pages may call, such as https://example.org; '*' or 'none'."),
        Flag("host-whitelist", .text, "*", "The hosts under which HTTP without TLS is served; others get 421."),
    ]

    init(_ settings: Settings) throws(ConfigurationError) {
        hosts = Set(settings.list("host-whitelist").map(Self.host))
        if hosts.isEmpty { throw settings.refusal(of: "host-whitelist", "it lists no host") }
        origins = []
        for text in settings.list("cors") where text != "none" {
            guard let origin = Self.origin(text) else {
                throw settings.refusal(of: "cors", "write \(text) as SCHEME://HOST or SCHEME://HOST:PORT")
            }
            origins.insert(origin)
        }
    }

    /// Returns an origin as a browser spells it; nil if the text is none.
    private static func origin(_ text: String) -> String? {
        if text == "*" { return text }
        var origin = text.lowercased()
        if origin.hasSuffix("/") { origin.removeLast() }
        let parts = origin.split(separator: "://")
        guard parts.count == 2, !parts[1].contains(where: { "/?#@* ".contains($0) }) else { return nil }
        for (scheme, port) in [("http", ":80"), ("https", ":443")] where parts[0] == scheme && origin.hasSuffix(port) {
            origin.removeLast(port.count)
        }
        return origin
    }
}
