import Glibc

/// Chooses the IPv6 address of a machine that belongs into DNS.
enum PublicIPv6 {
    /// The kernel's flags for a temporary, a duplicate, a deprecated and a tentative address (linux/if_addr.h).
    private static let unfitFlags = 0x01 | 0x08 | 0x20 | 0x40
    private static let innerPrefixes = ["gulp", "docker", "podman", "br-", "virbr"]

    /// Returns the lowest lasting address of 2000::/3, so the answer stays while addresses for privacy come and go.
    ///
    /// - Parameter listing: `/proc/net/if_inet6`. A line has the address, the index, the prefix, the scope, the flags and the interface.
    static func address(in listing: String) -> String? {
        let numbers = listing.split(separator: "\n").compactMap { line -> UInt128? in
            let fields = line.split(separator: " ")
            guard fields.count == 6, let number = UInt128(fields[0], radix: 16), number >> 125 == 1,
                let flags = Int(fields[4], radix: 16), flags & unfitFlags == 0,
                !innerPrefixes.contains(where: { fields[5].hasPrefix($0) })
            else { return nil }
            return number
        }
        guard let lowest = numbers.min() else { return nil }
        let bytes = (0..<16).map { (index: Int) in UInt8(truncatingIfNeeded: lowest >> (120 - 8 * index)) }
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        guard inet_ntop(AF_INET6, bytes, &text, socklen_t(INET6_ADDRSTRLEN)) != nil else { return nil }
        return String(decoding: text.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
    }
}
