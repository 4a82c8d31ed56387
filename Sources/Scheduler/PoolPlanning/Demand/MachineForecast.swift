import CloudModel
import LaunchModel
import Scheduler

/// The machines that waiting instances need, or why no pool makes them. The engine acts on it, and `megam plan` and
/// `megam why` show it.
///
/// It has no rules of placement of its own: it asks the engine's planner who waits, and `Placement` what would fit.
package struct MachineForecast: Sendable, Hashable {
    package struct NewMachine: Sendable, Hashable {
        package var pool: String
        package var zone: String?
        package var reservation: Reservation?
        /// The first instance that needs it.
        package var instance: InstanceID
    }

    /// The need of one assembly.
    package struct Need: Sendable, Hashable {
        /// The machines to make. A launch gets none unless all of its instances then fit.
        package var machines: [NewMachine] = []
        /// The machines under way on which its instances would run.
        package var awaited: [String] = []
        /// The first instance for which no pool makes a machine.
        package var refused: InstanceID?
        /// Each pool's reason against that instance. Without one, the errors of the clouds that are to make the machines.
        package var obstacles: [PoolReason] = []
        /// The present nodes on which its waiting instances would run.
        var nodes: Set<String> = []
        var unplaced = 0
        /// An instance waits because its node is unreachable, and that node may be back in a moment.
        var isRescue = false
    }

    /// Only the assemblies that wait for a node, by name. A quota, a permission or a volume's node is no such wait.
    package var assemblies: [String: Need] = [:]

    package init() {}

    /// Foresees the machines for all assemblies whose specifications the view has, in the order of their launches.
    package init(_ view: ClusterView, _ clouds: CloudView, at now: Timestamp) {
        guard !clouds.pools.isEmpty else { return }
        let candidates = view.assemblies.filter { Waiting.isPossible(for: $0.value, in: view) }
        guard !candidates.isEmpty else { return }
        let dryRun = DryRun(view, at: now)
        var packing = Packing(dryRun, clouds)
        var usage: [String: Usage] = [:]
        let launches = candidates.map { ($0.value.specification?.createRevision ?? 0, $0.key) }
        for (_, name) in launches.sorted(by: <) {
            guard var waiting = Waiting(name, in: dryRun) else { continue }
            let organisation = view.assemblies[name]?.ownership?.value?.organisation ?? Ownership.standard
            var used = usage[organisation] ?? dryRun.usage(of: organisation).values.reduce(Usage(), +)
            if let quota = view.rules[organisation]?.value?.quota {
                waiting.keep(within: quota, used: &used, dryRun: dryRun)
            }
            guard !waiting.instances.isEmpty else { continue }
            var need = packing.serve(waiting)
            need.isRescue = waiting.instances.contains { $0.present.contains { view.alive[$0] == nil } }
            if need.unplaced == 0 || !waiting.isLaunch { usage[organisation] = used }
            assemblies[name] = need
        }
    }

    /// Foresees the machines after a launch or an update. For an update it has only those of its first round.
    ///
    /// - Parameters:
    ///   - file: a sound specification, which becomes the next revision.
    ///   - organisation: that of a launch; nil for `default`.
    package init(
        _ view: ClusterView, _ clouds: CloudView, at now: Timestamp, launching file: AssemblySpecification,
        organisation: String? = nil
    ) {
        self.init(DryRun(view, at: now).changedView(by: file, organisation: organisation), clouds, at: now)
    }
}
