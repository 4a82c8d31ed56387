import LaunchModel

/// The changes that leave each node with a subnet for its containers. It does no I/O.
///
/// A node keeps its subnet for as long as the store has its record. Its report can only rule subnets out for new nodes, so
/// a stolen worker gets none that is another's, and takes none away.
struct SubnetPlan: Equatable {
    private(set) var given: [String: ContainerSubnet] = [:]
    private(set) var released: [String] = []
    /// The nodes for which the ranges have no subnet left.
    private(set) var unserved: [String] = []

    /// - Parameters:
    ///   - nodes: nil for a record that cannot be read.
    ///   - ranges: a subnet outside them is replaced.
    init(nodes: [String: NodeRecord?], present: [String: ContainerSubnet], ranges: [IPRange]) {
        let kept = present.filter { node, subnet in
            nodes[node] != nil && ranges.contains { $0.contains(subnet.gateway) }
        }
        let waiting = nodes.filter { kept[$0.key] == nil && $0.value?.addresses != nil }.keys.sorted()
        if !waiting.isEmpty, !ranges.isEmpty {
            var free = Self.candidates(in: ranges, besides: Set(present.values))
            let inUse = Set(nodes.values.flatMap(Self.networks)).filter { one in ranges.contains(where: one.overlaps) }
            var clear = free.filter { subnet in !inUse.contains(where: subnet.range.overlaps) }[...]
            for node in waiting {
                let own = Self.networks(of: nodes[node] ?? nil)
                // One node that reports all ranges as its own networks must not leave the others without subnets. So a
                // subnet may be given although another node claims it; that node does not route it.
                guard let subnet = clear.popFirst() ?? free.first(where: { !own.contains(where: $0.range.overlaps) })
                else {
                    unserved.append(node)
                    continue
                }
                given[node] = subnet
                free.removeAll { $0 == subnet }
            }
        }
        released = present.keys.filter { kept[$0] == nil && given[$0] == nil }.sorted()
    }

    /// The subnets after the last taken one come first, so that a new node seldom gets a forgotten node's.
    private static func candidates(in ranges: [IPRange], besides taken: Set<ContainerSubnet>) -> [ContainerSubnet] {
        var seen: Set<ContainerSubnet> = []
        let all = ranges.flatMap { stride(from: $0.first.bits, through: $0.last.bits, by: 256) }
            .map { ContainerSubnet(around: IPAddress(bits: $0)) }.filter { seen.insert($0).inserted }
        let start = all.lastIndex(where: taken.contains) ?? 0
        return (all[start...] + all[..<start]).filter { !taken.contains($0) }
    }

    /// A cloud may give a machine a single address, whose neighbours it reaches by the default route.
    private static func networks(of node: NodeRecord?) -> [IPRange] {
        let routed = (node?.addresses?.networks ?? []).prefix(AddressReport.longestList).compactMap { IPRange($0) }
        return routed + (node.flatMap { IPAddress($0.address) }.map { [IPRange(around: $0, prefix: 16)] } ?? [])
    }
}
