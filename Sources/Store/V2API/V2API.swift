/// etcd's v2 HTTP API, as a view on a prefix of the v3 store. docs/store/v2.md describes it for users.
///
/// ```
///   HTTP ─► V2Service ─► KeyRequest ─► Lookup ─► Change ─► one transaction
///                            │                                   │
///                            └─► Caller: v3 calls with the client's own rights ─► the member's or proxy's router
/// ```
///
/// Each file and each directory is one key (``Tree``), whose value is a ``Node``. Every change keeps one invariant: if
/// a node exists, its parent exists and is a directory. So a change has to compare only the nearest node that exists.
///
/// The module keeps no data of its own and uses no leases. A node carries its TTL, and each voter's ``Expirer``
/// removes it when it is due. docs/contributing/decisions/etcd.md has the reasons.
///
/// - `Messages` reads requests and writes answers.
/// - `Keys` decides, without I/O: the layout, the transaction for a change, the events of a wait, the due times.
/// - `Serving` makes the calls.
package enum V2API {
    /// A voter that expires nodes answers here with its prefix. Proxies ask before they accept a TTL.
    package static let expiryPath = "/v2/expiry"

    /// Whether a request's path belongs to this API.
    package static func owns(_ path: Substring) -> Bool { path.utf8.starts(with: "/v2/".utf8) }
}

extension UInt8 {
    static let slash = UInt8(ascii: "/")
}

extension Collection<UInt8> {
    /// The bytes as text. Those that are not UTF-8 become U+FFFD.
    var text: String { String(decoding: self, as: UTF8.self) }
}
