import Glibc

/// Finds the IP addresses of hosts, as texts.
package enum HostAddresses {
    /// The metadata services of clouds, which hand out a machine's credentials.
    package static let ofCloudMetadata = [
        "169.254.169.254",  // most clouds
        "fd00:ec2::254", "169.254.170.2", "169.254.170.23", "fd00:ec2::23",  // Amazon, with ECS and EKS
        "fd20:ce::254",  // Google
        "168.63.129.16",  // Azure's WireServer
        "fd00:c1::a9fe:a9fe", "192.0.0.192",  // Oracle
        "fe80::a9fe:a9fe",  // OpenStack
        "fd00:a9fe:a9fe::1",  // Akamai
        "169.254.42.42", "fd00:42::42",  // Scaleway
        "100.100.100.200",  // Alibaba
        "169.254.0.23",  // Tencent
    ]

    /// The networks that no call of the platform may reach. Link-local addresses have most metadata services, and an
    /// unspecified address means this machine.
    package static let metadataNetworks: [IPNetwork] =
        (ofCloudMetadata + ["169.254.0.0/16", "fe80::/10", "0.0.0.0/8", "::"]).compactMap { IPNetwork($0) }

    /// Asks the system's resolver, which blocks. Returns no addresses for a name that has none, and nil if no name server
    /// has answered.
    package static func resolve(_ host: String) -> [String]? {
        // glibc defines EAI_NODATA only for GNU sources.
        let nameHasNoAddress: CInt = -5
        var hints = addrinfo()
        hints.ai_socktype = CInt(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let status = getaddrinfo(host, nil, &hints, &list)
        guard status == 0, let list else { return status == EAI_NONAME || status == nameHasNoAddress ? [] : nil }
        defer { freeaddrinfo(list) }
        return sequence(first: list.pointee) { $0.ai_next?.pointee }.compactMap { text(of: $0.ai_addr) }
    }

    /// Returns the addresses of this machine's interfaces.
    package static func ofThisMachine() -> [String] {
        var list: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&list) == 0, let list else { return [] }
        defer { freeifaddrs(list) }
        return sequence(first: list.pointee) { $0.ifa_next?.pointee }.compactMap { text(of: $0.ifa_addr) }
    }

    private static func text(of address: UnsafeMutablePointer<sockaddr>?) -> String? {
        guard let address else { return nil }
        let isIPv4 = Int32(address.pointee.sa_family) == AF_INET
        let size = socklen_t(isIPv4 ? MemoryLayout<sockaddr_in>.size : MemoryLayout<sockaddr_in6>.size)
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        guard getnameinfo(address, size, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0 else { return nil }
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
