import LaunchModel
import Scheduler

/// The instances of one assembly that the engine's planner cannot place for lack of a fitting node.
struct Waiting {
    struct Instance {
        var id: InstanceID
        var component: ComponentSpecification
        /// The node that has its volumes.
        var pin: String?
        /// The nodes that it is on, and must leave.
        var present: Set<String> = []
        /// It cannot start there, because the disk is full.
        var lacksSpace = false
    }

    let specification: AssemblySpecification
    /// A launch is placed whole or not at all.
    let isLaunch: Bool
    /// In the order in which the planner places them.
    private(set) var instances: [Instance] = []

    /// Returns nil if no machine would help the assembly.
    init?(_ name: String, in dryRun: DryRun) {
        guard let assembly = dryRun.view.assemblies[name], let stored = assembly.specification?.value else {
            return nil
        }
        let findings = dryRun.findings(of: name)
        guard findings.placementRefusals.values.contains(where: \.cause.isForLackOfNode) else { return nil }
        specification = stored.steered(by: assembly.currentSteering).withOpenRuns(of: assembly.currentRecord)
        isLaunch = assembly.assignments.isEmpty && assembly.currentRecord?.lastRevisionThatRan == nil
        if isLaunch, !findings.refusals.values.allSatisfy(\.isForLackOfNode) { return nil }

        var moving: [Instance] = []
        var new: [Instance] = []
        for component in specification.components {
            for index in 0..<max(0, component.count) {
                let id = InstanceID(assembly: name, component: component.name, index: index)
                let refusal = findings.refusals[id] ?? findings.blockers[id]
                if let nodes = assembly.assignments[id]?.keys {
                    guard refusal?.isForLackOfNode == true else { continue }
                    let lacksSpace = [.outOfDiskSpace, .outOfInodes].contains { refusal?.first($0) != nil }
                    moving.append(Instance(id: id, component: component, present: Set(nodes), lacksSpace: lacksSpace))
                } else if assembly.wanted?.value?.state == .running, refusal?.isForLackOfNode != false {
                    // A refusal for lack of a node shows that an order has freed the instance from its volumes.
                    let pin = refusal == nil ? assembly.volumes(of: id, component).max { $0 < $1 }?.node : nil
                    new.append(Instance(id: id, component: component, pin: pin))
                }
            }
        }
        instances = moving + new.filter { $0.pin != nil } + new.filter { $0.pin == nil }
    }

    var hasPlaceRules: Bool { specification.policies?.contains { $0.place != nil } == true }

    /// Whether a node's own capacity alone decides if it takes the instance.
    func isIndependent(_ instance: Instance) -> Bool {
        !hasPlaceRules && instance.pin == nil && instance.present.isEmpty
            && instance.component.requirements.machine == nil
    }

    /// Drops the new instances that pass the organisation's quota, and adds the others to `used`.
    ///
    /// The planner charges an instance only when it has a node, so it lets any number of waiting ones pass.
    mutating func keep(within quota: Quota, used: inout Usage, dryRun: DryRun) {
        var machines = Set(
            specification.instances.flatMap(dryRun.assignedInstances).compactMap {
                Reservation(of: $0.instance, $0.component)
            })
        var total = used
        var allowed: [Instance] = []
        for instance in instances {
            var more = instance.present.isEmpty ? Usage(ofInstance: instance.component.requirements.resources) : Usage()
            let machine = Reservation(of: instance.id, instance.component)
            if let machine, !machines.contains(machine) { more.machines = 1 }
            guard quota.refusal(of: more, beside: total, organisation: "") == nil else { continue }
            if let machine { machines.insert(machine) }
            total += more
            allowed.append(instance)
        }
        instances = isLaunch && allowed.count < instances.count ? [] : allowed
        if !instances.isEmpty { used = total }
    }

    /// Whether an assembly is worth a round of the planner. One that is placed and at rest is not, and no trial copy is.
    static func isPossible(for assembly: AssemblyView, in view: ClusterView) -> Bool {
        guard let specification = assembly.specification?.value, let wanted = assembly.wanted?.value,
            wanted.state != .destroyed, TrialID(ofAssembly: specification.name) == nil
        else { return false }
        let record = assembly.currentRecord
        if record?.state == .destroying || record?.state == .destroyed { return false }
        let mustMove = assembly.assignments.values.contains { nodes in
            nodes.keys.contains {
                view.alive[$0] == nil || view.drains.contains($0) || view.nodes[$0]?.value?.fullDisk != nil
            }
        }
        if mustMove || wanted.state == .stopped { return mustMove }
        guard let record, record.state == .running, record.rollout == nil, wanted.moves?.isEmpty != false,
            record.revision ?? 1 == specification.revisionNumber
        else { return true }
        return specification.steered(by: assembly.currentSteering).withOpenRuns(of: record).instances.contains {
            assembly.assignments[$0] == nil
        }
    }
}
