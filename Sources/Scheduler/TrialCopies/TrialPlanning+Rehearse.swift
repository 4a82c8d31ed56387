import LaunchModel

/// Updates the copy to the rehearsed revision, and then tries the earlier one on the migrated data.
/// docs/contributing/decisions/trial-copies.md has the reasons.
extension TrialPlanning {
    private static let mostTimings = 50

    /// The revision that production runs; nil if that is no longer the one that was copied.
    private var copiedRevision: AssemblySpecification? {
        trial.copies.last.flatMap { view.original(of: $0)?.specification?.value }
    }

    func beginUpdate(after verdict: DrillVerdict) -> Step {
        guard let own = ownCopy, let next = view.rehearsedRevision(of: trial), copiedRevision != nil else {
            return end(with: TrialProblem.changed(trial.assembly))
        }
        var summary = addingToFindings(verdict)
        for component in next.components where component.schedule == nil {
            guard let container = component.container, container.pin == nil, !container.image.contains("@") else {
                continue
            }
            summary.notes?.append("the image of \(component.name) has no pin, so production may get another build")
        }
        var step = enter(.updating) { record in
            record.findings = summary
            record.updatedRevision = own.specification.revisionNumber.following
        }
        revise(own, to: next.trialCopy(in: trial.id, archive: own.specification.laterArchiveUse), in: &step)
        return step
    }

    mutating func awaitUpdate() -> Step? {
        guard let own = ownCopy, let updated = trial.updatedRevision else { return nil }
        var summary = findings
        summary.timings = timings(of: own, revision: updated)
        if let cause = own.failedUpdate { return endFailedUpdate(of: own, cause, findings: summary) }
        guard own.specification.revisionNumber == updated, let earlier = copiedRevision else {
            return end(with: TrialProblem.changed(trial.assembly))
        }
        if own.isSettled {
            // An update settles without the services that it has left running, and a migration may have broken them.
            switch course(of: [own], steadyFor: own.noticeMilliseconds) {
            case .open(let step): return step
            case .running: return beginRollback(of: own, to: earlier, findings: summary)
            case .failed:
                let trouble = own.troubles.first
                let text = "after the update, \(trouble?.text ?? "it does not run")"
                let problem = makeProblem(
                    .updateFailed, text, of: own, instance: trouble?.instance, lastLines: trouble?.lastLines)
                return end(with: problem, findings: summary)
            }
        }
        let isStuck = own.state?.isRolloutStuck == true
        let failingSince: Timestamp? = isStuck ? trial.failingSince ?? now : nil
        guard failingSince == trial.failingSince, summary.timings == findings.timings else {
            return makeStep { record in
                record.failingSince = failingSince
                record.findings = summary
            }
        }
        guard let failingSince, clock.hasPassed(RunningCopy.shortestPatienceMilliseconds, since: failingSince) else {
            return nil
        }
        let state = own.state
        let cause = Cause.of(state?.reason, stored: state?.cause) ?? state?.rolloutCause
        return endFailedUpdate(of: own, cause ?? Cause(text: "the update is stuck"), findings: summary)
    }

    private func beginRollback(of own: RunningCopy, to earlier: AssemblySpecification, findings found: TrialSummary)
        -> Step
    {
        var summary = found
        // The old release may have other checks, so the new one's are judged now.
        if let unloadedDump {
            summary.problem = DrillVerdict.noCheck(ofDumpOf: unloadedDump, isRehearsal: true)
        } else if !own.isChecked(as: own.specification) {
            summary.problem = DrillVerdict.noCheck(isRehearsal: true)
        } else if !own.checksRelease {
            summary.problem = TrialProblem(.noCheck, "no health check tests the new release; give its server one")
        }
        var step = enter(.rollingBack) { $0.findings = summary }
        let content = earlier.trialCopy(in: trial.id, archive: own.specification.laterArchiveUse)
        revise(own, to: content, restores: own.specification.revisionNumber - 1, in: &step)
        return step
    }

    mutating func awaitRollback() -> Step? {
        guard let own = ownCopy else { return nil }
        if let cause = own.failedUpdate { return endRehearsal(rollback: .unhealthy, because: cause.fact) }
        switch course(of: [own], steadyFor: Self.steadyMilliseconds) {
        case .open(let step): return step
        case .failed: return endRehearsal(rollback: .unhealthy, because: own.troubles.first?.text)
        case .running: return endRehearsal(rollback: own.checksRelease ? .healthy : .unknown)
        }
    }

    /// Returns the step that ends a rehearsal whose update has passed.
    func endRehearsal(rollback: TrialSummary.Rollback, because reason: String? = nil) -> Step {
        var summary = findings
        summary.rollback = rollback
        if let reason, let own = ownCopy {
            let text = makeProblem(.unhealthy, reason, of: own, instance: nil, lastLines: nil).text
            summary.notes = ["after the rollback, \(text)"] + (summary.notes ?? [])
        }
        return end(with: summary.problem, findings: summary)
    }

    private func endFailedUpdate(of own: RunningCopy, _ cause: Cause, findings found: TrialSummary) -> Step {
        var summary = found
        let instance = cause.chain.compactMap(\.instance).first
        if let instance, own.sighting.refusedCallers?.contains(instance) == true {
            let note = "the copy's isolation has refused a call of \(instance.component), which may be the reason"
            summary.notes = [note] + (summary.notes ?? [])
        }
        let lines = instance.flatMap { own.lastLines(of: $0, since: trial.since) }
        let problem = makeProblem(.updateFailed, cause.fact, of: own, instance: instance, lastLines: lines)
        return end(with: problem, findings: summary)
    }

    /// Adds the times of the runs that a revision has brought. They are noted when seen, because a rollback replaces the reports.
    private func timings(of own: RunningCopy, revision: Int) -> [TrialSummary.Timing]? {
        var timings = findings.timings ?? []
        for assigned in own.assignedInstances where assigned.notes.introduced == revision {
            guard let report = assigned.runReport, let start = report.startedAt else { continue }
            let isJob = assigned.isJob || report.state == .completed
            var ended: Timestamp?
            if isJob, report.state == .completed || report.state == .failed {
                ended = report.lastEnd?.time ?? report.since
            } else if !isJob, report.state == .running {
                ended = report.since
            }
            guard let ended else { continue }
            let timing = TrialSummary.Timing(
                component: assigned.instance.component, isJob: isJob,
                milliseconds: max(0, ended.milliseconds - start.milliseconds))
            if let index = timings.firstIndex(where: { $0.component == timing.component }) {
                if timing.milliseconds > timings[index].milliseconds || (isJob && !timings[index].isJob) {
                    timings[index] = timing
                }
            } else if timings.count < Self.mostTimings {
                timings.append(timing)
            }
        }
        return timings.isEmpty ? nil : timings
    }
}
