import Glibc

/// An IP address, or a range of addresses such as `10.0.0.0/8`.
public struct IPNetwork: Hashable, Sendable {
    static let loopback = ["127.0.0.0/8", "::1"].compactMap { IPNetwork($0) }

    /// IPv4 is mapped into IPv6, as a socket that listens on both reports it.
    private let address: UInt128
    private let freeBits: Int

    /// Returns nil for a text of another form.
    public init?(_ text: String) {
        let host = String(text.prefix { $0 != "/" })
        let width: UInt8 = host.contains(":") ? 128 : 32
        guard let address = Self.number(host),
            let prefix = host == text ? width : UInt8(text.dropFirst(host.count + 1)), prefix <= width
        else { return nil }
        self.address = address
        freeBits = Int(width - prefix)
    }

    /// Whether the host is an IP address in this range. A name is in no range.
    public func contains(_ host: String) -> Bool { Self.number(host).map { ($0 ^ address) >> freeBits == 0 } ?? false }

    /// The first and the last address as numbers.
    package var numbers: ClosedRange<UInt128> {
        let free = ~(UInt128.max << freeBits)
        return (address & ~free)...(address | free)
    }

    /// Whether the host is an IP address rather than a name.
    public static func isAddress(_ host: String) -> Bool { number(host) != nil }

    private static func number(_ host: String) -> UInt128? {
        // A name such as `db` would otherwise pass for the last group of an IPv6 address.
        guard host.contains(":") || host.contains(".") else { return nil }
        // inet_pton stops at a NUL, and the text after it would reach generated configuration unread.
        guard !host.utf8.contains(0) else { return nil }
        var number = UInt128.zero
        return inet_pton(AF_INET6, host.contains(":") ? host : "::ffff:" + host, &number) == 1 ? number.bigEndian : nil
    }
}
