import HostPort

/// The address at which a member serves its clients.
///
/// This is the library's public form of `HostAndPort`, with the spellings that etcd's clients accept.
public struct EtcdEndpoint: Sendable, Hashable, CustomStringConvertible {
    /// The server's certificate must be valid for this name. A unix socket has its file's name here, without a port.
    public var host: String
    /// 0 for a unix socket.
    public var port: Int
    /// The path of a unix socket; nil for TCP.
    public private(set) var socketPath: String?
    /// Whether connections use TLS. A client with ``EtcdClientOptions/tls`` also uses it for an endpoint without a scheme.
    public private(set) var usesTLS = false
    /// The endpoint stays plain in a client that has TLS settings. This is not part of its equality.
    private var insistsOnPlain = false

    /// An endpoint without a scheme.
    public init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// An endpoint with the scheme `https` or `http`.
    public init(host: String, port: Int, usesTLS: Bool) {
        self.init(host: host, port: port)
        self.usesTLS = usesTLS
        insistsOnPlain = !usesTLS
    }

    /// A unix socket with the scheme `unixs`, or a plain one.
    public init(socketPath: String, usesTLS: Bool) {
        let name = socketPath.split(separator: "/").last ?? ""
        self.init(host: HostAndPort.Parts(name).host, port: 0, usesTLS: usesTLS)
        self.socketPath = socketPath
    }

    /// Reads `host:port`, `[v6]:port`, `http://host:port`, `https://host:port`, `unix://path` and `unixs://path`.
    /// A path after a port means nothing, as for etcd's clients.
    public init(_ text: String) throws(EtcdError) {
        let (scheme, rest) = Self.splitScheme(text)
        if scheme == "unix" || scheme == "unixs" {
            guard (1...107).contains(rest.utf8.count), !rest.utf8.contains(0) else {
                throw EtcdError(.invalidArgument, "endpoint \(text): the path of a socket has 1 to 107 bytes")
            }
            self.init(socketPath: String(rest), usesTLS: scheme == "unixs")
            // etcd's clients use TLS on `unix://` too if they have TLS settings.
            insistsOnPlain = isOwnMember
            return
        }
        let address = rest.prefix { $0 != "/" }
        guard !address.contains("@") else {
            // The message leaves the text out, because it may hold a password.
            throw EtcdError(.invalidArgument, "an endpoint cannot name a user; give the user apart from it")
        }
        guard scheme == nil || scheme == "http" || scheme == "https" else {
            throw EtcdError(.invalidArgument, "endpoint \(text): the scheme must be http, https, unix or unixs")
        }
        let parts = HostAndPort.Parts(address)
        guard let port = parts.port, port > 0 else {
            throw EtcdError(.invalidArgument, "endpoint \(text): missing or bad port; write host:port")
        }
        guard parts.isBracketed || !parts.host.contains(":") else {
            throw EtcdError(.invalidArgument, "endpoint \(text): write an IPv6 address as [address]:port")
        }
        self.init(host: parts.host.isEmpty ? "127.0.0.1" : parts.host, port: port)
        usesTLS = scheme == "https"
        insistsOnPlain = scheme == "http"
    }

    private static func splitScheme(_ text: String) -> (scheme: Substring?, rest: Substring) {
        if let mark = text.firstRange(of: "://") { return (text[..<mark.lowerBound], text[mark.upperBound...]) }
        // gRPC writes a socket as `unix:PATH`. But `unix:2379` is a host of that name.
        if let colon = text.firstIndex(of: ":"), ["unix", "unixs"].contains(text[..<colon]) {
            let path = text[colon...].dropFirst()
            if Int(path) == nil { return (text[..<colon], path) }
        }
        return (nil, text[...])
    }

    /// Returns the endpoint as a client dials it that has TLS settings, or has none.
    package func resolved(hasTLSSettings: Bool) -> EtcdEndpoint {
        var endpoint = self
        if hasTLSSettings, !insistsOnPlain { endpoint.usesTLS = true }
        return endpoint
    }

    /// Whether this is the member that runs in this process. It takes its callers for root, without TLS or a login.
    package var isOwnMember: Bool { socketPath?.hasPrefix("@own-") == true }

    /// Whether only this machine can reach the endpoint.
    package var isLoopback: Bool { socketPath != nil || HostAndPort.isLoopback(host) }

    /// The endpoint with its scheme, such as `https://10.0.0.1:2379`.
    public var url: String {
        if let socketPath { return "\(usesTLS ? "unixs" : "unix")://\(socketPath)" }
        return "\(usesTLS ? "https" : "http")://\(HostAndPort(host: host, port: port))"
    }

    /// `host:port` for plain TCP, and else the URL.
    public var description: String {
        usesTLS || socketPath != nil ? url : HostAndPort(host: host, port: port).description
    }

    public static func == (a: Self, b: Self) -> Bool {
        a.host == b.host && a.port == b.port && a.usesTLS == b.usesTLS && a.socketPath == b.socketPath
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(host)
        hasher.combine(port)
    }
}
