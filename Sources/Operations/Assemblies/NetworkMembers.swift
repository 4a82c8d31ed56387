import LaunchModel
import Scheduler

extension [Member] {
    /// Returns the further instances that go along when these leave a node, because of a shared network.
    func networkPartners(on node: String, in specification: AssemblySpecification, _ dryRun: DryRun) -> [Member] {
        var all = self
        var seen = Set(map(\.instance))
        var next = 0
        while next < all.count {
            let (instance, component) = (all[next].instance, all[next].component)
            next += 1
            var tied = specification.networkGroup(of: component).map { (instance.sibling(in: $0.name), $0) }
            for other in next > count ? specification.volumeGroup(of: component) : [] {
                tied += (0..<Swift.max(0, other.count)).map {
                    (InstanceID(assembly: instance.assembly, component: other.name, index: $0), other)
                }
            }
            for (id, other) in tied where id.index < other.count && seen.insert(id).inserted {
                guard let held = dryRun.assignedInstances(of: id).last, held.node == node, !held.isCompleted else {
                    continue
                }
                all.append(Member(instance: id, component: other, token: held.token))
            }
        }
        return Array(all.dropFirst(count))
    }
}
