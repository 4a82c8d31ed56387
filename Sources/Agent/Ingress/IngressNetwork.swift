import Glibc

/// Asks the machine about ports and names. Both functions block.
enum Network {
    /// Returns why nobody can listen at an IP address and port; nil if somebody can.
    static func obstacle(toListeningAt host: String, port: Int, isOnlySix: Bool = false) -> String? {
        withAddresses(of: host, port: port) { found in
            guard let address = found.first else { return "\(host) is no address" }
            let socket = socket(address.ai_family, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
            guard socket >= 0 else { return String(cString: strerror(errno)) }
            defer { close(socket) }
            var on: CInt = 1
            setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, socklen_t(MemoryLayout<CInt>.size))
            if isOnlySix {
                setsockopt(socket, CInt(IPPROTO_IPV6), IPV6_V6ONLY, &on, socklen_t(MemoryLayout<CInt>.size))
            }
            return bind(socket, address.ai_addr, address.ai_addrlen) == 0 ? nil : String(cString: strerror(errno))
        }
    }

    /// Returns a name's IP address, and prefers IPv4. HAProxy takes no name for a server that it adds while it runs.
    static func resolve(_ name: String) -> String? {
        withAddresses(of: name, port: 0) { found in
            guard let address = found.first(where: { $0.ai_family == AF_INET }) ?? found.first else { return nil }
            var text = [CChar](repeating: 0, count: 128)
            guard getnameinfo(address.ai_addr, address.ai_addrlen, &text, 128, nil, 0, NI_NUMERICHOST) == 0 else {
                return nil
            }
            return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
        }
    }

    private static func withAddresses(of host: String, port: Int, _ use: ([addrinfo]) -> String?) -> String? {
        var hints = addrinfo()
        hints.ai_socktype = CInt(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, String(port), &hints, &list) == 0, let first = list else { return use([]) }
        defer { freeaddrinfo(first) }
        return use(Array(sequence(first: first.pointee) { $0.ai_next?.pointee }))
    }
}
