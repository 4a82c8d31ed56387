import Certificates
import HostPort
import LocalNode

/// The table of nftables that keeps components from a cloud's metadata service, which hands out the machine's cloud
/// credentials and its user data with the join URL.
struct MetadataRules: Hashable {
    let table: String
    let addresses: [String]
    /// The users whose own connections are refused.
    var users: Set<UInt32> = []
    /// The primary groups that are refused beside ``MetadataFilter/closedGroup``.
    var groups: Set<UInt32> = []
    /// Whether connections from containers on a bridge are refused too.
    var filtersForwarding = false

    /// The addresses for a setting. A node on loopback is somebody's own machine, whose firewall is not ours to change.
    static func addresses(named: [String]?, onNodeAt host: String) -> [String] {
        let texts = named ?? (CertifiedHost(host)?.isLoopback == true ? [] : HostAddresses.ofCloudMetadata)
        return CertifiedHost.list(texts).filter(\.isAddress).map(\.text)
    }

    /// The input of `nft -f`, which replaces the table in one transaction. Without addresses it deletes the table.
    var script: String {
        var lines = ["table inet \(table)", "delete table inet \(table)"]
        guard !addresses.isEmpty else { return lines.joined(separator: "\n") + "\n" }
        lines += ["table inet \(table) {", "chain refuse {"]
        for (family, isSix) in [("ip", false), ("ip6", true)] {
            let own = addresses.filter { $0.contains(":") == isSix }
            if !own.isEmpty { lines.append("\(family) daddr { \(own.joined(separator: ", ")) } reject with tcp reset") }
        }
        lines.append("}")
        // Some clouds serve DNS and NTP at these addresses, and probe the machine from them. So only new TCP
        // connections to other ports are refused. The priority comes before any translation of addresses.
        let refusal = "tcp flags & (syn | ack) == syn tcp dport != 53 jump refuse"
        lines += ["chain output {", "type filter hook output priority -150;"]
        for group in [MetadataFilter.closedGroup] + groups.sorted() { lines.append("meta skgid \(group) \(refusal)") }
        if !users.isEmpty {
            lines.append("meta skuid { \(users.sorted().map(String.init).joined(separator: ", ")) } \(refusal)")
        }
        lines.append("}")
        if filtersForwarding {
            lines += [
                "chain forward {", "type filter hook forward priority -150;",
                "ether saddr & ff:ff:ff:00:00:00 == \(MACPrefix.metadata) accept", refusal,
                "}",
            ]
        }
        return (lines + ["}"]).joined(separator: "\n") + "\n"
    }
}

extension AgentConfiguration {
    /// The addresses of metadata services, to which neither a component nor an ingress node may connect.
    package var closedAddresses: [String] { MetadataRules.addresses(named: metadataAddresses, onNodeAt: advertiseHost) }

    /// Whether an IP address is among the ``closedAddresses``, however it is spelt.
    package func isClosed(_ address: String) -> Bool {
        CertifiedHost(address).map { closedAddresses.contains($0.text) } ?? false
    }
}
