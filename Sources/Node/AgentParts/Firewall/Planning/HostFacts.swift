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
    /// The ports at which other nodes call this one.
    var nodePorts: [ClosedRange<Int>] = []
    /// The IP addresses of the other nodes; nil until the store has named them once.
    var nodes: [String]?
    /// Whether an interface of the containers' network is there.
    var usesSubnets = false
    /// False if the owner has switched masquerading off on the engine's own bridge.
    var engineMasquerades = true
    /// The ports of the agent, its queues, the door and the components, which containers may call at this node.
    var servicePorts: [ClosedRange<Int>] = []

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
