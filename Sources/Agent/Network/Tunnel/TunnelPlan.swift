import LaunchModel

/// The settings of WireGuard, and the routes that lead into it.
struct TunnelPlan: Hashable {
    /// A route as `ip --json` lists it.
    struct Route: Decodable, Hashable {
        var dst: String
        var type: String?
        var prefsrc: String?
    }

    /// The number of the routing table, and the priority of the first routing rule.
    static let table = 2390
    /// Packets with this mark stay out of the tunnel.
    static let directMark = 2390
    /// With WireGuard's headers, a packet still fits into links of 1,360 bytes, so nothing depends on the discovery of MTUs.
    static let mtu = 1280
    static let priorities = table...table + 2

    /// SSH, the store, the agents and the engines' packages. A node must be able to join, and to report a broken tunnel.
    static let directPorts = ["22", "2379-2380", "2390-2391"]
    /// systemd-networkd deletes foreign rules and routes, unless they seem to be the kernel's.
    private static let kept = "protocol kernel"

    var own: NodeAddress
    var peers: [NetworkState.Claim]
    /// False in the mode `preview`, in which the peers only exchange handshakes.
    var carriesTraffic: Bool

    /// The input of `wg syncconf`.
    func configuration(privateKey: String) -> String {
        var lines = ["[Interface]", "PrivateKey = \(privateKey)", "ListenPort = \(NetworkSettings.port)"]
        // A stolen worker may name another node's key, which must not take that node's address away.
        for (key, claims) in Dictionary(grouping: peers, by: \.key).sorted(by: { $0.key < $1.key }) {
            let addresses = claims.map(\.address).sorted()
            lines += ["[Peer]", "PublicKey = \(key)", "PersistentKeepalive = 25"]
            lines += addresses.map { "AllowedIPs = \($0)" }
            guard addresses.count == 1, let address = addresses.first else { continue }
            lines.append("Endpoint = \(address.isSix ? "[\(address)]" : "\(address)"):\(NetworkSettings.port)")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// The lines for `ip -batch` that add the routing rules. A direct packet goes on with the machine's other rules.
    var rules: [String] {
        guard carriesTraffic else { return [] }
        let (first, last) = (Self.priorities.lowerBound, Self.priorities.upperBound)
        // Match source ports only for the node's own packets (`iif lo`). A container's reply still has its inner port when
        // it is routed, and that could equal a direct port by chance.
        let direct =
            Self.directPorts.flatMap { ["ipproto 6 dport \($0)", "iif lo ipproto 6 sport \($0)"] }
            + ["iif lo ipproto 17 sport \(NetworkSettings.port)", "fwmark \(Self.directMark)"]
        return (["\(last) nop"] + direct.map { "\(first) \($0) goto \(last)" } + ["\(first + 1) lookup \(Self.table)"])
            .map { "rule add \(Self.kept) priority \($0)" }
    }

    /// Returns the lines for `ip -batch` that make the table right.
    ///
    /// Each peer also has a worse route that refuses, which stays if the interface goes.
    func changes(to present: [Route], hasInterface: Bool) -> [String] {
        let wanted = carriesTraffic ? Set(peers.map(\.address.description)) : []
        let refusing = Set(present.filter { $0.type != nil }.map(\.dst))
        let leading = Set(present.filter { $0.type == nil && $0.prefsrc == own.description }.map(\.dst))
        let table = "table \(Self.table)"
        let gone = present.filter { !wanted.contains($0.dst) }.map { "route del \($0.type ?? "") \($0.dst) \(table)" }
        let refusals = wanted.subtracting(refusing).sorted().map {
            "route replace unreachable \($0) \(table) \(Self.kept) metric 2"
        }
        let ways = (hasInterface ? wanted.subtracting(leading).sorted() : []).map {
            "route replace \($0) dev \(NetworkSettings.interface) src \(own) \(table) \(Self.kept) metric 1"
        }
        return gone + refusals + ways
    }
}
