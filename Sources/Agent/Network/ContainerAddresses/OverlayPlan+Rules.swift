import LaunchModel
import LocalNode

/// The chains that guard the overlay. VXLAN has no authentication, so these decide who gets in.
extension OverlayPlan {
    /// The kernel copies the mark of an inner packet to the outer one, and no component can set it.
    private static let mark = ContainerSubnet.port
    private static let isVXLAN = "udp dport \(ContainerSubnet.port)"
    private static let known = "ct state established,related accept"

    private var name: String { "\"\(interface.name)\"" }
    private var isMirrored: String { "oifname \(name) ct state untracked" }
    private var subnets: [String] { peers.values.map(\.subnet.description) }

    /// Keeps strangers from the containers in a subnet. A neighbour in the provider's network could route to them.
    static var closingSubnets: FilterChain {
        let ours = [ContainerSubnet.bridgePrefix, ContainerSubnet.overlayPrefix]
        return FilterChain(
            "subnets", hook: "filter hook forward priority -15",
            ["oifname != \"\(ContainerSubnet.bridgePrefix)*\" accept", known, "ct status dnat accept"]
                + (ours + Ruleset.engineBridges).map { "iifname \"\($0)*\" accept" } + ["drop"])
    }

    /// Keeps a node's components from sending VXLAN in its name. Other nodes trust it as soon as it has an assignment, which
    /// may be before it knows of them, so the port is closed towards all addresses.
    static var closingPort: [FilterChain] {
        [
            .init("output", hook: "filter hook output priority -20", ["\(isVXLAN) meta mark != \(mark) drop"]),
            .init("forward", hook: "filter hook forward priority -20", ["\(isVXLAN) drop"]),
        ]
    }

    /// - Parameter gates: the rules that let callers of this node use containers' addresses.
    func chains(gates: [String]) -> [FilterChain] {
        guard !peers.isEmpty else { return [] }
        let toPeers = rule(over: subnets) { "ip daddr \($0) jump leaving" }
        // Only a caller that reaches all ports has got an address in the overlay for a name.
        // Root may only probe, because it also pulls images and reaches buckets for organisations.
        let probing = rule(over: peers.values.map(\.subnet.mirror.description)) { "meta skuid 0 ip daddr \($0) accept" }
        let leaving = [Self.known, "ct original ip daddr \(Naming.range) accept"] + probing + gates
        let arriving = admissions.sorted { $0.key < $1.key }.flatMap { _, one in
            rules(over: one.containers.map(\.description)) { containers in
                rule(over: one.callers.map(\.description)) { "ip daddr \(containers) ip saddr \($0) accept" }
            }
        }
        let ownChains: [FilterChain] = [
            FilterChain("leaving", leaving + ["drop"]),
            FilterChain("arriving", [Self.known, "\(isMirrored) accept"] + arriving + ["drop"]),
            FilterChain("for_node", [Self.known, "drop"]),
            // The probe's node sees the mirrored datagram as the answer to its own, so its firewall lets it in.
            FilterChain(
                "overlay_mirror", hook: "filter hook prerouting priority -310",
                rule(over: peers.values.map(\.subnet.link.description)) {
                    "iifname \(name) ip saddr \($0) ip daddr \(own.mirror) meta l4proto udp notrack ip daddr set ip saddr"
                }),
            FilterChain(
                "overlay_input", hook: "filter hook input priority -20",
                ["\(Self.isVXLAN) goto from_peer", "iifname \(name) goto for_node"]),
            FilterChain("overlay_output", hook: "filter hook output priority -20", toPeers),
            FilterChain(
                "overlay_forward", hook: "filter hook forward priority -20",
                // A container does not know the overlay's MTU.
                ["oifname \(name) tcp flags & syn == syn tcp option maxseg size set rt mtu"]
                    + ["iifname \(name) goto arriving"] + toPeers),
            // The first rule comes before the engine's masquerading, and so keeps a container's address.
            FilterChain(
                "overlay_source", hook: "nat hook postrouting priority 85",
                [
                    "oifname \(name) ip saddr \(own.containers.lowerBound)-\(own.containers.upperBound) snat ip to ip saddr",
                    "oifname \(name) snat ip to \(own.link)",
                ]),
            // Before the routes are there, a packet would take the default route.
            FilterChain(
                "overlay_out", hook: "filter hook postrouting priority 180",
                ["\(isMirrored) ip saddr set \(own.mirror)", "oifname \(name) meta mark set \(Self.mark) accept"]
                    + rule(over: subnets) { "ip daddr \($0) drop" }),
        ]
        return outerChains + ownChains
    }

    /// Accept VXLAN only from the peers, and from each only with the addresses of its own subnet.
    private var outerChains: [FilterChain] {
        // After UDP's and VXLAN's headers come Ethernet's, with the type at its end, and IPv4's.
        let (innerType, innerSubnet) = ("@th,224,16", "@th,336,24")
        let byHost = Dictionary(grouping: peers.values, by: \.host).sorted { $0.key < $1.key }
        let checks = byHost.map { host, peers in
            FilterChain(
                "peer_\(host.bits)",
                peers.map(\.subnet).sorted().map { "\(innerSubnet) \($0.range.first.bits >> 8) accept" } + ["drop"])
        }
        // The peers know no other address of this machine.
        let atOwn = source.map { "ip daddr \($0) " } ?? ""
        let dispatch = rule(over: byHost.map { "\($0.key) : goto peer_\($0.key.bits)" }) {
            "\(atOwn)\(innerType) 0x0800 ip saddr vmap \($0)"
        }
        return checks + [.init("from_peer", (interface.isDown ? [] : dispatch) + ["drop"])]
    }
}
