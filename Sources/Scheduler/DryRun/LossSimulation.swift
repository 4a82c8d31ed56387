import LaunchModel

/// Plays the loss of nodes to its end. It books the cluster once, so each further loss costs only the work for the
/// assemblies on its nodes.
package struct LossSimulation: Sendable {
    /// The cluster after a loss.
    package struct Aftermath: Sendable {
        package var view: ClusterView
        /// The planner's reasons for the instances that have found no node, by assembly.
        package var blockers: [String: [InstanceID: Cause]]
    }

    package private(set) var view: ClusterView
    private var planner: Planner
    private let now: Timestamp
    private var instances: [String: [InstanceID]] = [:]

    package init(_ cluster: ClusterView, at now: Timestamp) {
        self.now = now
        view = cluster
        view.hasIngressReports = false
        view.hasPartners = false
        view.markAllChanged()
        planner = Planner(leader: "", since: now, claim: "", configuration: DryRun.configuration)
        _ = planner.plan(&view, limit: 0, at: Planner.Time(wall: now, uptime: 0))
        for assembly in view.assemblies.values {
            for (instance, places) in assembly.assignments {
                for node in places.keys { instances[node, default: []].append(instance) }
            }
        }
    }

    /// Returns the assignments of some nodes that have not ended, in the order of their instances.
    package func assignedInstances(on nodes: Set<String>) -> [AssignedInstance] {
        nodes.flatMap { node in
            (instances[node] ?? []).compactMap { view.assemblies[$0.assembly]?.holding(of: $0, on: node) }
        }.filter { !$0.hasEnded }.sorted { ($0.instance, $0.node) < ($1.instance, $1.node) }
    }

    /// Ends the nodes' leases, and lets the planner work until nothing more happens.
    package func play(lossOf nodes: Set<String>) -> Aftermath {
        var start = view
        let (revision, lost) = (view.revision + 1, assignedInstances(on: nodes))
        for node in nodes { start.apply(Keys.alive(node), .delete, at: revision) }
        for assigned in lost { start.apply(Keys.report(assigned.node, assigned.instance), .delete, at: revision) }
        start.advance(to: revision)
        let playback = Playback(start, playing: Set(lost.map(\.instance.assembly)), at: now, prepared: planner)
        return Aftermath(view: playback.view, blockers: playback.blockers)
    }
}
