import MemberIdentity

/// One address of `--join`: a member or a proxy of a running cluster.
public struct JoinAddress: Hashable, Sendable, CustomStringConvertible {
    /// The URL to try as a peer URL.
    public let peerURL: MemberURL
    /// The URL to try as a client URL. With a port it is the same, because the flag does not say which port it is.
    public let clientURL: MemberURL
    /// The address as it was written.
    public let description: String
    /// Whether the address was written with `https://`; nil if it has no scheme.
    private let isSecure: Bool?

    /// Reads `HOST`, `HOST:PORT` or either after `http://` or `https://`. An IPv6 address needs brackets only before a port.
    init(_ text: some StringProtocol) throws(ConfigurationError) {
        description = String(text).filter { !$0.isWhitespace }
        let scheme = ["http://", "https://"].first(where: description.hasPrefix)
        isSecure = scheme.map { $0 == "https://" }
        var place = String(description.dropFirst(scheme?.count ?? 0))
        if place.hasSuffix("/") { place.removeLast() }
        if place.count(where: { $0 == ":" }) > 1, !place.hasPrefix("[") { place = "[\(place)]" }
        let hasPort = place.contains(":") && !place.hasSuffix("]")
        guard let peerURL = try? MemberURL("http://\(place)\(hasPort ? "" : ":2380")"), !peerURL.host.isEmpty,
            peerURL.port != 0
        else {
            throw ConfigurationError(
                "--join: write \"\(text)\" as HOST or HOST:PORT of a member or a proxy; a discovery URL goes in --discovery"
            )
        }
        self.peerURL = peerURL
        clientURL = hasPort ? peerURL : .http(host: peerURL.host, port: 2379)
    }

    /// Returns ``peerURL`` or ``clientURL`` with the scheme that was written, or else with the default one.
    public func text(of url: MemberURL, isSecureByDefault: Bool) -> String {
        (isSecure ?? isSecureByDefault ? "https" : "http") + url.text.dropFirst("http".count)
    }
}
