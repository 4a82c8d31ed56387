/// The rules for browsers: which sites may call the API, and what a served page may load.
public struct BrowserPolicy: Sendable {
    private let allowedOrigins: Set<String>

    /// - Parameter allowedOrigins: other sites whose pages may call the API, as `https://host:port`.
    public init(allowedOrigins: [String]) { self.allowedOrigins = Set(allowedOrigins) }

    /// Answers a preflight and refuses a change that a foreign site asks for. Returns nil for all other calls.
    public func intercept(_ head: CallHead) -> Reply? {
        guard !head.onlyReads else { return nil }
        if isForeign(head) {
            return Reply(
                .forbidden(
                    "a page of another site sent this request; --allow-origin admits a site",
                    cause: .init(.foreignOrigin)))
        }
        guard head.method == "OPTIONS", head.headers["access-control-request-method"] != nil else { return nil }
        return Reply(status: 204, headers: Self.preflight)
    }

    /// Returns the headers of an answer, with lower-case names. The reply's own headers win.
    public func headers(of reply: Reply, to head: CallHead) -> [String: String] {
        var headers = Self.protections
        if !allowedOrigins.isEmpty { headers["vary"] = "Origin" }
        if let origin = head.headers["origin"], allowedOrigins.contains(origin) {
            headers["access-control-allow-origin"] = origin
            headers["access-control-allow-credentials"] = "true"
            headers["access-control-expose-headers"] = "ETag, Location, Retry-After, Content-Disposition"
        }
        for (name, value) in reply.headers { headers[name.lowercased()] = value }
        return headers
    }

    /// SameSite does not suffice: a component on another port of the same host counts as the same site.
    private func isForeign(_ head: CallHead) -> Bool {
        let origin = head.headers["origin"]
        if let origin, allowedOrigins.contains(origin) { return false }
        if let site = head.headers["sec-fetch-site"] { return site != "same-origin" && site != "none" }
        // Browsers send Sec-Fetch-Site only to HTTPS and loopback. Programs send neither header.
        guard let origin else { return false }
        let host = head.headers["host"] ?? ""
        return ![head.baseURL, "http://" + host, "https://" + host].contains(origin)
    }

    private static let preflight = [
        "access-control-allow-methods": "GET, POST, PUT, PATCH, DELETE",
        "access-control-allow-headers":
            "Authorization, Content-Type, If-Match, If-None-Match, Last-Event-ID, X-Megam-DATE, X-Megam-HMAC",
        "access-control-max-age": "600",
    ]

    private static let protections = [
        "content-security-policy": """
        default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; \
        object-src 'none'
        """,
        "x-content-type-options": "nosniff",
        "referrer-policy": "same-origin",
        "cross-origin-resource-policy": "same-origin",
        "cache-control": "no-store",
    ]
}
