import Containers
import EtcdClient
import Isolation
import LaunchModel
import LocalNode

/// The addresses by which a node tells the internet from the cluster, for previews and for their builds.
struct InternetBounds: Record {
    /// No public service has an address here. The last range has the addresses of names too.
    private static let reservedRanges = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "198.18.0.0/15", "224.0.0.0/3"]
    private static let patience = Duration.seconds(5)

    /// The IPv4 addresses of all nodes, by their names.
    var nodes: [String: IPAddress] = [:]
    /// The DNS servers that this node's containers get. They may have private addresses.
    var resolvers: Set<IPAddress> = []
    /// The addresses of metadata services.
    var closed: Set<IPAddress> = []

    /// Reads the nodes from the store, and the rest from the machine.
    ///
    /// - Parameter last: a node whose host name cannot be looked up keeps its address from there.
    static func read(_ context: NodeContext, after last: InternetBounds?) async throws -> InternetBounds {
        let stored = try await context.client.get(.prefix(Keys.nodes), timeout: patience)
        var found: [String: String] = [:]
        for entry in stored.kvs {
            guard case .node(let name) = StoreKey(key: entry.key), let record = try? NodeRecord(json: entry.value)
            else { continue }
            found[name] = record.address
        }
        let hosts = found
        let closedAddresses: [String] = context.configuration.closedAddresses
        return try await blocking { () -> InternetBounds in
            var bounds = InternetBounds()
            for (name, host) in hosts {
                let address: IPAddress? = IPAddress(host) ?? IPAddress(resolving: host)
                bounds.nodes[name] = address ?? last?.nodes[name]
            }
            bounds.resolvers = Set(ResolverFile.ofNode().servers.compactMap { IPAddress($0) })
            bounds.closed = Set(closedAddresses.compactMap { IPAddress($0) })
            return bounds
        }
    }

    /// Returns the rules that end in a verdict for the packets to the internet and to DNS. They need the hook `prerouting`.
    func rules(verdict: String) -> [String] {
        // An admin may give the containers a range that is not private.
        let inner: [String] = [ContainerSubnet.bridgePrefix, ContainerSubnet.overlayPrefix] + Ruleset.engineBridges
        return rulesByAddress(
            verdict: verdict, and: ["fib daddr type unicast"] + inner.map { "fib daddr oifname != \"\($0)*\"" })
    }

    /// The same without a look at the node's routes, for a container's own network.
    ///
    /// - Parameter further: more matches for the packets to the internet.
    func rulesByAddress(verdict: String, and further: [String] = []) -> [String] {
        let ranges: [String] = Self.reservedRanges + Reach.privateRanges.filter { !$0.contains(":") }
        let addresses: [String] = closed.union(nodes.values).map(\.description)
        var matches: [String] = ["meta l4proto { tcp, udp, icmp }"]
        matches += rule(over: ranges) { "ip daddr != \($0)" }
        matches += rule(over: addresses) { "ip daddr != \($0)" }
        matches += further
        let toInternet = "\(matches.joined(separator: " ")) \(verdict)"
        let toResolvers: [String] = rule(over: resolvers.map(\.description)) {
            "ip daddr \($0) meta l4proto { tcp, udp } th dport 53 \(verdict)"
        }
        return toResolvers + [toInternet]
    }
}
