/// A request without its body.
public struct CallHead: Sendable {
    public let method: String
    /// The path and the query, as they were sent.
    public let target: String
    /// The names are in lower case.
    public var headers: [String: String]
    /// The client's IP address.
    public var peer: String
    /// The URL by which clients reach the server, without a slash at its end.
    public var baseURL: String
    /// The start of links for other people, if it is not ``baseURL``.
    public var linkURL: String?
    /// False where a cookie could reach an application. The session's cookie is then neither set nor read.
    public var allowsCookies = true

    static let plainCookieName = "megam_session"
    /// With the prefix, browsers take the cookie only from this host, and not from a route at a sibling name. It needs HTTPS.
    var cookieName: String { (baseURL.hasPrefix("https:") ? "__Host-" : "") + Self.plainCookieName }

    public init(
        method: String, target: String, headers: [String: String] = [:], peer: String = "127.0.0.1",
        baseURL: String = "http://127.0.0.1"
    ) {
        self.method = method
        self.target = target
        self.headers = headers
        self.peer = peer
        self.baseURL = baseURL
    }

    /// The target without its query, still percent-encoded.
    public var path: String { String(target.prefix { $0 != "?" }) }

    var query: Substring { target.drop { $0 != "?" }.dropFirst() }

    /// Tells whether the method is GET or HEAD.
    public var onlyReads: Bool { method == "GET" || method == "HEAD" }

    /// The token of `Authorization: Bearer`.
    public var bearerToken: String? {
        let words = headers["authorization"]?.items(separatedBy: " ") ?? []
        return words.count == 2 && words[0].lowercased() == "bearer" ? words[1] : nil
    }

    /// The token that ``Call/setSessionCookie(_:maxAgeSeconds:)`` gave to the browser.
    public var sessionCookie: String? {
        guard allowsCookies else { return nil }
        let start = cookieName + "="
        let cookie = headers["cookie"]?.items(separatedBy: ";").first { $0.hasPrefix(start) }
        return cookie.map { String($0.dropFirst(start.count)) }
    }

    /// `Content-Type` in lower case, without its parameters.
    public var mediaType: String? { headers["content-type"]?.items(separatedBy: ";").first?.lowercased() }
}
