import LaunchModel
import LocalNode

/// The chains that keep organisations from each other's ports.
///
/// A new connection gets its caller's tag as its mark: by the user, by the MAC address, or from the header of a packet of
/// another node. The node that is called compares that with the owner of the port. A port that no file declares shows
/// its owner only in the answer.
struct IsolationRules {
    static let byPort = "by_port", byUser = "by_user", byContainer = "by_container", byFrame = "by_frame"

    static let sets = [
        set(byPort, of: "mark . inet_service"), set(byUser, of: "mark . uid"),
        set(byContainer, of: "mark . ether_addr"),
    ]
    static let bridgeSets = [set(byFrame, of: "ether_addr . ether_addr")]

    private static let flag: UInt32 = IsolatedCaller.tagFlag
    private static let isTagged = "ct mark & \(flag) != 0"
    /// Skips TCP packets other than the first SYN. Connection tracking also calls a connection new if it has missed its
    /// start, and may then mistake the server for the caller.
    private static let onlyStarts = "tcp flags & (syn | ack) != syn return"

    private let all: FilterRules
    private let tags: [IsolationTag]
    /// The organisations that have containers with ``MACPrefix/metadata``.
    private let withMetadata: [IsolationTag]

    init(_ all: FilterRules) {
        self.all = all
        tags = Set(all.residents.map(\.tag)).union(all.callers.map(\.tag)).sorted()
        withMetadata = Set(all.residents.filter { $0.macPrefix == .metadata }.map(\.tag)).sorted()
    }

    private static func set(_ name: String, of type: String) -> String {
        "set \(name) { type \(type); flags dynamic, timeout; timeout 24h; size 4096; }"
    }

    private static func marking(_ tag: UInt16) -> String { "ct mark set ct mark & 0xffff0000 | \(flag | UInt32(tag))" }

    private func cut(_ rules: [String]) -> [String] { all.settings.walls == .on ? rules : [] }

    private var exceptTunnel: [String] {
        all.settings.privateNetwork == .off ? [] : ["\(FilterRules.isTunnel) accept"]
    }

    var chains: [FilterChain] {
        let checkPorts = "\(Self.isTagged) fib daddr type local jump ports"
        let isAnswer = "ct direction reply \(Self.isTagged)"
        let owners = Dictionary(all.residents.map { ($0.user, $0.tag) }) { first, _ in first }
        func byUser(_ action: String) -> [String] {
            rule(over: owners.map { "\($0) : jump \(action)_\($1.rawValue)" }) { "meta skuid vmap \($0)" }
        }
        let ports = Dictionary(all.residents.flatMap { one in one.isolatedPorts.map { ($0, one.tag) } }) { first, _ in
            first
        }
        let stranger = IsolationTag.stranger.rawValue
        let tagging: [String] = byUser("as") + callerRules
        // Other firewalls give the bits of a packet's mark meanings of their own.
        let unmarking = rule(over: all.callers.map { "\($0.packetMark)" }) { "meta mark \($0) meta mark set 0" }
        let starting: [String] = exceptTunnel + ["ct state new jump from_process"] + unmarking
        let ownChains: [FilterChain] = [
            FilterChain("as_\(stranger)", [Self.marking(stranger)]),
            FilterChain(
                "ports",
                // A file may declare the port of a service that listens only on loopback, such as the machine's resolver.
                (all.place == nil ? [] : ["ip daddr 127.0.0.0/8 return", "ip6 daddr ::1 return"]) + guestRules
                    + rule(over: ports.map { "\($0.element) : jump port_of_\($1.rawValue)" }) {
                        "meta l4proto . th dport vmap \($0)"
                    }),
            FilterChain("from_process", [Self.onlyStarts] + tagging + [checkPorts]),
            FilterChain("from_elsewhere", [Self.onlyStarts, "iif != lo jump caller", checkPorts]),
            FilterChain("caller", ["\(all.isBridge("iif")) goto from_container", "goto from_node"]),
            FilterChain(
                "walls_output", hook: "filter hook output priority -150",
                starting
                    + (byUser("user_of") + cut([FilterRules.checkingCookie])).map { "\(isAnswer) \($0)" }),
            FilterChain(
                "walls_in", hook: "filter hook prerouting priority -160",
                exceptTunnel + [
                    "ct state new jump from_elsewhere", "\(isAnswer) \(all.isBridge("iif")) jump container_answers",
                ]),
            // A call to a name's virtual address is translated to a port of this node only after the chains above. So check
            // the ports again at the hook `input`.
            FilterChain(
                "walls_input", hook: "filter hook input priority -160", ["ct state new \(Self.isTagged) jump ports"]),
        ]
        return tags.flatMap(chains) + containerChains + nodeChains + ownChains
    }

    /// A call that the node makes for an organisation counts as one of its components'.
    private var callerRules: [String] {
        let byGroup = all.callers.map { "\($0.group) : jump as_\($0.tag.rawValue)" }
        let byMark = all.callers.map { "\($0.packetMark) : jump as_\($0.tag.rawValue)" }
        return rule(over: byGroup) { "meta skgid vmap \($0)" } + rule(over: byMark) { "meta mark vmap \($0)" }
    }

    /// A guest's connection to a port that it may call takes the owner's tag, so that its answers pass too.
    private var guestRules: [String] {
        all.residents.flatMap { resident in
            let ports = (resident.guests?.ports ?? []).compactMap { resident.numbers[$0] }.map(String.init)
            return (resident.guests?.organisations ?? []).flatMap { guest in
                rule(over: ports) {
                    "ct mark & 0xffff == \(IsolationTag(organisation: guest).rawValue) tcp dport \($0) goto guest_of_\(resident.tag.rawValue)"
                }
            }
        }.sorted()
    }

    private func chains(of tag: IsolationTag) -> [FilterChain] {
        let number = tag.rawValue
        let isOwn = "ct mark & 0xffff == \(number) return"
        return [
            .init("as_\(number)", [Self.marking(number)]),
            .init(
                "port_of_\(number)",
                [isOwn, "update @\(Self.byPort) { ct mark . th dport }"]
                    + cut(["meta l4proto tcp reject with tcp reset", "reject"])),
            .init(
                "user_of_\(number)",
                [isOwn, "update @\(Self.byUser) { ct mark . meta skuid }"] + cut(FilterRules.refusingAnswer)),
            // The bridge's table cannot see connection marks, so a guest's packet also gets the flag in its own mark, by
            // which that table accepts it.
            .init(
                "guest_of_\(number)",
                [Self.marking(number), "\(all.isBridge("iif")) meta mark set meta mark | \(Self.flag)"]),
            .init("container_of_\(number)", [isOwn, "goto container_crossed"]),
        ]
    }

    private var containerChains: [FilterChain] {
        func byPrefix(_ action: String) -> [String] {
            rule(over: tags.map { "\(MACPrefix($0)) : goto \(action)_\($0.rawValue)" }) {
                "\(FilterRules.sourcePrefix) vmap \($0)"
            }
        }
        let hasMetadata = "\(FilterRules.sourcePrefix) == \(MACPrefix.metadata)"
        return [
            // Containers with the metadata prefix stay untagged. They have raw sockets and could forge their packets, so a
            // tag would not confine them.
            .init(
                "from_container",
                ["\(hasMetadata) return"] + byPrefix("as") + ["goto as_\(IsolationTag.stranger.rawValue)"]),
            .init(
                "container_answers",
                byPrefix("container_of") + withMetadata.map { "ct mark & 0xffff == \($0.rawValue) return" }
                    + ["\(hasMetadata) goto container_crossed"]),
            .init("container_crossed", ["update @\(Self.byContainer) { ct mark . ether saddr }"] + cut(["drop"])),
        ]
    }

    /// The tag travels in a field that the first packet of a connection does not need.
    private var nodeChains: [FilterChain] {
        guard let own = all.place?.address, !all.nodes.isEmpty else { return [.init("from_node", [])] }
        // The kernel does not write the whole flow label, which begins within a byte.
        let field = own.isSix ? "@nh,16,16" : "ip id"
        // Debian 12's nftables cannot copy a field into the mark at once.
        let copying = (0..<16).map { "\(field) & \(1 << $0) != 0 ct mark set ct mark | \(1 << $0)" }
        let reading =
            [
                "\(own.family) daddr != \(own) goto as_\(IsolationTag.stranger.rawValue)", "\(field) 0 return",
                Self.marking(0),
            ]
            + copying
        let writing = (tags + [.stranger]).map { "ct mark & 0xffff == \($0.rawValue) \(field) set \($0.rawValue)" }
        return [
            .init(
                "from_node", rule(over: all.taggers.map(\.description)) { "\(own.family) saddr \($0) goto read_tag" }),
            .init("read_tag", reading),
            // A node reads tags only from the addresses that it knows, and a component may choose another source.
            .init(
                "walls_source", hook: "nat hook postrouting priority 81",
                cut(
                    rule(over: all.nodes.map(\.description)) {
                        "\(Self.isTagged) \(own.family) daddr \($0) \(own.family) saddr != \(own) snat \(own.family) to \(own)"
                    })),
            .init("write_tag", ["\(field) set 0", "ct mark & \(Self.flag) == 0 return"] + writing),
            .init(
                "walls_out", hook: "filter hook postrouting priority 190",
                exceptTunnel
                    + rule(over: all.nodes.map(\.description)) {
                        "ct state new meta l4proto { tcp, udp } \(own.family) daddr \($0) jump write_tag"
                    }),
        ]
    }

    /// Frames between two containers of a bridge need not pass the chains above, and have no connection to mark.
    var bridgeChains: [FilterChain] {
        guard all.residents.contains(where: \.isOnBridge) else { return [] }
        let destination = "ether daddr & ff:ff:ff:00:00:00"
        let allowed = tags.map { tag in
            let own = [MACPrefix(tag)] + (withMetadata.contains(tag) ? [.metadata] : [])
            let list = own.map(\.description).joined(separator: ", ")
            return "\(FilterRules.sourcePrefix) { \(list) } \(destination) { \(list) } accept"
        }
        let isolatedPrefixes = tags.map(MACPrefix.init) + [.metadata]
        let rules =
            ["ether type arp accept", "tcp flags & (syn | ack) != syn accept", "meta mark & \(Self.flag) != 0 accept"]
            + allowed
            + rule(over: isolatedPrefixes.map(\.description)) {
                "meta l4proto { tcp, udp } \(destination) \($0) goto crossed"
            }
        return [
            .init("crossed", ["update @\(Self.byFrame) { ether saddr . ether daddr }"] + cut(["drop"])),
            .init("walls_forward", hook: "filter hook forward priority -210", rules),
        ]
    }
}
