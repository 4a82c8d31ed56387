import LaunchModel
import LocalNode

/// The two tables of nftables around a node's trials: one for routed packets, and one for the frames within a bridge.
///
/// They list what a copy may call, and judge each of its packets before any address is translated. A copy answers only
/// on connections that have a bit in their mark, which its own trial's calls and root's get, and for a preview the ingress
/// nodes'.
///
/// A copy's container has a ``PacketLock``, which only the bridge's table opens. Its packets then have a TTL of 1, which only
/// the other table raises.
struct TrialRules {
    /// The set in which the kernel notes the sources of refused calls.
    static let refusedSet = "refused"

    private static let bit = "0x08000000"
    private static let marking = "ct mark set ct mark | \(bit)"
    private static let source = "ether saddr & ff:ff:ff:00:00:00"
    private static let destination = "ether daddr & ff:ff:ff:00:00:00"

    let members: TrialMembers
    /// The agent's ports for the queues, events and archives of copies. Production's URLs name other ones.
    let servicePorts: [Int]

    /// The input of `nft -f` that replaces the rules in one transaction. Without a member it deletes the tables.
    func script(table: String) -> String {
        guard !members.trials.isEmpty else {
            return NameRules.removal(of: table) + NameRules.removal(of: table, family: "bridge")
        }
        // A flush keeps the elements of the set.
        var lines = ["table inet \(table)", "flush table inet \(table)", "table inet \(table) {"]
        lines.append("set \(Self.refusedSet) { type ether_addr; flags dynamic, timeout; timeout 10m; size 4096; }")
        lines += chains.flatMap(\.lines)
        lines.append("}\n")
        let unlocking = PacketLock.unlocking(members.trials.map { MACPrefix(trial: $0) })
        return lines.joined(separator: "\n") + NameRules.replacing(table, family: "bridge", unlocking + [bridgeChain])
    }

    /// Returns the MAC addresses in the output of `nft list set`.
    static func sources(inListing listing: String) -> [String] {
        let words = listing.split { !$0.isHexDigit && $0 != ":" }.map { String($0) }
        return words.filter { MACPrefix(of: $0) != nil }
    }

    /// Returns whether the output of `nft list table` has the isolation rules of each trial. A saved ruleset may have older
    /// ones.
    static func covers(_ trials: [TrialID], inListing listing: String) -> Bool {
        trials.allSatisfy { listing.contains(label(of: $0)) }
    }

    private static func label(of trial: TrialID) -> String { "comment \"trial \(trial)\"" }

    private var chains: [FilterChain] {
        var ofTrials: [FilterChain] = []
        var arriving: [String] = []
        // A flush leaves the chains, so their names must not grow in number with the trials that have ever been here.
        for (index, trial) in members.trials.enumerated() {
            ofTrials.append(FilterChain("from_\(index)", rules(from: trial)))
            // Routers and container engines choose addresses with the same first byte, so only a whole prefix counts.
            let isFrom = "meta iifkind \"bridge\" \(Self.source) == \(MACPrefix(trial: trial))"
            arriving.append("\(isFrom) goto from_\(index) \(Self.label(of: trial))")
        }
        arriving += rulesFromNodes(toPreviews: "goto allowed_call")
        arriving += rules(toCopiesFrom: "iif != lo")
        var starting: [String] = rulesFromProcesses(toPreviews: "goto allowed_call")
        starting += rules(toCopiesFrom: "meta skuid != 0")
        let counting = "ct state new meta l4proto { tcp, udp } update @\(Self.refusedSet) { ether saddr }"
        let shared = [
            FilterChain("allowed_call", ["\(Self.marking) accept"]),
            FilterChain("refuse", ["meta l4proto tcp reject with tcp reset", "reject"]),
            // Announcements to the whole bridge, and late packets of an ended connection, are no calls.
            FilterChain(
                "refused_call",
                ["meta pkttype { broadcast, multicast } drop", "ct state invalid drop", counting, "goto refuse"]),
        ]
        // Health checks and the container engine's proxy call as root.
        let byRoot = "ct state new meta oifkind \"bridge\" meta skuid 0 \(Self.marking)"
        let hooked = [
            FilterChain("trials_in", hook: "filter hook prerouting priority -170", arriving),
            FilterChain("trials_output", hook: "filter hook output priority -170", starting),
            FilterChain("trials_out", hook: "filter hook postrouting priority 0", [byRoot]),
        ]
        return shared + ofTrials + hooked + chainsAgainstComponents
    }

    /// A component also calls from a node's address, and so could bypass the password that ingress asks for. If network
    /// isolation tags its connections, at the priorities -160 and -150, they can be told from those of an ingress node.
    private var chainsAgainstComponents: [FilterChain] {
        let refusal = "ct mark & \(IsolatedCaller.tagFlag) != 0 goto refuse"
        let all: [FilterChain] = [
            FilterChain(
                "previews_in", hook: "filter hook prerouting priority -155", rulesFromNodes(toPreviews: refusal)),
            FilterChain(
                "previews_output", hook: "filter hook output priority -145", rulesFromProcesses(toPreviews: refusal)),
        ]
        return all.filter { !$0.rules.isEmpty }
    }

    /// Returns the rule for new connections to the previews' TCP ports at this node; none without such a port.
    private func rulesFromProcesses(toPreviews action: String) -> [String] {
        var ports: [String] = []
        for member in members.all.values where member.isServed == true {
            for port in member.ports where !port.isUDP { ports.append("\(port.number)") }
        }
        return rule(over: ports) { "ct state new tcp dport \($0) fib daddr type local \(action)" }
    }

    /// The same for the connections that come from a node's address.
    private func rulesFromNodes(toPreviews action: String) -> [String] {
        let nodes: [String: IPAddress] = members.bounds?.nodes ?? [:]
        let addresses: [String] = nodes.values.map(\.description)
        var all: [String] = []
        for rest in rulesFromProcesses(toPreviews: action) {
            all += rule(over: addresses) { "ip saddr \($0) \(rest)" }
        }
        return all
    }

    private func rules(from trial: TrialID) -> [String] {
        let own = members.members(of: trial).sorted { $0.key < $1.key }
        var ports: [String] = []
        var addresses: [String] = []
        var toStore: [String] = []
        var withInternet: [String] = []
        for (instance, member) in own {
            ports += member.ports.map(\.element)
            addresses += member.names.map(\.description)
            if let address = member.address { addresses.append(address.description) }
            guard let source = members.source(of: instance) else { continue }
            if member.hasInternet == true { withInternet.append(source) }
            let endpoints: [String] = member.store.map { "\($0.address) . \($0.port)" }
            toStore += rule(over: endpoints) {
                "\(AccessGroup.source) == \(source) ip daddr . tcp dport \($0) goto allowed_call"
            }
        }
        var all = ["ip ttl set 64", "ct direction reply ct mark & \(Self.bit) != 0 accept", "ct direction reply drop"]
        all += rule(over: ports) { "fib daddr type local meta l4proto . th dport \($0) goto allowed_call" }
        all += rule(over: addresses) { "ip daddr \($0) goto allowed_call" }
        all += rule(over: servicePorts.map { "\($0)" }) { "fib daddr type local tcp dport \($0) goto allowed_call" }
        all += toStore
        for rest in members.bounds?.rules(verdict: "goto allowed_call") ?? [] {
            all += rule(over: withInternet) { "\(AccessGroup.source) \($0) \(rest)" }
        }
        return all + ["goto refused_call"]
    }

    /// Returns the rules that refuse new connections to any copy.
    private func rules(toCopiesFrom callers: String) -> [String] {
        let ports: [String] = members.all.values.flatMap { $0.ports.map(\.element) }
        let addresses: [String] = members.all.values.compactMap { $0.address?.description }
        let start = "ct state new \(callers)"
        let toPorts = rule(over: ports) { "\(start) meta l4proto . th dport \($0) fib daddr type local goto refuse" }
        return toPorts + rule(over: addresses) { "\(start) ip daddr \($0) goto refuse" }
    }

    /// Frames between two containers of a bridge need not pass the other table.
    private var bridgeChain: FilterChain {
        var all = ["ether type arp accept"]
        for trial in members.trials {
            let prefix = MACPrefix(trial: trial)
            let isFrom = "\(Self.source) == \(prefix)"
            let isTo = "\(Self.destination) == \(prefix)"
            all += ["\(isFrom) \(isTo) accept", "\(isFrom) drop", "\(isTo) drop"]
        }
        return FilterChain("trials_forward", hook: "filter hook forward priority -230", all)
    }
}
