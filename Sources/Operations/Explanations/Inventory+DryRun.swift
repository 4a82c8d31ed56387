import EtcdClient
import LaunchModel
import Scheduler

extension Inventory {
    /// The ranges that a ``DryRun`` needs, besides those of the assemblies that it plans for.
    package static let clusterRanges: [KeyRange] = [
        Keys.nodes, Keys.agents, Keys.reports, Keys.volumes, Keys.drains, Keys.organisations,
    ].map {
        .prefix($0)
    }

    /// Hands the records to the engine's planner.
    var dryRun: DryRun { DryRun(clusterView, at: .now) }

    /// The records in the form that the planner reads.
    package var clusterView: ClusterView {
        var assemblies: [String: AssemblyView] = [:]
        for (name, stored) in specifications {
            var assembly = AssemblyView()
            assembly.specification = .readable(stored)
            assembly.wanted = wanted[name].map(StoreEntry.readable)
            assembly.record = states[name].map(StoreEntry.readable)
            assembly.steering = steerings[name].map(StoreEntry.readable)
            assemblies[name] = assembly
        }
        for (name, organisation) in organisations {
            var ownership = Ownership(organisation: organisation)
            ownership.trial = marks[name]
            assemblies[name, default: .init()].ownership = .init(ownership)
        }
        for (slot, note) in formerAssignments {
            assemblies[slot.instance.assembly, default: .init()].formerAssignments.set(
                slot.instance, slot.node, to: .init(note))
        }
        for (slot, stored) in assignments {
            assemblies[slot.instance.assembly, default: .init()].assignments.set(
                slot.instance, slot.node, to: .readable(stored))
        }
        for (slot, report) in reports {
            assemblies[slot.instance.assembly, default: .init()].reports.set(
                slot.instance, slot.node, to: .init(report))
        }
        for (node, records) in volumes {
            for (id, record) in records where !isDoomed(id, on: node) && !foreignKeys.contains(Keys.volume(node, id)) {
                assemblies[id.instance.assembly, default: .init()].volumes.set(id, node, to: .init(record))
            }
        }
        var view = ClusterView(
            revision: revision, nodes: nodes.mapValues(StoreEntry.readable), alive: presences.mapValues { .init($0) },
            drains: Set(drains.keys), assemblies: assemblies, rules: rules.mapValues(StoreEntry.readable))
        view.admissions = admissions
        return view
    }
}
