/// Cuts a container off whenever its node has lost the tables that isolate it, as after `nft flush ruleset`.
///
/// A table in the container's own network, which no flush of the node reaches, moves the source of each packet into
/// 224.0.0.0/4. Every kernel drops a packet from a multicast address. Only the node's isolating tables restore the source,
/// from the four bits that the container's table has put into the TTL. Newer kernels let a rule change no other field
/// that would get the packet dropped, and none at all in a user namespace.
package enum PacketLock {
    private static let table = "inet gulp_lock"
    /// The first four bits of a multicast address. Those of all unicast addresses are lower.
    private static let multicast = 14

    /// Returns the statement that swaps these first four bits of the source with those of multicast, in either direction.
    private static func swapping(_ bits: Int) -> String { "ip saddr set ip saddr ^ \((bits ^ multicast) << 4).0.0.0" }

    /// The input of `nft -f` in the container's network. It drops IPv6, which the node's tables do not allow either.
    package static var script: String {
        let locking: [String] = (0..<multicast).map {
            "ip saddr \($0 << 4).0.0.0/4 ip ttl set \($0 + 1) \(swapping($0)) accept"
        }
        let chain = FilterChain(
            "lock", hook: "filter hook postrouting priority 500", ["oif lo accept"] + locking + ["drop"])
        let lines: [String] = ["table \(table)", "flush table \(table)", "table \(table) {"] + chain.lines + ["}\n"]
        return lines.joined(separator: "\n")
    }

    /// Returns the chains for the node's table of the family `bridge` that restore the packets of these containers.
    /// The restored packets have a TTL of 1 again.
    package static func unlocking(_ prefixes: [MACPrefix]) -> [FilterChain] {
        let restoring: [String] = (0..<multicast).map { "ip ttl \($0 + 1) \(swapping($0)) ip ttl set 1 accept" }
        let choosing: [String] = prefixes.map {
            "ether saddr & ff:ff:ff:00:00:00 == \($0) ip saddr 224.0.0.0/4 goto unlock"
        }
        return [
            FilterChain("unlock", restoring),
            FilterChain("unlock_in", hook: "filter hook prerouting priority -400", choosing),
        ]
    }
}
