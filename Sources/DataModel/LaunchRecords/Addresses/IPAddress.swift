/// An IPv4 address.
package struct IPAddress: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    package var bits: UInt32

    package init(bits: UInt32) { self.bits = bits }

    /// Parses four decimal numbers with dots; nil for any other text.
    package init?(_ text: some StringProtocol) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        let bytes = parts.compactMap { UInt8($0) }
        guard parts.count == 4, bytes.count == 4 else { return nil }
        bits = bytes.reduce(0) { $0 << 8 | UInt32($1) }
    }

    /// Whether it is the address of a name.
    package var isVirtual: Bool { bits >> 24 == NameRecord.network }
    package var isLoopback: Bool { bits >> 24 == 127 }
    package var description: String { "\(bits >> 24).\(bits >> 16 & 255).\(bits >> 8 & 255).\(bits & 255)" }

    package static func < (a: Self, b: Self) -> Bool { a.bits < b.bits }
}

/// A block of IPv4 addresses, such as `10.0.0.0/8`.
package struct IPRange: Hashable, Sendable, CustomStringConvertible {
    package let first: IPAddress
    /// The number of leading bits that its addresses share.
    package let prefix: Int

    /// The block of this size that has the address.
    package init(around address: IPAddress, prefix: Int) {
        self.prefix = min(max(prefix, 0), 32)
        first = IPAddress(bits: address.bits & ~(UInt32.max >> self.prefix))
    }

    /// Parses an address with or without a prefix; nil for any other text.
    package init?(_ text: some StringProtocol) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count <= 2, let address = parts.first.flatMap({ IPAddress($0) }),
            let prefix = parts.count == 2 ? parts.last.flatMap({ UInt8($0) }) : 32, prefix <= 32
        else { return nil }
        self.init(around: address, prefix: Int(prefix))
    }

    package var last: IPAddress { IPAddress(bits: first.bits | UInt32.max >> prefix) }
    package var description: String { "\(first)/\(prefix)" }

    package func contains(_ address: IPAddress) -> Bool { first <= address && address <= last }
    package func overlaps(_ other: IPRange) -> Bool { first <= other.last && other.first <= last }
}
