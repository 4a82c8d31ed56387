import Foundation

/// An `http` or `https` URL with a host.
public struct WebURL: Sendable, CustomStringConvertible {
    private var parts: URLComponents

    /// Returns nil for any other text.
    public init?(_ text: String) {
        guard let parts = URLComponents(string: text, encodingInvalidCharacters: false) else { return nil }
        self.parts = parts
        guard isSecure || parts.scheme?.lowercased() == "http", !host.isEmpty, (1...65535).contains(port),
            host.utf8.allSatisfy({ $0 > 0x20 })
        else { return nil }
    }

    /// Whether the scheme is `https`.
    public var isSecure: Bool { parts.scheme?.lowercased() == "https" }
    /// The URL without user and password, so that it may be logged.
    public var description: String { "\(isSecure ? "https" : "http")://\(authority)\(target)" }

    /// Returns the URL of `path` below this one, with further items in its query. An empty path stands for this URL's own.
    public func appending(_ path: String, query: KeyValuePairs<String, String> = [:]) -> WebURL {
        var url = self
        url.parts.path = "/" + (parts.path.split(separator: "/") + path.split(separator: "/")).joined(separator: "/")
        if !query.isEmpty {
            url.parts.queryItems = (parts.queryItems ?? []) + query.map { URLQueryItem(name: $0.key, value: $0.value) }
        }
        return url
    }

    package var host: String { (parts.encodedHost ?? "").filter { $0 != "[" && $0 != "]" } }
    package var port: Int { parts.port ?? (isSecure ? 443 : 80) }
    var hostAndPort: String { "\(parts.encodedHost ?? ""):\(port)" }
    var authority: String { parts.port == nil ? parts.encodedHost ?? "" : hostAndPort }

    var target: String {
        (parts.path.isEmpty ? "/" : parts.percentEncodedPath) + (parts.percentEncodedQuery.map { "?\($0)" } ?? "")
    }

    package var authorization: String? {
        parts.user.map { "Basic " + Data("\($0):\(parts.password ?? "")".utf8).base64EncodedString() }
    }

    /// The headers that log in at this URL as a proxy.
    var proxyHeaders: [(String, String)] { authorization.map { [("Proxy-Authorization", $0)] } ?? [] }

    func withDefaultPort(_ port: Int) -> WebURL {
        var url = self
        url.parts.port = parts.port ?? port
        return url
    }

    func resolving(_ location: String) -> WebURL? {
        URL(string: location, relativeTo: parts.url).flatMap { WebURL($0.absoluteString) }
    }
}
