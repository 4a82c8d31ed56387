import LaunchModel

/// Everything apart from the packet filter that the rules of a node depend on.
struct HostFacts: Equatable, Sendable {
    /// A port of the node that the container engine leads to a container.
    struct Mapping: Hashable, Sendable {
        var port: NetworkPort
        /// nil for all addresses of the machine.
        var host: IPAddress?
        var container: IPAddress
        var inside: Int
    }

    struct Bridge: Hashable, Sendable {
        var name: String
        var subnet: IPRange
    }

    /// The ports at which programs on the machine's network listen.
    struct Listening: Equatable, Sendable {
        /// The ports of components, and of the engine, the gateway and the analytics.
        var ofCluster: Set<NetworkPort> = []
        var ofOwner: Set<NetworkPort> = []
    }

    /// The IPv4 address at which the outside finds published ports.
    var address: IPAddress?
    /// The names that the container engine's own bridge may have; empty without an engine of root's.
    var engineBridges: [String] = []
    /// The bridges of our containers that are up.
    var bridges: [Bridge] = []
    /// The running containers on bridges, and their ports.
    var containers: Set<IPAddress> = []
    var mappings: Set<Mapping> = []
    /// The ports of the containers on bridges, also of those that are about to start.
    var published: Set<NetworkPort> = []
    /// The declared ports of the components on the node's network.
    var declared: Set<NetworkPort> = []
    /// The interface that has the node's address.
    var uplink = ""
    /// The ports of gulp at which other nodes call this one, and those that the agent gives out.
    var nodePorts: [ClosedRange<Int>] = []
    /// The IP addresses of the other nodes; nil until the store has named them once.
    var nodes: [String]?
    /// Whether an interface of the containers' network is there.
    var usesSubnets = false
    /// False if the owner has switched masquerading off on the engine's own bridge.
    var engineMasquerades = true
    /// The ports of the agent, its queues and ingress, and those that it gives out. Containers may call them.
    var servicePorts: [ClosedRange<Int>] = []
    /// Empty on a machine without a firewall.
    var listening = Listening()

    var bridgeNames: [String] { [ContainerSubnet.bridgePrefix + "*"] + engineBridges }

    /// The addresses of loopback, the containers and the other nodes. A rule that admits only these opens no port to visitors.
    var insiders: AddressSet {
        let all: [String] = ["127.0.0.0/8", "::1"] + bridges.map { $0.subnet.description } + (nodes ?? [])
        return all.reduce(AddressSet()) { $0.union(AddressSet(of: $1)) }
    }

    func bridge(of container: IPAddress) -> Bridge? { bridges.first { $0.subnet.contains(container) } }
}

extension AddressSet {
    init(of address: some CustomStringConvertible) { self = AddressSet(addresses: address.description) ?? AddressSet() }
}
