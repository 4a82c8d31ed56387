import LaunchModel

/// The changes of a deployment's record during its rehearsal (docs/contributing/decisions/trial-copies.md).
extension Deployment {
    /// Begins the steps up to a phase of the trial. A leader that was away may not have seen each phase.
    package mutating func follow(_ phase: Trial.Phase, at now: Timestamp) {
        if phase == .updating || phase == .rollingBack { begin(.rehearsal, at: now) }
        if phase == .rollingBack { begin(.rollbackTest, at: now) }
    }

    /// Takes over the result of its trial, whose record does not last.
    ///
    /// - Parameter result: the trial's result, without secrets.
    package mutating func concludeRehearsal(with result: TrialSummary, of trial: Trial, at now: Timestamp) {
        follow(trial.phase, at: now)
        var kept = result
        // Keys that may not read logs can read the record.
        kept.problem?.lastLines = nil
        rehearsal?.result = kept
        reason = nil
        guard result.hasPassed else {
            let isLaunched = trial.copies.last?.isLaunched == true
            let isKept = trial.keepsFailed == true && trial.isCancelled != true && trial.removedAt == nil
            let hasFailed = result.outcome == .failed || result.problem?.kind == .isolation
            if hasFailed, isLaunched, isKept { rehearsal?.keptCopy = trial.copyName }
            return
        }
        var state = Step.State.done
        if currentStep == .rollbackTest, result.rollback != .healthy {
            state = result.rollback == .unhealthy ? .failed : .unknown
        }
        endStep(as: state, at: now)
        if let warning = rehearsal?.warning { warnings = [warning] + (warnings ?? []) }
    }
}

/// Describes a rehearsal for people.
extension Deployment.Rehearsal {
    /// The sentences on its result, apart from ``warning`` and the reason of a failure.
    package var findings: [String] {
        guard let result else { return [] }
        var lines: [String] = []
        if let time = result.backupTime { lines.append("the copy had the data of \(time.description.prefix(19))Z") }
        for timing in result.timings ?? [] {
            let took = Self.words(forMilliseconds: timing.milliseconds)
            lines.append(timing.isJob ? "\(timing.component) took \(took)" : "\(timing.component) ran after \(took)")
        }
        lines += result.notes ?? []
        guard result.hasPassed else { return lines }
        if let problem = result.problem { lines.append("not checked: \(problem.text)") }
        if result.rollback == .healthy {
            lines.append("\(earlier) is healthy on the new schema, so a rollback is safe")
        } else if result.rollback != .unhealthy {
            lines.append("no health check has shown whether \(earlier) works on the new schema")
        }
        return lines
    }

    /// Says that the old release has failed on the migrated data; nil if it has not.
    package var warning: String? {
        guard result?.rollback == .unhealthy else { return nil }
        return
            "\(earlier) is not healthy on the new schema, so a rollback is not safe, and it may fail during the update"
    }

    /// The reason for which a result that has not passed ends the deployment, with the next steps.
    var failure: Deployment.Reason {
        let problem: TrialProblem? = result?.problem
        let hasFailed = result?.outcome == .failed
        // The present revision may be the broken one, and this deployment its fix.
        let isNewAtFault = hasFailed && problem?.kind == .updateFailed
        var opening = hasFailed ? "the rehearsal has failed" : "the rehearsal could not be made"
        if hasFailed, !isNewAtFault, problem?.kind != .timedOut { opening += " before the new revision was tried" }
        var finding: String = problem?.text ?? "its trial has ended without a result"
        // The text has the names of production's instances.
        if isNewAtFault || problem?.kind == .unhealthy { finding = "in the copy, \(finding)" }
        var next = "megam deploy --no-rehearse goes on without one"
        if let keptCopy {
            let component: String = problem?.component ?? "COMPONENT"
            let hours = TrialLimits.keptMilliseconds / 3_600_000
            next = "the copy stays for \(hours) hours: megam logs \(keptCopy), "
            // A job has ended, so it has no run to enter.
            let timings: [TrialSummary.Timing] = result?.timings ?? []
            let isJob = timings.contains { $0.isJob && $0.component == component }
            let verb = isJob ? "run" : "exec"
            next += "megam \(verb) \(keptCopy).\(component), megam destroy \(keptCopy)"
        } else if hasFailed {
            next = "megam deploy --rehearse --keep leaves the copy for megam logs and megam exec"
        }
        if keptCopy != nil || hasFailed, !isNewAtFault {
            next += "; megam deploy --no-rehearse goes on without a rehearsal"
        }
        return Deployment.Reason(.rehearsal, "\(opening), and production is unchanged: \(finding); \(next)")
    }

    private var earlier: String { revision.map { "revision \($0)" } ?? "the earlier revision" }

    /// `0.4s`, `12s`, `3m 5s`
    private static func words(forMilliseconds given: Int64) -> String {
        let milliseconds = max(0, given)
        let seconds = milliseconds / 1_000
        if seconds < 10 { return "\(seconds).\(milliseconds % 1_000 / 100)s" }
        return seconds < 120 ? "\(seconds)s" : "\(seconds / 60)m \(seconds % 60)s"
    }
}
