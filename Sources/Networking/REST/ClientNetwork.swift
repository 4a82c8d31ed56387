import Glibc

/// The network of a client's address, by which limits count. One IPv6 subscriber has at least a whole /64.
public struct ClientNetwork: Hashable, Sendable {
    /// An IPv4 address, or a name for the /64 of an IPv6 address. Any other text stands for itself.
    public let name: String
    /// For IPv6, the start of the names of all networks in the same /48, which one site may have.
    public let sitePrefix: String?

    public init(_ address: String) {
        var bytes = [UInt8](repeating: 0, count: 16)
        // A link-local address ends with its interface.
        guard inet_pton(AF_INET6, String(address.prefix { $0 != "%" }), &bytes) == 1 else {
            name = address
            sitePrefix = nil
            return
        }
        // A socket that listens on both families reports an IPv4 client as ::ffff:A.B.C.D.
        if bytes.starts(with: [UInt8](repeating: 0, count: 10) + [0xff, 0xff]) {
            name = bytes.suffix(4).map { "\($0)" }.joined(separator: ".")
            sitePrefix = nil
            return
        }
        let groups = (0..<4).map { String(Int(bytes[2 * $0]) << 8 | Int(bytes[2 * $0 + 1]), radix: 16) + ":" }
        name = groups.joined() + ":/64"
        sitePrefix = groups.prefix(3).joined()
    }
}
