import LaunchModel

/// Decides when a new run has earned an update's trust: a service by staying healthy, and a job by completing.
extension AssemblyPlanning {
    /// This many instances that have passed let one more be on probation beyond `max-unavailable`. The time of an update
    /// then grows with the logarithm of the count, and at most a fifth of the instances are such extra ones.
    private static let passesPerExtraTrial = 4

    /// Passes on that a revision has only added or removed `kind: job`, which replaces no run.
    mutating func markJobs() {
        for component in goal.specification.components {
            for assigned in component.instances(of: name).flatMap({ roster[$0] })
            where assigned.component.isJob != component.isJob && !goal.isOutdated(assigned) {
                roster.change(assigned) { $0.assignment.component.isJob = component.isJob }
            }
        }
    }

    /// Whether the update under way stands or falls with this run.
    func decidesUpdate(_ assigned: AssignedInstance) -> Bool {
        goal.isOnProbation(assigned) && !goal.isOutdated(assigned)
            && (goal.wants(assigned.instance) || assigned.notes.standsIn == true)
    }

    /// Returns how long a run must still prove itself in all, counted from when it became healthy; nil if it need not.
    func probationMilliseconds(of assigned: AssignedInstance) -> Int64? {
        guard goal.triesNewRuns, assigned.isServing, let report = assigned.runReport,
            !hasPassedProbation(assigned, report), decidesUpdate(assigned)
        else { return nil }
        let usual = goal.rule(for: assigned.component).stableForMilliseconds ?? configuration.stableFor
        // A run that has crashed may stay up only by luck, so each crash lengthens its probation by the usual time.
        let crashes = min(max(0, report.crashes?.count ?? report.failures ?? 0), Report.troublingFailures)
        return usual == 0 ? nil : usual * Int64(1 + crashes)
    }

    /// A report may be out of date, as while the store has no majority, so the agent has the last word.
    private func hasPassedProbation(_ assigned: AssignedInstance, _ report: Report) -> Bool {
        assigned.notes.stableSince == report.since
            && (report.isStable == true || nodes.records[assigned.node]?.value?.has(.confirmsTrials) != true)
    }

    /// Whether a healthy run has yet to stay so for `stable-for`.
    func isUnproven(_ assigned: AssignedInstance) -> Bool { probationMilliseconds(of: assigned) != nil }

    /// Times the probation of an instance's newest run. Its end is noted for the agent, and for the next leader.
    mutating func timeProbation(of instance: InstanceID) {
        guard let assigned = roster[instance].last, let required = probationMilliseconds(of: assigned),
            let since = assigned.runReport?.since,
            draft.clocks.hasHeld(.healthy(instance, token: assigned.token, since: since), for: required)
        else { return }
        roster.change(assigned) { $0.notes.stableSince = since }
    }

    /// Lets the update go on beside some healthy runs on probation, once enough others have passed.
    func allowExtraProbations(among instances: [InstanceID], _ turn: inout Turn) {
        let newest = instances.compactMap { roster[$0].last }
        let passed = newest.count {
            $0.notes.stableSince != nil && $0.isServing && decidesUpdate($0) && !isUnproven($0)
        }
        for assigned in newest.filter(isUnproven).prefix(passed / Self.passesPerExtraTrial) {
            let held = roster[assigned.instance]
            guard !held.contains(where: \.wasWithdrawn) else { continue }
            turn.busy.remove(assigned.instance)
            if held.count > 1 { turn.hasExtraOverlap = true }
        }
    }

    /// Returns the time that a run has to become healthy, or a job to complete.
    func deadlineMilliseconds(of assigned: AssignedInstance, _ turn: Turn) -> Int64 {
        // A job gets a longer default than a service. A missed deadline rolls the update back and stops the job, which would
        // interrupt many migrations.
        assigned.isJob && turn.component.update == nil
            ? UpdateRule.defaultJobMilliseconds : turn.rule.healthyWithinMilliseconds
    }

    /// Returns a run of a launch that is up and has not become ready in its time. There is no revision to go back to.
    mutating func lateStartOfLaunch() -> Cause? {
        guard goal.number == 1, goal.settled == nil else { return nil }
        var late: Cause?
        for assigned in roster.assignedInstances.inOrder.flatMap(\.value) where !assigned.isJob {
            guard let report = assigned.report, report.state == .starting, report.pid != nil,
                let start = report.startedAt
            else { continue }
            let limit = assigned.component.launchDeadlineMilliseconds
            let slowness = Clocks.Condition.slow(
                assigned.instance, token: assigned.token, since: max(start, report.since))
            guard draft.clocks.hasHeld(slowness, for: limit), let reason = report.reason else { continue }
            late = late ?? Cause.notHealthyInTime(of: assigned, milliseconds: limit, detail: reason, because: nil)
        }
        return late
    }

    /// Whether a new run has crashed so often that the update need not wait for its deadline.
    func isHopeless(_ assigned: AssignedInstance, _ turn: Turn) -> Bool {
        // A user who sets the attempts expects failures, and a missing prerequisite may be their cause.
        assigned.fault?.kind == .crashLoop && assigned.component.restart.hasOwnLimit != true && turn.missing == nil
            && goal.triesNewRuns && decidesUpdate(assigned)
    }

    /// Says what a run without a fault has yet to do.
    func pendingWork(of assigned: AssignedInstance) -> Cause {
        guard let required = probationMilliseconds(of: assigned) else {
            return assigned.unfinishedJob ?? Cause.starting(of: assigned)
        }
        return Cause.onTrial(of: assigned, milliseconds: required)
    }
}

extension AssignedInstance {
    /// Whether only exit code 0 makes the instance ready.
    var isJob: Bool { component.isJob == true || notes.isPresumedJob == true }

    /// Describes a job that is running; nil for any other run.
    package var unfinishedJob: Cause? {
        guard isJob, isRunning else { return nil }
        return Cause.jobRunning(of: self, because: jobPresumption)
    }

    /// Says why the instance counts as a job although its file does not say so.
    var jobPresumption: Cause? { isJob && component.isJob != true ? Cause.presumedJob : nil }

    /// Returns ``Assignment/Notes/isPresumedJob`` for the run of `component` that replaces this one.
    func presumesJob(for component: ComponentSpecification) -> Bool? {
        component.mayBeJob && (isCompleted || notes.isPresumedJob == true) ? true : nil
    }
}

extension ComponentSpecification {
    /// Whether an exit with 0 suggests a job. A server may end so by a mistake in its command, and the update that fixes the
    /// command would wait for its end.
    var mayBeJob: Bool { restart.when != .always && routes == nil && fixedPorts.isEmpty && !isComposeServer }
}
