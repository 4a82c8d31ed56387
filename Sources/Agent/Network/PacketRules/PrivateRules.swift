import LaunchModel
import LocalNode

/// The chains that keep the components' traffic inside the private network. The routes are the ``TunnelPlan``'s.
struct PrivateRules {
    /// This bit of a connection's mark says that it has used the tunnel.
    private static let tunnelled = "0x40000000"
    private static let tunnel = "\"\(NetworkSettings.interface)\""

    private let all: FilterRules
    private let own: NodeAddress

    init(_ all: FilterRules, at place: FilterRules.Place) {
        self.all = all
        own = place.address
    }

    var chains: [FilterChain] {
        // A peer must not use this node as its router.
        let onlyToNode = "iifname \(Self.tunnel) \(own.family) daddr != \(own) drop"
        let hook = "filter hook prerouting priority -170"
        guard all.settings.privateNetwork == .on else { return [.init("private_in", hook: hook, [onlyToNode])] }
        return [
            .init("private_in", hook: hook, [onlyToNode] + arriving),
            .init("private_other_address", hook: "route hook output priority -170", answersAtOtherAddresses),
            .init("private_forward", hook: "filter hook forward priority -170", forwarding),
            // A peer accepts only this node's address, and the tunnel has none that masquerading could find.
            .init(
                "private_source", hook: "nat hook postrouting priority 80",
                ["oifname \(Self.tunnel) \(own.family) saddr != \(own) snat \(own.family) to \(own)"]),
            .init("private_refuse", FilterRules.refusingAnswer),
            .init("private_answers", hook: "filter hook output priority -140", answersOfProcesses),
            .init("private_out", hook: "filter hook postrouting priority 200", leaving),
        ]
    }

    private var arriving: [String] {
        ["iifname \(Self.tunnel) ct mark set ct mark | \(Self.tunnelled) accept"] + answersAtOtherAddresses
            + ["iif lo accept", "\(all.isBridge("iif")) accept"]
            // VXLAN trusts its sender's address, which only the tunnel proves.
            + ["udp dport \(ContainerSubnet.port) fib daddr type local drop"]
            + rule(over: all.residents.flatMap(\.unpublished).map(\.element)) {
                "ct direction original meta l4proto . th dport \($0) fib daddr type local drop"
            }
    }

    /// Keeps the replies out of the tunnel when a peer has called another address of this machine, such as a floating one.
    /// Such a call did not come through the tunnel either.
    private var answersAtOtherAddresses: [String] {
        rule(over: all.peers.map(\.description)) {
            "ct direction reply ct original \(own.family) daddr != \(own) \(own.family) daddr \($0) "
                + "meta mark set \(TunnelPlan.directMark)"
        }
    }

    private var forwarding: [String] {
        // A container does not know the tunnel's MTU.
        ["oifname \(Self.tunnel) tcp flags & syn == syn tcp option maxseg size set rt mtu"]
            + ["\(all.isBridge("oif")) accept", "oifname \"\(ContainerSubnet.overlayPrefix)*\" accept"]
            // A neighbour in the provider's network could route to a container's own address.
            + rule(over: all.residents.compactMap(\.macPrefix?.description)) {
                "ct direction reply ct status & dnat == 0 \(all.isBridge("iif")) \(FilterRules.sourcePrefix) \($0) drop"
            }
    }

    /// A process may listen at ports that its file does not declare.
    private var answersOfProcesses: [String] {
        let published = all.residents.flatMap { one in one.published.map { "\(one.user) . \($0.element)" } }
        var answers: [String] = ["ct direction original accept", "oifname \(Self.tunnel) accept"] + inside
        answers += rule(over: published) { "meta skuid . meta l4proto . th sport \($0) accept" }
        // Judge only TCP packets with SYN. If connection tracking has missed a connection's start, it may take a
        // caller's later packets for a server's replies.
        answers.append("tcp flags & syn == 0 accept")
        answers += rule(over: all.residents.map { "\($0.user)" }) { "meta skuid \($0) goto private_refuse" }
        let ports = all.residents.flatMap(\.published).map(\.element)
        answers += rule(over: ports) { "meta l4proto . th sport \($0) accept" }
        return answers + [FilterRules.checkingCookie]
    }

    private var inside: [String] {
        ["oif lo accept", "\(all.isBridge("oif")) accept", "\(FilterRules.isTunnel) accept"]
    }

    private var leaving: [String] {
        let direct = TunnelPlan.directPorts.joined(separator: ", ")
        return ["oifname \(Self.tunnel) ct mark set ct mark | \(Self.tunnelled) accept"] + inside + [
            // When a peer is forgotten, its open connections must not go on in the clear.
            "ct mark & \(Self.tunnelled) != 0 drop",
            "tcp dport { \(direct) } accept", "tcp sport { \(direct) } accept",
            "meta mark \(TunnelPlan.directMark) accept",
            "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept",
        ]
            // Drop all other packets to a peer. Another program's routing rule may come before ours, and would send them
            // unencrypted.
            + rule(over: all.peers.map(\.description)) { "\(own.family) daddr \($0) drop" }
    }
}
