import LaunchModel
import LocalNode

/// Everything that a node knows about names. It is saved, so that an agent can restart without the store.
struct NameState: Record {
    /// The latest run of an instance with names on this node.
    struct Member: Record {
        /// The name of the run's directory.
        var run: String
        var isContainer: Bool
        /// The ports at the node's address that only other components may call.
        var privatePorts: [NetworkPort] = []
        /// A container's own host name, which must keep leading to its own address.
        var hostname: String?
        /// Its further names that do so, in lower case; nil for none.
        var ownNames: [String]?
        /// Both are set for a container on a bridge, unless release 0.4 has started it.
        var seat: BridgeAttachment?
        var macAddress: String?
        /// The user of a run on the node's network, if that tells its calls from other organisations'.
        var user: UInt32?

        /// Whether a name leads to the container's own address, by a line that its engine has written.
        func isOwn(_ name: String) -> Bool { name == hostname || ownNames?.contains(name.lowercased()) == true }
    }

    /// By assembly.
    var records: [String: NameRecord] = [:]
    var members: [InstanceID: Member] = [:]
    /// The virtual address of each `COMPONENT.ASSEMBLY` that a member can see.
    private(set) var addresses: [String: IPAddress] = [:]
    /// The last answer for each node that is known by a host name.
    var resolved: [String: IPAddress] = [:]
    /// By node; nil in a state of release 0.4.
    var subnets: [String: ContainerSubnet]?
    /// The subnets of other nodes to which probes get through.
    var proved: Set<ContainerSubnet>?

    /// Takes an assembly's record from the store; nil if it has none.
    mutating func receive(_ record: NameRecord?, of assembly: String) {
        guard var record, Names.complaint(about: assembly) == nil else {
            records[assembly] = nil
            return
        }
        record.components.removeAll { Names.complaint(about: $0.name) != nil }
        let before = records[assembly]?.components ?? []
        let last = Dictionary(before.map { ($0.name, $0.targets) }) { first, _ in first }
        for (index, component) in record.components.enumerated() where component.isUnreported == true {
            record.components[index].targets = last[component.name] ?? []
        }
        records[assembly] = record
    }

    /// The records of the members' organisations, in the order of their assemblies.
    var visible: [(assembly: String, record: NameRecord)] {
        let organisations = Set(members.keys.compactMap { records[$0.assembly]?.organisation })
        return records.filter { organisations.contains($0.value.organisation) }.sorted { $0.key < $1.key }
            .map { ($0.key, $0.value) }
    }

    /// The state without the records that no member can see.
    var saved: NameState {
        var state = self
        state.records = Dictionary(visible.map { ($0.assembly, $0.record) }) { first, _ in first }
        let nodes = Set(own.values.flatMap { ($0.nodes ?? [:]).keys })
        state.subnets = subnets?.filter { nodes.contains($0.key) }
        return state
    }

    /// The records of the members' own assemblies.
    var own: [String: NameRecord] { members.keys.reduce(into: [:]) { $0[$1.assembly] = records[$1.assembly] } }

    /// The addresses of all nodes in the visible records, as these write them.
    var hosts: Set<String> {
        Set(
            visible.flatMap {
                $0.record.hosts + ($0.record.lostHosts ?? []) + $0.record.components.flatMap(\.targets).map(\.host)
            })
    }

    /// Gives each visible component an address. It follows from the name, so it is the same on all nodes and after a
    /// new launch, unless another component has it already.
    mutating func assignAddresses() {
        let names = visible.flatMap { assembly, record in record.components.map { "\($0.name).\(assembly)" } }
        let wanted = Set(names)
        addresses = addresses.filter { wanted.contains($0.key) }
        var used = Set(addresses.values)
        for name in names where addresses[name] == nil {
            var number = name.stableHash
            while addresses[name] == nil {
                let address = IPAddress(bits: UInt32(Naming.network) << 24 | number & 0xFF_FFFF)
                // Some programs refuse an address that ends like a network's or a broadcast's.
                if ![0, 255].contains(number & 255), used.insert(address).inserted { addresses[name] = address }
                number &+= 1
            }
        }
    }

    /// The names that the runs of an assembly's component see, their own first. The first of two equal names wins.
    func entries(for assembly: String, component caller: String) -> [HostsFile.Entry] {
        guard let own = records[assembly] else { return [] }
        let networks = own.components.first { $0.name == caller }?.networks
        let others = visible.filter { $0.assembly != assembly && $0.record.organisation == own.organisation }
        var seen: Set<String> = []
        var entries: [HostsFile.Entry] = []
        for (name, record) in [(assembly: assembly, record: own)] + others {
            for component in record.components where name != assembly || !own.separates(networks, from: component) {
                let full = "\(component.name).\(name)"
                let short = name == assembly ? [component.name] + (component.aliases ?? []) : []
                // A trial copy's settings still name the components of the originals.
                let copied: [String] = record.original.map { ["\(component.name).\($0)"] } ?? []
                let all: [String] = short + [full] + copied
                let names = all.filter { Names.isHostName($0) && seen.insert($0.lowercased()).inserted }
                if let address = addresses[full], !names.isEmpty {
                    entries.append(.init(address: address, names: names))
                }
            }
        }
        return entries
    }

    func address(ofHost host: String) -> IPAddress? { IPAddress(host) ?? resolved[host] }
}
