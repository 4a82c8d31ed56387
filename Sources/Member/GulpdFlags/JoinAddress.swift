import MemberIdentity

/// One address of `--join`: a member or a proxy of a running cluster.
public struct JoinAddress: Hashable, Sendable, CustomStringConvertible {
    /// The URL to try as a peer URL.
    public let peerURL: MemberURL
    /// The URL to try as a client URL. With a port it is the same, because the flag does not say which port it is.
    public let clientURL: MemberURL
    /// The address as it was written.
    public let description: String

    /// Reads `HOST`, `HOST:PORT` or either after `http://`. An IPv6 address needs brackets only before a port.
    init(_ text: some StringProtocol) throws(ConfigurationError) {
        description = String(text).filter { !$0.isWhitespace }
        var place = String(description.trimmingPrefix("http://"))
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
}
