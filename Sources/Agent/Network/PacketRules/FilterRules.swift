import LaunchModel
import LocalNode

/// The two tables of nftables: one for routed packets, and one for the frames between the containers of a bridge.
struct FilterRules: Hashable {
    /// The node's own place in the network.
    struct Place: Record {
        var address: NodeAddress
        /// The interface that has the address, and then those with a default route.
        var uplinks: [String]
    }

    var settings: NetworkSettings
    /// nil on a node that reaches no others.
    var place: Place?
    var residents: [LocalInstance] = []
    /// The addresses of the other nodes, of those that send tags, and of the tunnel's peers.
    var nodes: [NodeAddress] = [], taggers: [NodeAddress] = [], peers: [NodeAddress] = []
    var callers: Set<IsolatedCaller> = []

    /// Matches the first half of a frame's source.
    static let sourcePrefix = "ether saddr & ff:ff:ff:00:00:00"

    /// Matches WireGuard's own packets. The kernel leaves the inner packet's socket on them.
    static let isTunnel = "udp sport \(NetworkSettings.port) udp dport \(NetworkSettings.port)"
    static let isSynAck = "tcp flags & (syn | ack) == syn | ack"

    /// The reset frees the listener's place for the connection, so that refused callers cannot fill its queue.
    static let refusingAnswer = ["\(isSynAck) update @guarded { tcp sport } reject with tcp reset", "drop"]
    /// A listener with a full queue answers by a cookie, which has no socket and so no user.
    static let droppingCookies = FilterChain("cookie", ["meta skuid 0-4294967294 return", "drop"])
    static let checkingCookie = "\(isSynAck) tcp sport @guarded jump cookie"
    private static let guardedPorts =
        "set guarded { type inet_service; flags dynamic, timeout; timeout 5m; size 65535; }"

    /// Matches a bridge of containers. The node's own network may be on a bridge too.
    ///
    /// - Parameter side: `iif` or `oif`.
    func isBridge(_ side: String) -> String {
        "meta \(side)kind \"bridge\"" + (place?.uplinks ?? []).map { " \(side)name != \"\($0)\"" }.joined()
    }

    /// The input of `nft -f` that replaces the rules in one transaction. The sets of blocked connections keep their
    /// elements.
    func script(table: String) -> String {
        let isolation = settings.walls == .off ? nil : IsolationRules(self)
        let inner = settings.privateNetwork == .off ? [] : place.map { PrivateRules(self, at: $0).chains } ?? []
        let chains = inner + (isolation?.chains ?? [])
        return Self.replacing(
            "inet \(table)", sets: [Self.guardedPorts] + IsolationRules.sets,
            chains.isEmpty ? [] : chains + [Self.droppingCookies])
            + Self.replacing("bridge \(table)", sets: IsolationRules.bridgeSets, isolation?.bridgeChains ?? [])
    }

    private static func replacing(_ table: String, sets: [String], _ chains: [FilterChain]) -> String {
        var lines = ["table \(table)", "\(chains.isEmpty ? "delete" : "flush") table \(table)"]
        if !chains.isEmpty {
            lines += ["table \(table) {"] + sets + chains.flatMap(\.lines) + ["}"]
        }
        return lines.joined(separator: "\n") + "\n"
    }
}
