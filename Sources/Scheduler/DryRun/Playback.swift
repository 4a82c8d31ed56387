import LaunchModel

/// Lets the planner and ``IdealAgents`` work on some assemblies, in virtual time, until nothing more happens.
struct Playback {
    private(set) var view: ClusterView
    /// The events that the planner wrote, by instance.
    private(set) var events: [InstanceID: [Cause]] = [:]
    /// The playback has stopped at its limit of work.
    private(set) var isCutShort = false
    /// The last reasons why instances have no node or do not move, by assembly.
    private(set) var blockers: [String: [InstanceID: Cause]] = [:]
    /// The playback has replaced more instances at once than the engine will, so nodes may differ.
    let isCoarse: Bool

    /// The most instances that all rounds together look at. A round looks at all instances of its assembly.
    private static let workLimit = 300_000
    private static let mostIdleRounds = 100

    /// - Parameter prepared: a planner that has seen the view but for its latest changes. A new one books every instance.
    init(_ start: ClusterView, playing names: Set<String>, at now: Timestamp, prepared: Planner? = nil) {
        view = start
        if prepared == nil { view.markAllChanged() }
        let sizes = names.map { name in
            let assembly = start.assemblies[name]
            return max(assembly?.assignments.count ?? 0, assembly?.specification?.value?.instances.count ?? 0)
        }
        // One instance at a time would make the work grow with the square of the instances.
        var configuration = DryRun.configuration
        configuration.smallestBatch = (sizes.max() ?? 0) * (sizes.max() ?? 0) / 10_000
        isCoarse = prepared == nil && configuration.smallestBatch > 1
        var planner = prepared ?? Planner(leader: "", since: now, claim: "", configuration: configuration)
        var frozen = Set(start.assemblies.keys.filter { !names.contains($0) }.map(Step.Subject.assembly))
        var agents = IdealAgents(assemblies: names.sorted())
        var uptime: Int64 = 0
        var idleRounds = 0
        defer { blockers = planner.blockers }
        for _ in 0..<max(100, Self.workLimit / max(1, sizes.reduce(0, +))) {
            let time = Planner.Time(wall: Timestamp(milliseconds: now.milliseconds + uptime), uptime: uptime)
            let plan = planner.plan(&view, busy: frozen, at: time)
            // The planner reads an old revision only to go back to it. The state of that moment shows why.
            frozen.formUnion(plan.reads.map { .assembly($0.assembly) })
            let steps = plan.steps.filter { if case .assembly = $0.subject { true } else { false } }
            for step in steps { commit(step) }
            if agents.report(to: &view, at: time) || !steps.isEmpty {
                idleRounds = 0
                continue
            }
            // While the brake holds, the planner asks to be woken again and again.
            idleRounds += 1
            guard idleRounds < Self.mostIdleRounds, let next = [plan.wakeAt, agents.wakeAt].compactMap(\.self).min()
            else { return }
            uptime = max(next, uptime + 1)
        }
        isCutShort = true
    }

    private mutating func commit(_ step: Step) {
        view.apply(step, at: view.revision + 1)
        view.advance(to: view.revision + 1)
        for event in step.events {
            if let instance = event.instance, let cause = event.cause { events[instance, default: []].append(cause) }
        }
    }
}
