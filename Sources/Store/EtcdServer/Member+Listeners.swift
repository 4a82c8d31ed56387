import GRPC
import MemberIdentity
import NIOCore
import TLS
import Transport

/// Binds the URLs of a member or proxy.
extension Member {
    /// Listens on the URLs for clients, for HTTP and for metrics. All of them share one `tls`, so none skips a check.
    /// - Returns: the addresses of the client URLs.
    package static func listen(
        _ server: RPCServer, for configuration: MemberConfiguration, tls: TLSServer?
    ) async throws -> [SocketAddress] {
        let role: ListenerRole = configuration.listenClientHTTPURLs.isEmpty ? .all : .grpc
        let isOpen = configuration.trust.map { $0.stage < .closed } ?? false
        let addresses = try await listen(
            server, configuration.listenClientURLs, tls: tls, role: role, acceptsPlainToo: isOpen)
        _ = try await listen(server, configuration.listenClientHTTPURLs, tls: tls, role: .http, acceptsPlainToo: isOpen)
        _ = try await listen(server, configuration.listenMetricsURLs, tls: tls, role: .status)
        return addresses
    }

    /// Listens on each URL. An address that is listed with and without TLS gets one listener, which serves both.
    /// - Parameters:
    ///   - tls: serves the https and unixs URLs.
    ///   - acceptsPlainToo: whether those also serve plain connections, as they do while a cluster becomes secure.
    package static func listen(
        _ server: RPCServer, _ urls: [MemberURL], tls: TLSServer? = nil, role: ListenerRole = .all,
        acceptsPlainToo: Bool = false
    ) async throws -> [SocketAddress] {
        var addresses: [SocketAddress] = []
        for (index, url) in urls.enumerated() {
            let twin = urls.firstIndex(where: url.differsOnlyInTLS)
            if let twin, twin < index {
                addresses.append(addresses[twin])
                continue
            }
            var security = RPCSecurity.plain
            if url.scheme.isSecure || twin != nil {
                guard let tls else { throw MemberError.listen(url: url.text, reason: "no certificate is given") }
                security = twin == nil && !acceptsPlainToo ? .tls(tls) : .both(tls)
            }
            do {
                if url.scheme.isLocalSocket {
                    addresses.append(try await server.listen(socketPath: url.host, security: security, role: role))
                } else {
                    addresses.append(
                        try await server.listen(host: url.hostToBind, port: url.port, security: security, role: role))
                }
            } catch {
                throw MemberError.listen(url: url.text, reason: describeNetworkError(error))
            }
        }
        return addresses
    }
}
