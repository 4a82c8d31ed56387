import LaunchModel

/// # Naming: components reach each other as `db` and `db.ASSEMBLY`
///
/// ```
///   /megam/names/ ──▶ NameFollower ──▶ NodeNames ──▶ NameState ──▶ HostsFile   name ──▶ virtual address
///                                          ▲             └───────▶ NameRules   address and port ──▶ an instance
///                          runs with names ┘
/// ```
///
/// Each component has a virtual address on each node, which stays when its instances move. A run's hosts file names these
/// addresses, and nftables translates a new connection to one of the component's instances.
///
/// `NameState`, `NameRules` and `HostsFile` decide without I/O, and `NodeNames` acts.
///
/// **Promises.**
/// - No program of ours answers a look-up or carries a byte, so names work while gulpd or the store is down.
/// - A run sees only the names of its own organisation.
/// - Texts from the store reach nftables and the hosts files only as checked numbers, addresses and host names.
/// - A node without an instance that has names keeps no table, watch or timer.
///
/// docs/decisions/077-names.md gives the reasons.
package enum Naming {
    /// The first byte of all virtual addresses.
    static let network = NameRecord.network
    static let range = "\(network).0.0.0/8"
}

/// An IPv4 address.
struct IPAddress: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    var bits: UInt32

    init(bits: UInt32) { self.bits = bits }

    /// Parses four decimal numbers with dots; nil for any other text.
    init?(_ text: some StringProtocol) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        let bytes = parts.compactMap { UInt8($0) }
        guard parts.count == 4, bytes.count == 4 else { return nil }
        bits = bytes.reduce(0) { $0 << 8 | UInt32($1) }
    }

    var isVirtual: Bool { bits >> 24 == Naming.network }
    var isLoopback: Bool { bits >> 24 == 127 }
    var description: String { "\(bits >> 24).\(bits >> 16 & 255).\(bits >> 8 & 255).\(bits & 255)" }

    static func < (a: Self, b: Self) -> Bool { a.bits < b.bits }
}
