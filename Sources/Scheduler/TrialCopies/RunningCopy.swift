import LaunchModel

/// A launched copy, with its node's observations.
struct RunningCopy {
    /// A sign that the copy will not run.
    struct Trouble {
        /// nil if it is about the whole copy.
        var instance: InstanceID?
        /// It has the copy's name, and may quote a secret.
        var text: String
        var lastLines: [String]?
        /// How long it must last to count.
        var patienceMilliseconds: Int64
    }

    /// The node needs a few seconds to report a connection that its isolation rules have refused.
    static let shortestPatienceMilliseconds: Int64 = 10_000
    private static let unhealthyMilliseconds: Int64 = 60_000
    /// A registry or a bucket may be unreachable for a while.
    private static let waitingMilliseconds: Int64 = 300_000
    private static let mostFailures = 3
    /// Docker's default check needs this long to call a container unhealthy. No longer wait is made for any check.
    private static let longestNoticeMilliseconds: Int64 = 120_000

    let name: String
    let record: Trial.Copy
    let view: AssemblyView
    let specification: AssemblySpecification
    let sighting: TrialObservation

    var assignedInstances: [AssignedInstance] { view.assignments.keys.sorted().flatMap(view.assignedInstances) }

    /// Whether its present revision reads the original's archive.
    var isRestoring: Bool { specification.components.contains(where: \.hasArchive) }

    /// The record; nil unless it is about the present revision.
    var state: AssemblyRecord? {
        guard let current = view.currentRecord, current.revision ?? 1 == specification.revisionNumber else {
            return nil
        }
        return current
    }

    var isSettled: Bool { state?.settledRevision == specification.revisionNumber }
    var isRunning: Bool { isSettled && state?.state == .running }

    /// The reason for which the engine has rolled the last update back, if it has.
    var failedUpdate: Cause? {
        guard let note = specification.revision, note.cause == .failure else { return nil }
        return note.failureCause ?? Cause(text: "the update has failed")
    }

    var troubles: [Trouble] {
        let found = assignedInstances.compactMap { trouble(of: $0) }
        // The fault of an instance has been judged above.
        guard found.isEmpty, assignedInstances.allSatisfy({ $0.fault == nil }), let state,
            state.state == .preerror || state.state == .posterror
        else { return found }
        let text = Cause.of(state.reason, stored: state.cause)?.fact ?? "it cannot run"
        return [
            Trouble(instance: nil, text: text, lastLines: nil, patienceMilliseconds: Self.shortestPatienceMilliseconds)
        ]
    }

    /// Whether an instance still restores its data, or starts on it. The others may fail for lack of it.
    var isStartingOnData: Bool {
        let seeded = seededComponents
        return assignedInstances.contains { (holding: AssignedInstance) -> Bool in
            guard seeded.contains(holding.instance.component), holding.assignment.run else { return false }
            return !holding.isSatisfied && trouble(of: holding) == nil
        }
    }

    /// The components that begin with restored data.
    private var seededComponents: Set<String> {
        let seeds: [String: VolumeSeed] = view.ownership?.value?.trial?.seeds ?? [:]
        return Set(seeds.keys.compactMap { InstanceID($0)?.component })
    }

    /// Returns the end of the log of an instance's last failed run, if that has ended after a time.
    func lastLines(of instance: InstanceID, since time: Timestamp) -> [String]? {
        let logged = view.loggedEnds[instance]
        let fromEvent: [String]? = logged.flatMap { $0.time >= time ? $0.lines : nil }
        return view.assignedInstances(of: instance).last?.latest?.lastEnd?.lastLines ?? fromEvent
    }

    /// Whether a component counts as running only after a health check, of its own or of its image.
    ///
    /// A job completes without passing one, and so does a worker that has its web server's image.
    func hasCheck(_ component: ComponentSpecification) -> Bool {
        let first = InstanceID(assembly: name, component: component.name, index: 0)
        guard let assigned = view.assignedInstances(of: first).last, !assigned.isJob, !assigned.isCompleted else {
            return false
        }
        if component.health != nil { return true }
        return assigned.assignment.doubtsImageCheck != true && sighting.imageChecks?.contains(first) == true
    }

    /// Whether a health check tests the present revision. That of an unchanged database passes on any schema.
    var checksRelease: Bool {
        let services: [AssignedInstance] = assignedInstances.filter { !$0.isJob && !$0.isCompleted }
        let replaced: [AssignedInstance] = services.filter { $0.notes.introduced == specification.revisionNumber }
        guard replaced.isEmpty else { return replaced.contains { hasCheck($0.component) } }
        let seeded = seededComponents
        return services.contains { (service: AssignedInstance) -> Bool in
            let isStore = seeded.contains(service.instance.component) && service.component.prerequisites.isEmpty
            return !isStore && hasCheck(service.component)
        }
    }

    /// The time in which the services that the present revision has left running would notice a harmful migration.
    var noticeMilliseconds: Int64 {
        var longest: Int64 = 0
        for assigned in assignedInstances where assigned.notes.introduced != specification.revisionNumber {
            guard hasCheck(assigned.component) else { continue }
            guard let check = assigned.component.health else { return Self.longestNoticeMilliseconds }
            let interval: Int64 = min(check.intervalMilliseconds, Self.longestNoticeMilliseconds)
            longest = max(longest, interval * Int64(min(check.threshold, 1_000) + 1))
        }
        return min(longest, Self.longestNoticeMilliseconds)
    }

    /// Whether a health check depends on each component that has restored data. Without such data, any check counts.
    func isChecked(as content: AssemblySpecification) -> Bool {
        let checked = content.components.filter { hasCheck($0) }
        let seeded = seededComponents
        for component in content.components where seeded.contains(component.name) {
            let sharers = Set(content.volumeGroup(of: component).map(\.name) + [component.name])
            let isCovered = checked.contains { sharers.contains($0.name) || $0.prerequisites.contains(component.name) }
            if !isCovered { return false }
        }
        return !checked.isEmpty
    }

    /// The volumes that were filled from backups, each once, under the instance that had saved it.
    var restoredVolumes: [DrillVerdict.Volume] {
        guard let mark = view.ownership?.value?.trial else { return [] }
        var found: [DrillVerdict.Volume] = []
        for (key, seed) in (mark.seeds ?? [:]).inOrder {
            guard let instance = InstanceID(key), let component = specification.component(instance.component) else {
                continue
            }
            for source in seed.sources {
                guard let saver = source.saver, saver.component == instance.component, saver.index == instance.index
                else { continue }
                let id = component.volumeID(source.volume, of: instance)
                let restored = view.volumes[id]?[mark.node]?.value?.restored
                found.append(
                    DrillVerdict.Volume(
                        saver: saver, name: source.volume, restored: restored, measure: record.measures?[id.description]
                    ))
            }
        }
        return found
    }

    /// Whether another instance has begun to run on its restored data after a time of the copy's node.
    private func hasDataCome(after time: Timestamp, beside own: AssignedInstance) -> Bool {
        let seeded = seededComponents
        return assignedInstances.contains { (other: AssignedInstance) -> Bool in
            guard other.instance != own.instance, seeded.contains(other.instance.component), other.isSatisfied,
                let since = other.report?.since
            else { return false }
            return since > time
        }
    }

    private func trouble(of assigned: AssignedInstance) -> Trouble? {
        guard let report = assigned.report, !assigned.isSatisfied else { return nil }
        let detail: String = report.reason ?? report.lastEnd?.text ?? "it gives no reason"
        let text: String
        var patience = Self.shortestPatienceMilliseconds
        if report.state == .failed {
            text = "has failed: \(detail)"
        } else if let end = report.lastEnd, report.failures ?? 0 >= Self.mostFailures,
            !hasDataCome(after: end.time, beside: assigned)
        {
            // `failures` also counts failed preparations, which have no `lastEnd`. So this is a crash loop only if a run has
            // exited.
            text = "keeps crashing: \(end.text)"
        } else if let answer = report.unhealthy {
            // Ignore failed checks of a component with an archive. A large restore takes longer than the check's grace, and
            // a failed restore shows anyway because the run exits.
            if assigned.component.hasArchive { return nil }
            text = "is unhealthy: \(answer)"
            // A slow starter gets the time that an update of production would give it.
            patience = max(assigned.component.healthDeadlineMilliseconds, Self.unhealthyMilliseconds)
        } else if report.state == .waiting {
            text = "does not start: \(detail)"
            patience = Self.waitingMilliseconds
        } else {
            return nil
        }
        return Trouble(
            instance: assigned.instance, text: "\(assigned.instance) \(text)", lastLines: report.lastEnd?.lastLines,
            patienceMilliseconds: patience)
    }
}
