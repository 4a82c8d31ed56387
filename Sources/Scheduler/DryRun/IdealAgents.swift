import LaunchModel

/// Plays agents on which every new run becomes healthy. A run that has a fault today keeps it until it is replaced.
struct IdealAgents {
    private let assemblies: [String]
    /// When each starting run will be ready, by the key of its report.
    private var readyAt: [String: Int64] = [:]

    init(assemblies: [String]) { self.assemblies = assemblies }

    /// The next moment at which a run becomes ready.
    var wakeAt: Int64? { readyAt.values.min() }

    /// Writes the reports that follow from the assignments, and returns whether there were any.
    mutating func report(to view: inout ClusterView, at now: Planner.Time) -> Bool {
        var changes: [(key: String, change: ClusterView.Change)] = []
        let earlier = readyAt
        readyAt = [:]
        for assembly in assemblies.compactMap({ view.assemblies[$0] }) {
            for (instance, reports) in assembly.reports {
                for node in reports.keys where view.alive[node] != nil && assembly.assignments[instance]?[node] == nil {
                    changes.append((Keys.report(node, instance), .delete))
                }
            }
            for (instance, orders) in assembly.preflights {
                for (node, stored) in orders {
                    guard var order = stored.value, order.result?.hasPassed != true else { continue }
                    order.result = Preflight.Result()
                    order.result?.hasPassed = true
                    changes.append((Preflight.ID(instance, on: node).key, .put(order.json, createRevision: 1)))
                }
            }
            let assignedInstances = assembly.assignments.keys.flatMap(assembly.assignedInstances)
            // A further instance of a component that has completed before will complete too.
            let jobs = Set(assignedInstances.filter { $0.isJob || $0.isCompleted }.map(\.instance.component))
            for assigned in assignedInstances where view.alive[assigned.node] != nil {
                let isLikeJob = assigned.component.restart.when != .always && jobs.contains(assigned.instance.component)
                guard let report = nextReport(on: assigned, completes: assigned.isJob || isLikeJob, earlier, now),
                    report != assigned.latest
                else { continue }
                changes.append((Keys.report(assigned.node, assigned.instance), .put(report.json, createRevision: 1)))
            }
        }
        if changes.isEmpty { changes = elections(in: view) }
        guard !changes.isEmpty else { return false }
        for (key, change) in changes { view.apply(key, change, at: view.revision + 1) }
        view.advance(to: view.revision + 1)
        return true
    }

    /// Returns the reports by which each component gets a primary, if it has none or that one hands over.
    private func elections(in view: ClusterView) -> [(key: String, change: ClusterView.Change)] {
        var changes: [(key: String, change: ClusterView.Change)] = []
        for assembly in assemblies.compactMap({ view.assemblies[$0] }) {
            let candidates = assembly.assignments.keys.sorted().flatMap(assembly.assignedInstances).filter {
                $0.component.primary != nil && $0.isServing && view.alive[$0.node] != nil
            }
            for runs in Dictionary(grouping: candidates, by: \.instance.component).values {
                guard runs.primary?.wasHandingOver != false, let heir = runs.first(where: { !$0.wasHandingOver })
                else { continue }
                for run in runs {
                    guard var report = run.latest else { continue }
                    report.isPrimary = run.instance == heir.instance && run.node == heir.node ? true : nil
                    changes.append((Keys.report(run.node, run.instance), .put(report.json, createRevision: 1)))
                }
            }
        }
        return changes
    }

    private mutating func nextReport(
        on assigned: AssignedInstance, completes: Bool, _ earlier: [String: Int64], _ now: Planner.Time
    ) -> Report? {
        guard !assigned.isCompleted, assigned.fault == nil else { return nil }
        let assignment = assigned.assignment
        var report =
            assigned.runReport ?? Report(token: assigned.token, generation: 0, state: .starting, since: now.wall)
        report.generation = assignment.generation
        report.revision = assignment.revision
        report.restart = assignment.restart
        report.boundVersion = assignment.boundVersion
        report.isStable = assignment.notes?.stableSince == report.since ? true : nil
        guard assignment.run else {
            report.state = .stopped
            return assigned.latest?.state.isLive == true ? report : nil
        }
        guard report.state != .running || assigned.isJob else { return report }
        let key = Keys.report(assigned.node, assigned.instance)
        let known = assigned.runReport == nil ? nil : earlier[key]
        let moment = known ?? now.uptime + assigned.component.readyAfterMilliseconds
        if moment > now.uptime {
            readyAt[key] = moment
            report.state = .starting
            return report
        }
        report.state = completes ? .completed : .running
        report.since = now.wall
        report.outputs = assigned.latest?.outputs ?? [:]
        report.ports = ports(of: assigned)
        return report
    }

    /// An agent keeps the ports of an assignment. Any number will do for a new one.
    private func ports(of assigned: AssignedInstance) -> [String: Int]? {
        assigned.component.ports.map { ports in
            let numbers = ports.map { ($0.name, $0.number ?? assigned.latest?.ports?[$0.name] ?? 1) }
            return Dictionary(numbers) { first, _ in first }
        }
    }
}
