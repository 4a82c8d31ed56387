import HostPort

/// The address at which a member serves its clients.
///
/// This is the library's public form of `HostAndPort`, with the spellings that etcd's clients accept.
public struct EtcdEndpoint: Sendable, Hashable, CustomStringConvertible {
    public var host: String
    public var port: Int

    public init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// Reads `host:port`, `[v6]:port` and `http://host:port`; a path after it means nothing, as for etcd's clients.
    public init(_ text: String) throws(EtcdError) {
        var rest = Substring(text)
        if let scheme = rest.firstRange(of: "://") {
            guard rest[..<scheme.lowerBound] == "http" else {
                throw EtcdError(.invalidArgument, "endpoint \(text): only host:port and http:// are served")
            }
            rest = rest[scheme.upperBound...]
        }
        let parts = HostAndPort.Parts(rest.prefix { $0 != "/" })
        guard let port = parts.port, port > 0 else {
            throw EtcdError(.invalidArgument, "endpoint \(text): missing or bad port; write host:port")
        }
        guard parts.isBracketed || !parts.host.contains(":") else {
            throw EtcdError(.invalidArgument, "endpoint \(text): write an IPv6 address as [address]:port")
        }
        self.init(host: parts.host.isEmpty ? "127.0.0.1" : parts.host, port: port)
    }

    /// Whether only this machine can reach the endpoint.
    package var isLoopback: Bool { HostAndPort.isLoopback(host) }

    public var description: String { HostAndPort(host: host, port: port).description }
}
