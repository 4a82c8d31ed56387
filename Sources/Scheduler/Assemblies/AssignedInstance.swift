import LaunchModel

/// An assignment of an instance, with what its agent says of it.
package struct AssignedInstance: PlacedInstance, Sendable {
    package let node: String
    package var assignment: Assignment
    /// Both revisions are 0 if this step creates the assignment.
    package var token: Int64 = 0
    var modRevision: Int64 = 0
    /// The agent's report on this assignment. It may be about a run that the assignment no longer wants.
    package var latest: Report?
    /// The store shows the address as withdrawn.
    var wasWithdrawn = false
    /// The store shows the order to hand over.
    var wasHandingOver = false
    /// The revision that last wrote ``latest``.
    var reportRevision: Int64 = 0

    package var instance: InstanceID { assignment.instance }
    package var component: ComponentSpecification { assignment.component }

    var notes: Assignment.Notes {
        get { assignment.notes ?? .init() }
        set { assignment.notes = newValue == .init() ? nil : newValue }
    }

    /// The report on the run that the assignment wants.
    var runReport: Report? {
        guard let latest, latest.revision ?? 1 == assignment.revision ?? 1 else { return nil }
        if latest.state == .completed { return latest }
        let awaitsRestart = latest.state == .running && latest.boundVersion ?? 0 < notes.restartingVersion ?? 0
        return awaitsRestart || latest.restart ?? 0 < assignment.restart ?? 0 ? nil : latest
    }

    /// The report on that run in this generation. A report of completion counts for every generation.
    var report: Report? {
        runReport.flatMap { $0.state == .completed || $0.generation == assignment.generation ? $0 : nil }
    }

    var isExcused: Bool { notes.isExcused == true }
    package var isCompleted: Bool { isExcused || runReport?.state == .completed }

    /// Whether the instance has ended and only a person can run it again.
    package var hasEnded: Bool { isExcused || report?.isFinal == true }

    /// Whether the run is healthy. A new generation does not interrupt it.
    var isRunning: Bool { assignment.run && runReport?.state == .running }
    /// A job serves nobody before it has completed.
    package var isServing: Bool { isRunning && !isJob }
    package var isUp: Bool { isServing || isCompleted }
    /// Whether the instance does its work or has done it, so that a second run of the same version is useless.
    var isAtWork: Bool { isRunning || isCompleted }

    /// Whether the instance runs in this generation, or has completed.
    var isSatisfied: Bool { isCompleted || (isServing && report != nil) }

    /// The run may be healthy although nothing says so, as just after its node has registered again.
    var isUnreported: Bool { assignment.run && latest == nil }

    /// Whether the agent still has the run of an earlier revision.
    var awaitsOldRun: Bool { latest?.state.isLive == true && latest?.revision ?? 1 != assignment.revision ?? 1 }

    /// A fault of the run that waiting will not solve.
    package var fault: Cause? {
        guard let report, !isSatisfied else { return nil }
        var fault: Cause
        if report.state == .failed {
            fault = Cause.failed(of: self, detail: report.reason)
        } else if report.state.isLive, let answer = report.unhealthy {
            return Cause.unhealthy(of: self, detail: answer)
        } else if report.state.isLive, report.isTroubling {
            fault = Cause.crashLoop(of: self, count: report.failures, detail: report.reason ?? report.lastEnd?.text)
            if report.startedAt == nil, report.lastEnd == nil, let reason = report.reason {
                fault = Cause.neverStarts(self, count: report.failures, detail: reason)
            }
        } else {
            return nil
        }
        if !report.hasLog { fault.lastLines = [] }
        return fault
    }

    var claim: Step.Reservation {
        var claim = Step.Reservation(
            node: node, instance: instance, resources: component.requirements.resources, ports: component.fixedPorts)
        claim.machine = Reservation(of: instance, component)
        return claim
    }
}

extension Report {
    /// Whether the instance's log may explain its state. A run that never started, or printed nothing, left none.
    package var hasLog: Bool { lastEnd == nil ? startedAt != nil : lastEnd?.lastLines?.isEmpty == false }
}

extension AssemblyView {
    /// Returns an instance's assignments, the oldest first.
    package func assignedInstances(of instance: InstanceID) -> [AssignedInstance] {
        (assignments[instance] ?? [:]).keys.compactMap { holding(of: instance, on: $0) }.sorted { $0.token < $1.token }
    }

    /// The backups that its components report, by their first instances.
    package var ownBackups: [InstanceID: OwnBackups] {
        OwnBackups.among(
            assignments.keys.flatMap(assignedInstances).compactMap { assigned in
                assigned.latest.map { (assigned.instance, $0) }
            })
    }

    /// Returns what a person can do about an instance that waits for a lost node, beside the steps of its cause.
    package func steps(toRecover assigned: AssignedInstance, _ cause: Cause, isAlive: (String) -> Bool) -> [NextStep] {
        guard assigned.component.hasArchive else {
            let isSaved = specification?.value?.saver(of: assigned.component) != nil
            return (isSaved ? [NextStep(.restoreBackup, instance: assigned.instance)] : []) + cause.nextSteps
        }
        // Any instance that is left may have later rows than the archive.
        let isAnyLeft = assignments.contains {
            $0.key.component == assigned.instance.component && $0.value.keys.contains(where: isAlive)
        }
        if isAnyLeft { return cause.nextSteps }
        return [NextStep(.restoreBackup, instance: assigned.instance.first)]
            + cause.nextSteps.filter { $0.action != .moveWithoutData }
    }

    /// Returns nil if there is no such assignment, or it cannot be read or names another instance.
    func holding(of instance: InstanceID, on node: String) -> AssignedInstance? {
        guard let stored = assignments[instance]?[node], let assignment = stored.value, assignment.instance == instance
        else { return nil }
        return AssignedInstance(
            node: node, assignment: assignment, token: stored.createRevision, modRevision: stored.modRevision,
            latest: report(of: instance, on: node), wasWithdrawn: assignment.notes?.isWithdrawn == true,
            wasHandingOver: assignment.handsOver == true, reportRevision: reports[instance]?[node]?.modRevision ?? 0)
    }
}

extension Int {
    /// The next number. It stops at the largest, because anybody may have written this one.
    var following: Int { self == .max ? self : self + 1 }
}
