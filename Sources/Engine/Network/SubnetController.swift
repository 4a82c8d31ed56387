import EtcdClient
import LaunchModel
import Scheduler

/// Writes the ``SubnetPlan``. Only the leading engine writes subnets, so it reads them once.
struct SubnetController {
    /// Says that the ranges have no subnet left.
    struct Shortage: Error, CustomStringConvertible {
        let description: String
    }

    /// A transaction stays well below the store's limit.
    private static let mostChanges = 64

    private let leading: Leading
    private let ranges: [IPRange]
    /// nil while the store may have others.
    private var present: [String: ContainerSubnet]?

    init(leading: Leading, ranges: [IPRange]) {
        self.leading = leading
        self.ranges = ranges
    }

    /// Returns whether more is to do.
    mutating func work(on view: ClusterView) async throws -> Bool {
        // A cluster in which no node can use a subnet costs no read.
        guard present != nil || view.nodes.values.contains(where: { $0.value?.addresses != nil }) else { return false }
        var subnets = if let present { present } else { try await read() }
        present = subnets
        let plan = SubnetPlan(nodes: view.nodes.mapValues(\.value), present: subnets, ranges: ranges)
        let changes: [(node: String, subnet: ContainerSubnet?)] =
            plan.released.map { ($0, nil) } + plan.given.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        if !changes.isEmpty {
            present = nil
            let some = changes.prefix(Self.mostChanges)
            let writing = Transaction.if(leading.condition).then(
                some.map { node, subnet in
                    subnet.map { .put(Keys.subnet(of: node), $0.json) } ?? .delete(.key(Keys.subnet(of: node)))
                })
            guard try await leading.client.commit(writing).succeeded else { return false }
            for (node, subnet) in some { subnets[node] = subnet }
            present = subnets
        }
        if changes.count > Self.mostChanges { return true }
        guard let node = plan.unserved.first else { return false }
        let all = ranges.map(\.description).joined(separator: ", ")
        throw Shortage(
            description:
                "\(all) have no subnet left that \(node) does not use; name other ranges in MEGAMD_CONTAINER_RANGES")
    }

    private func read() async throws -> [String: ContainerSubnet] {
        try await leading.client.get(.prefix(Keys.subnets)).kvs.reduce(into: [:]) { subnets, stored in
            subnets[String(stored.keyText.dropFirst(Keys.subnets.count))] = try? ContainerSubnet(json: stored.value)
        }
    }
}
