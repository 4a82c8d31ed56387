import GulpdFlags
import HostPort
import MemberIdentity
import Transport

#if canImport(Glibc)
    import Glibc
#endif

/// Tries the addresses on which a new member and its agent are to listen, before anything is written: a mistake in them
/// must not leave a data directory behind. The sockets are bound and let go, so that nobody can connect to them.
package enum AddressCheck {
    /// Throws the error that listening would end in.
    package static func refuseUnusable(in configuration: MemberConfiguration) throws {
        var taken: Set<HostAndPort> = []
        func reason(_ host: String, _ port: Int) -> String? {
            guard port != 0 else { return nil }
            // The listeners resolve `localhost` in the same way.
            let host = host == "localhost" ? "127.0.0.1" : host
            guard taken.insert(HostAndPort(host: host, port: port)).inserted else {
                return "another flag of this start names the same address"
            }
            return failure(toBind: host, port, reusesPort: configuration.reusesPorts)
        }
        let clientURLs = configuration.allClientURLs
        // One listener serves an address that is listed with and without TLS.
        for url in clientURLs where !url.scheme.isSecure || !clientURLs.contains(where: url.differsOnlyInTLS) {
            let reason = url.scheme.isLocalSocket ? failure(toMakeSocket: url.host) : reason(url.host, url.port)
            if let reason { throw MemberError.listen(url: url.text, reason: reason) }
        }
        for url in configuration.listenPeerURLs {
            let address = try PeerAddress(url.text)
            let reason =
                switch address {
                case .network(let host, let port, _): reason(host, port)
                case .socket(let path, _): failure(toMakeSocket: path)
                }
            if let reason { throw PeerListenError(address: address, reason: reason) }
        }
        if let listen = configuration.agent?.listen, let reason = reason(listen.host, listen.port) {
            throw MemberError.listen(url: listen.description, reason: reason)
        }
    }

    /// Why no socket can be made in the directory of this path; nil if one can.
    private static func failure(toMakeSocket path: String) -> String? {
        let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        return access(directory, W_OK | X_OK) == 0 ? nil : String(cString: strerror(errno))
    }

    /// Why a socket cannot be bound there; nil if one can.
    private static func failure(toBind host: String, _ port: Int, reusesPort: Bool) -> String? {
        var hints = addrinfo()
        hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(host, String(port), &hints, &found)
        guard code == 0, let found else { return String(cString: gai_strerror(code)) }
        defer { freeaddrinfo(found) }
        let descriptor = socket(found.pointee.ai_family, found.pointee.ai_socktype | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return String(cString: strerror(errno)) }
        defer { close(descriptor) }
        var on: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, socklen_t(MemoryLayout<Int32>.size))
        if reusesPort { setsockopt(descriptor, SOL_SOCKET, SO_REUSEPORT, &on, socklen_t(MemoryLayout<Int32>.size)) }
        guard bind(descriptor, found.pointee.ai_addr, found.pointee.ai_addrlen) != 0 else { return nil }
        return String(cString: strerror(errno))
    }
}
