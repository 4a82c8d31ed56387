import LaunchModel
import LocalNode

/// The routes to the containers of the nodes that share an assembly with this one.
struct OverlayPlan: Hashable, Sendable {
    /// The facts about the interface that are not in the store.
    struct Interface: Hashable, Sendable {
        var name: String
        /// VXLAN's network identifier. A stranger who forges a node's address would have to guess it.
        var identifier: UInt32
        /// The machine's other networks, which no route of ours may hide.
        var otherNetworks: [IPRange] = []
        /// Whether it could not be brought up. A component may hold its port, and must not get the peers' packets.
        var isDown = false
    }

    struct Peer: Hashable, Sendable {
        var host: IPAddress
        var subnet: ContainerSubnet
        /// Whether a container of a shared assembly runs there. Such a node forwards packets, so it can answer a probe.
        var hasContainers = false
    }

    /// With VXLAN's headers, a packet fits into WireGuard's tunnel.
    static let mtu = 1230

    let interface: Interface
    let own: ContainerSubnet
    /// The node's address, unless it is behind NAT.
    let source: IPAddress?
    /// By name.
    private(set) var peers: [String: Peer] = [:]
    /// The subnets that the machine's other networks overlap.
    private(set) var hidden: Set<ContainerSubnet> = []
    /// For each assembly, its containers here and the subnets of its other nodes.
    private(set) var admissions: [String: Admission] = [:]

    struct Admission: Hashable, Sendable {
        var containers: Set<IPAddress> = []
        var callers: Set<ContainerSubnet> = []
    }

    /// Returns nil for a node without a subnet.
    init?(_ state: NameState, on node: NameRules.Node, interface: Interface) {
        guard let own = state.subnets?[node.name] else { return nil }
        self.interface = interface
        self.own = own
        let records = state.own
        let host = records.sorted { $0.key < $1.key }.compactMap { $0.value.nodes?[node.name] }.first.flatMap(
            state.address)
        source = host.flatMap { node.localAddresses.contains($0) ? $0 : nil }
        for (assembly, record) in records.sorted(by: { $0.key < $1.key }) {
            let serving = Set(record.components.flatMap(\.targets).filter { $0.isOnBridge == true }.map(\.node))
            for (name, text) in record.nodes ?? [:] where name != node.name {
                guard let subnet = state.subnets?[name], subnet != own, let host = state.address(ofHost: text),
                    node.mayCall(host), !node.localAddresses.contains(host)
                else { continue }
                let overlapping = [own, subnet].filter { !interface.isFree($0) }
                hidden.formUnion(overlapping)
                guard overlapping.isEmpty else { continue }
                let hasContainers = peers[name]?.hasContainers == true || serving.contains(name)
                peers[name] = Peer(host: host, subnet: subnet, hasContainers: hasContainers)
                admissions[assembly, default: Admission()].callers.insert(subnet)
            }
        }
        for (instance, member) in state.members {
            let component = records[instance.assembly]?.components.first { $0.name == instance.component }
            guard component?.networks != nil, let address = member.seat?.address, own.containers.contains(address)
            else {
                continue
            }
            admissions[instance.assembly]?.containers.insert(address)
        }
    }

    /// Returns a container's address if it is one that its node can have. A worker has reported it.
    func address(_ text: String?, on node: String) -> IPAddress? {
        text.flatMap { IPAddress($0) }.flatMap { peers[node]?.subnet.containers.contains($0) == true ? $0 : nil }
    }

    // MARK: The interface

    /// Only a new interface can have other values of these.
    var device: [String] {
        ["address", own.macAddress, "mtu", "\(Self.mtu)", "type", "vxlan", "id", "\(interface.identifier)"]
            + ["dstport", "\(ContainerSubnet.port)", "nolearning"] + (source.map { ["local", "\($0)"] } ?? [])
    }

    /// The input of `ip -batch` that makes the routes right.
    ///
    /// - Parameter present: the subnets that the interface has routes to.
    func routes(replacing present: Set<ContainerSubnet>) -> [String] {
        let (device, wanted) = ("dev \(interface.name)", Set(peers.values.map(\.subnet)))
        // podman makes no network for a subnet in which an interface has an address, so the node's own is only a route.
        return ["link set \(interface.name) up", "route replace local \(own.link) \(device) protocol kernel"]
            + present.subtracting(wanted).sorted().flatMap { ["route del \($0) \(device)"] }
            + wanted.sorted().flatMap { subnet in
                [
                    "neighbour replace \(subnet.link) lladdr \(subnet.macAddress) \(device) nud permanent",
                    "route replace \(subnet) via \(subnet.link) \(device) onlink src \(own.link) protocol kernel",
                ]
            }
    }

    /// The input of `bridge -batch` that names each peer's machine. An entry without a route does no harm.
    var destinations: [String] {
        peers.values.sorted { $0.subnet < $1.subnet }.map {
            "fdb replace \($0.subnet.macAddress) dev \(interface.name) dst \($0.host) self permanent"
        }
    }
}

extension OverlayPlan.Interface {
    func isFree(_ subnet: ContainerSubnet) -> Bool { !otherNetworks.contains(where: subnet.range.overlaps) }
}

extension ContainerSubnet {
    /// The address of its node's VXLAN interface. It follows from the subnet, so no node need learn it.
    fileprivate var macAddress: String {
        "0e:67:"
            + [24, 16, 8, 0].map { String(256 + range.first.bits >> $0 & 255, radix: 16).dropFirst() }.joined(
                separator: ":")
    }
}
