import LaunchModel

/// Plays a launch, an update or a drain to its end, and compares the assignments before and after.
extension DryRun {
    /// The effect of a change on one instance.
    package struct Fate: Sendable, Hashable {
        package enum Action: Sendable { case keep, add, replaceBeside, replaceInPlace, move, remove, blocked }

        package var instance: InstanceID
        package var action: Action
        package var from: String?
        package var to: String?
        package var cause: Cause?
    }

    /// The effect of a change on all instances that it concerns, in the order of their names.
    package struct Forecast: Sendable {
        package var fates: [Fate]
        /// The change is too large to play step by step, so the engine may choose other nodes.
        package var isApproximate: Bool
    }

    /// Returns the view as it is when a launch or an update has just been written. The parameters are `forecast`'s.
    package func changedView(by file: AssemblySpecification, isChange: Bool = true, organisation: String? = nil)
        -> ClusterView
    {
        let (name, revision) = (file.name, view.revision + 1)
        let old = view.assemblies[name]
        var start = view
        var (next, wanted) = (file, old?.wanted?.value ?? Wanted(.running))
        let number = old?.specification?.value?.revisionNumber.following ?? 1
        next.revision = RevisionNote(number: number, cause: number == 1 ? .launch : .update, time: now)
        wanted.state = .running
        if isChange {
            let launch = old?.specification?.createRevision ?? revision
            start.apply(Keys.specification(name), .put(next.json, createRevision: launch), at: revision)
        }
        if let organisation, old?.specification == nil {
            let ownership = Ownership(organisation: organisation).json
            start.apply(Keys.organisation(name), .put(ownership, createRevision: revision), at: revision)
        }
        start.apply(Keys.wanted(name), .put(wanted.json, createRevision: revision), at: revision)
        start.advance(to: revision)
        return start
    }

    /// Foresees a launch or an update. A stopped assembly is taken to be started.
    ///
    /// - Parameters:
    ///   - file: a sound specification. It becomes the next revision unless `isChange` is false.
    ///   - organisation: that of a launch; nil for `default`.
    package func forecast(_ file: AssemblySpecification, isChange: Bool = true, organisation: String? = nil) -> Forecast
    {
        let name = file.name
        let old = view.assemblies[name]
        let start = changedView(by: file, isChange: isChange, organisation: organisation)
        let playback = Playback(start, playing: [name], at: now)
        let end = DryRun(playback.view, at: now)
        let findings = end.findings(of: name)
        let goal = file.steered(by: playback.view.assemblies[name]?.currentSteering)
        let components = Dictionary(goal.components.map { ($0.name, $0) }) { first, _ in first }
        var fates = goal.instances.compactMap { instance in
            components[instance.component].map {
                fate(of: instance, as: $0, in: end, playback.events[instance] ?? [], findings)
            }
        }
        for instance in Set(old?.assignments.map(\.key) ?? []).subtracting(goal.instances) {
            if components[instance.component]?.schedule != nil,
                assignedInstances(of: instance).contains(where: \.isScheduled)
            {
                continue
            }
            fates.append(Fate(instance: instance, action: .remove, from: assignedInstances(of: instance).last?.node))
        }
        for job in file.components where job.count > 0 {
            guard let schedule = job.schedule else { continue }
            let isKnown = old?.specification?.value?.component(job.name)?.schedule != nil
            fates.append(
                Fate(
                    instance: InstanceID(assembly: name, component: job.name, index: 0), action: isKnown ? .keep : .add,
                    cause: Cause.runsOnSchedule(name: schedule.timing)))
        }
        let changing = Set(fates.filter { $0.action != .keep }.map(\.instance.component))
        for (index, fate) in fates.enumerated() where fate.action == .keep && fate.cause == nil {
            guard assignedInstances(of: fate.instance).first?.isCompleted == false else { continue }
            let bound = components[fate.instance.component]?.restartingBindings.first(where: changing.contains)
            fates[index].cause = bound.map { Cause.mayRebind(component: $0) }
        }
        return Forecast(
            fates: fates.sorted { $0.instance < $1.instance }, isApproximate: playback.isCoarse || playback.isCutShort)
    }

    private func fate(
        of instance: InstanceID, as component: ComponentSpecification, in end: DryRun, _ events: [Cause],
        _ findings: Findings
    ) -> Fate {
        let held = assignedInstances(of: instance)
        let old = held.first { $0.component.runsLike(component) } ?? held.first
        var fate = Fate(instance: instance, action: .blocked, from: old?.node)
        guard let new = end.assignedInstances(of: instance).last(where: { $0.component.runsLike(component) }) else {
            let first = findings.refusals.min { $0.key < $1.key }?.value
            fate.cause =
                findings.refusals[instance] ?? findings.blockers[instance]
                ?? (old == nil ? first.map { Cause.placedWithOthers(because: $0) } : first)
            return fate
        }
        fate.to = new.node
        guard let old else {
            fate.action = .add
            let hasData = view.assemblies[instance.assembly]?.newestVolume(of: instance, component) != nil
            fate.cause = hasData ? Cause.findsVolumes : nil
            return fate
        }
        let reason = events.first { [.replacedInPlace, .startedBeside, .moved].contains($0.kind) }?.causes?.first
        if new.node == old.node {
            fate.action = old.component.runsLike(component) ? .keep : .replaceInPlace
            fate.cause = fate.action == .keep ? nil : reason
        } else if reason?.kind == .changedByRevision {
            fate.cause = reason?.causes?.first
            fate.action = fate.cause == nil ? .replaceBeside : .move
        } else {
            fate.action = reason?.kind == .bindingChanged ? .replaceBeside : .move
            fate.cause = reason ?? events.first { $0.kind == .rescued || $0.kind == .rescuedBeside }
        }
        return fate
    }

    /// Foresees the drain of a node. The view must have the specifications of the node's ``tenants(of:)``.
    ///
    /// - Returns: a fate for each instance there that has not ended, which is `move` or `blocked`.
    package func forecast(drainOf node: String) -> [Fate] {
        var start = view
        start.apply(Keys.drain(node), .put([], createRevision: view.revision + 1), at: view.revision + 1)
        start.advance(to: view.revision + 1)
        let end = DryRun(Playback(start, playing: tenants(of: node), at: now).view, at: now)
        return tenants(of: node).sorted().flatMap { name -> [Fate] in
            let findings = end.findings(of: name)
            return (view.assemblies[name]?.assignments.keys.sorted() ?? []).compactMap { instance in
                guard assignedInstances(of: instance).contains(where: { $0.node == node && !$0.hasEnded }) else {
                    return nil
                }
                if let run = assignedInstances(of: instance).first(where: \.isScheduled) {
                    return Fate(instance: instance, action: .blocked, from: node, cause: run.runsOnlyOnce)
                }
                let after = end.assignedInstances(of: instance)
                let blocker = findings.blockers[instance] ?? findings.refusals[instance]
                guard let blocker, after.contains(where: { $0.node == node }) else {
                    return Fate(instance: instance, action: .move, from: node, to: after.last?.node)
                }
                let cause = blocker.kind == .cannotMove ? blocker.causes?.last : blocker
                return Fate(instance: instance, action: .blocked, from: node, cause: cause)
            }
        }
    }
}
