import HostPort
import NIOCore

/// Where a member listens for its peers, taken from a peer URL.
public enum PeerAddress: Hashable, Sendable, CustomStringConvertible {
    case network(host: String, port: Int, isSecure: Bool = false)
    case socket(path: String, isSecure: Bool = false)

    /// - Throws: `PeerAddressError` for a URL that no peer connection can be made to.
    public init(_ url: String) throws(PeerAddressError) {
        func malformed(_ reason: String) -> PeerAddressError { PeerAddressError(url: url, reason: reason) }
        guard let scheme = ["http://", "https://", "unix://", "unixs://"].first(where: url.hasPrefix) else {
            throw malformed("peers are reached by http://, https://, unix:// or unixs://")
        }
        let rest = url.dropFirst(scheme.count)
        let isSecure = scheme.hasSuffix("s://")
        if scheme.hasPrefix("unix") {
            guard !rest.isEmpty else { throw malformed("it names no socket") }
            self = .socket(path: String(rest), isSecure: isSecure)
            return
        }
        let parts = HostAndPort.Parts(rest)
        guard let port = parts.port else { throw malformed("it has no host:port") }
        self = .network(host: parts.host, port: port, isSecure: isSecure)
    }

    /// Whether connections to it use TLS.
    public var isSecure: Bool {
        switch self {
        case .network(_, _, let isSecure), .socket(_, let isSecure): isSecure
        }
    }

    public var description: String {
        let suffix = isSecure ? "s" : ""
        return switch self {
        case .network(let host, let port, _): "http\(suffix)://\(HostAndPort(host: host, port: port))"
        case .socket(let path, _): "unix\(suffix)://\(path)"
        }
    }
}

/// A peer URL that cannot be used.
public struct PeerAddressError: Error, Equatable, Sendable, CustomStringConvertible {
    public let url: String
    public let reason: String
    public var description: String { "peer URL \(url): \(reason)" }
}
