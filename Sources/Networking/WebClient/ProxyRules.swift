import HostPort

/// Chooses the proxy for a URL.
public struct ProxyRules: Sendable {
    private typealias Setting = Result<WebURL, ProxyError>

    private var forHTTP: Setting?
    private var forHTTPS: Setting?
    private var isDirect: @Sendable (WebURL) -> Bool = { _ in false }

    private init() {}

    /// Uses no proxy.
    public static let direct = ProxyRules()

    /// Uses one proxy for every URL.
    public static func always(_ proxy: WebURL) -> ProxyRules {
        var rules = ProxyRules()
        rules.forHTTP = .success(proxy)
        rules.forHTTPS = .success(proxy)
        return rules
    }

    /// Reads `https_proxy`, `http_proxy` and `no_proxy`, or else the same names in upper case.
    ///
    /// The values mean what they mean to curl, with one exception: plain HTTP to loopback uses no proxy, because the
    /// request's credentials would leave the machine unencrypted. A bad value fails only the requests that need it.
    public init(environment: [String: String]) {
        func variable(_ name: String) -> (name: String, value: String)? {
            // A web server sets a CGI program's HTTP_PROXY from a header of the request (CVE-2016-5385).
            let isUntrusted = name == "http_proxy" && environment["REQUEST_METHOD"] != nil
            for name in isUntrusted ? [name] : [name, name.uppercased()] {
                if let value = environment[name], !value.isEmpty { return (name, value) }
            }
            return nil
        }
        forHTTP = variable("http_proxy").map { Self.read($0.value, of: $0.name) }
        forHTTPS = variable("https_proxy").map { Self.read($0.value, of: $0.name) }
        let exceptions = variable("no_proxy")?.value ?? ""
        isDirect = { url in
            (!url.isSecure && HostAndPort.isLoopback(url.host)) || Self.matches(url.host, exceptions: exceptions)
        }
    }

    /// Returns nil if the request goes straight to the URL's host.
    func proxy(for url: WebURL) throws(ProxyError) -> WebURL? {
        guard let setting = url.isSecure ? forHTTPS : forHTTP, !isDirect(url) else { return nil }
        return try setting.get()
    }

    private static func read(_ value: String, of name: String) -> Setting {
        guard let url = WebURL(value.contains("://") ? value : "http://\(value)") else {
            // The message leaves the value out, because it may hold a password.
            return .failure(
                ProxyError(
                    description: "\(name) is not the URL of an HTTP proxy; write http://HOST:PORT or "
                        + "http://USER:PASSWORD@HOST:PORT, with special characters percent-encoded"))
        }
        return .success(url.isSecure ? url : url.withDefaultPort(1080))
    }

    /// An entry is a domain with all names below it, an IP address, or a range. `*` alone matches every host.
    private static func matches(_ host: String, exceptions: String) -> Bool {
        if exceptions == "*" { return true }
        let entries = exceptions.split { $0 == "," || $0.isWhitespace }
        if IPNetwork.isAddress(host) {
            return entries.contains { entry in
                IPNetwork(String(entry).filter { $0 != "[" && $0 != "]" })?.contains(host) == true
            }
        }
        let labels = host.lowercased().split(separator: ".")
        return entries.contains { entry in
            let domain = entry.lowercased().split(separator: ".")
            return !domain.isEmpty && labels.suffix(domain.count).elementsEqual(domain)
        }
    }
}

/// A proxy's setting is wrong, or the proxy refuses the request. The request has not reached its server.
public struct ProxyError: Error, Hashable, CustomStringConvertible {
    public let description: String
}

extension ProxyError {
    init(_ proxy: WebURL, refuses url: WebURL, status: Int) {
        let advice = status == 407 ? "; check USER:PASSWORD@ in the proxy's URL" : ""
        description = "the proxy \(proxy.hostAndPort) refuses \(url.hostAndPort) with HTTP \(status)\(advice)"
    }
}
