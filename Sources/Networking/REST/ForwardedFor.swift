import HostPort

/// The header `X-Forwarded-For`.
public enum ForwardedFor {
    /// Finds the client's address. Each trusted proxy vouches for the entry that it appended to the header; the client
    /// may have made up the entries before these.
    public static func client(peer: String, header: String?, proxies: [IPNetwork]) -> String {
        var client = peer
        for entry in header?.items(separatedBy: ",").reversed() ?? [] {
            guard proxies.contains(where: { $0.contains(client) }), let address = address(in: entry) else { break }
            client = address
        }
        return client
    }

    /// Reads `ADDRESS`, `IPV4:PORT`, `[IPV6]` or `[IPV6]:PORT`. The port is dropped, because each connection has
    /// another and the limit on wrong passwords counts by address.
    private static func address(in entry: String) -> String? {
        if IPNetwork.isAddress(entry) { return entry }
        let parts = HostAndPort.Parts(entry)
        guard parts.portText == nil || parts.port != nil, IPNetwork.isAddress(parts.host) else { return nil }
        return parts.host
    }
}
