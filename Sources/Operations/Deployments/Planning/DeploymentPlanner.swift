import LaunchModel
import Operations
import Refusals

/// The state of the cluster around one deployment, as of one revision of the store.
package struct DeploymentFacts: Sendable {
    /// The assembly that has the deployment's name.
    package struct Launch: Sendable {
        var organisation: String
        var launch: Int64
        var revision: Int
        var wanted: Wanted.State
        /// nil until an engine has looked at it.
        var record: AssemblyRecord?
    }

    /// nil if the name is free.
    var assembly: Launch?
    /// The request of the deployment's revision; nil without one, and after the engine has dropped it.
    var request: Request?
    /// A later deployment of the assembly waits.
    var hasSuccessor = false
    /// The trial of the deployment's rehearsal; nil without one, and after the engine has dropped it.
    package var trial: Trial?
}

extension DeploymentFacts {
    package init(of assembly: Assembly?, request: Request?, hasSuccessor: Bool, trial: Trial?) {
        let launch: Launch? = assembly.map { found in
            Launch(
                organisation: found.organisation ?? Ownership.standard, launch: found.launch,
                revision: found.specification.revisionNumber, wanted: found.wanted?.state ?? .running,
                record: found.record)
        }
        self.init(assembly: launch, request: request, hasSuccessor: hasSuccessor, trial: trial)
    }
}

/// Derives the next step of the oldest open deployment of an assembly. It needs no memory, so a new leader goes on anywhere.
package enum DeploymentPlanner {
    package enum Action: Hashable, Sendable {
        case start
        /// Reads the order, builds, and writes the revision or orders its rehearsal. After a rehearsal it only writes.
        case attempt
        /// Follows the open trial of its rehearsal. The reason says why that has not begun.
        case followRehearsal(Trial, Deployment.Reason?)
        /// Takes over the result of that trial.
        case concludeRehearsal(Trial, TrialSummary)
        /// Waits for a change. The reason says why the deployment is blocked.
        case wait(Deployment.Reason?)
        /// Tests the visitors' network paths.
        case check
        /// Takes the deployment's revision back.
        case cancelUpdate
        case end(Deployment.State, Deployment.Reason?)
    }

    /// Returns the next step of a deployment that has not ended.
    package static func next(_ deployment: Deployment, facts: DeploymentFacts, now: Timestamp) -> Action {
        guard let revision = deployment.revision else { return beforeRevision(deployment, facts, now) }
        guard let assembly = facts.assembly, assembly.organisation == deployment.organisation,
            isBound(deployment, to: assembly)
        else { return destroyed(deployment) }
        let action = rollout(of: revision, assembly, facts)
        if case .end = action { return action }
        if deployment.cancellation != nil { return cancel(deployment, revision, assembly) }
        let start = deployment.steps.first { $0.kind == .rollout }?.startedAt ?? now
        // A revision that runs is not late. Its check has a limit of its own, in `judge`.
        if action != .check, now.milliseconds - start.milliseconds > DeploymentLimits.rolloutMilliseconds {
            let text = "revision \(revision) does not run after three hours; the engine works on, see megam why"
            return .end(.failed, Deployment.Reason(.timedOut, "\(text) \(deployment.assembly)"))
        }
        return action
    }

    /// Returns the milliseconds for which a launch must still run before it counts; nil for none.
    ///
    /// The runs of an update have passed their probation already.
    package static func proofLeft(of deployment: Deployment, _ assembly: Assembly?, now: Timestamp) -> Int64? {
        guard deployment.revision == 1, let assembly, let since = assembly.record?.since else { return nil }
        let proof = assembly.specification.proofMilliseconds
        let rest = since.milliseconds + proof - now.milliseconds
        // More than the whole time can be left only if an earlier leader's clock was ahead. Do not wait then.
        return rest > 0 && rest <= proof ? rest : nil
    }

    /// Judges a test of the visitors' network paths. A broken path gets some time, because the ingress nodes follow a
    /// revision with a delay.
    package static func judge(_ check: VisitorCheck, of deployment: Deployment, facts: DeploymentFacts, now: Timestamp)
        -> Action
    {
        // An assembly that has stopped running was not probed.
        guard check.state == .running else { return .wait(nil) }
        guard let fault = check.broken.first else { return .end(.succeeded, nil) }
        let text = fault.next.isEmpty ? fault.text : "\(fault.text); \(fault.next)"
        let reason = Deployment.Reason(.unreachable, text, cause: fault.cause)
        let start = deployment.steps.first { $0.kind == .check }?.startedAt ?? now
        if now.milliseconds - start.milliseconds >= DeploymentLimits.checkMilliseconds { return .end(.failed, reason) }
        return facts.hasSuccessor ? givingWay(reason) : .wait(reason)
    }

    /// Judges tests of the visitors' paths that end in an error. A lasting one must not block the later deployments.
    ///
    /// - Returns: nil while the test is to be repeated.
    package static func judge(checkError: String, since: Timestamp, now: Timestamp) -> Action? {
        guard now.milliseconds - since.milliseconds >= DeploymentLimits.checkMilliseconds else { return nil }
        let text = "the revision runs, but its network paths could not be tested for two minutes: \(checkError)"
        return .end(.failed, Deployment.Reason(.timedOut, text))
    }

    private static func beforeRevision(_ deployment: Deployment, _ facts: DeploymentFacts, _ now: Timestamp) -> Action {
        if deployment.cancellation != nil {
            return .end(.cancelled, deployment.cancellationReason("no revision was written"))
        }
        if let assembly = facts.assembly {
            guard isBound(deployment, to: assembly) else { return destroyed(deployment) }
            guard assembly.organisation == deployment.organisation else {
                let error = OperationError.takenElsewhere(deployment.assembly)
                return .end(.failed, Deployment.Reason(.refused, error.description, refusal: error.cause))
            }
        } else if deployment.launch != nil {
            return destroyed(deployment)
        }
        guard let first = deployment.steps.first else { return .start }
        let copying = deployment.steps.first { $0.kind == .copy }
        let start = (copying ?? first).startedAt
        guard now.milliseconds - start.milliseconds <= DeploymentLimits.buildMilliseconds else {
            let text = "no revision was written within three hours; deploy again"
            return .end(.failed, Deployment.Reason(.timedOut, text))
        }
        guard let rehearsal = deployment.rehearsal else { return .attempt }
        return rehearsing(rehearsal, of: deployment.assembly, facts, now)
    }

    /// Only a result that has passed leads to the revision.
    private static func rehearsing(
        _ rehearsal: Deployment.Rehearsal, of name: String, _ facts: DeploymentFacts, _ now: Timestamp
    ) -> Action {
        if rehearsal.result?.hasPassed == false { return .end(.failed, rehearsal.failure) }
        guard facts.assembly?.revision == rehearsal.revision else {
            let text =
                "\(name) got another revision during the rehearsal, from which nothing was rehearsed; deploy again"
            return .end(.failed, Deployment.Reason(.refused, text, refusal: RefusalCause(.changed, .assembly, name)))
        }
        if rehearsal.result != nil { return .attempt }
        guard let trial = facts.trial, trial.id == rehearsal.trial else {
            let text = "the result of the rehearsal is lost, and production is unchanged; deploy again"
            return .end(.failed, Deployment.Reason(.rehearsal, text))
        }
        if let result = trial.result { return .concludeRehearsal(trial, result) }
        // Every trial is queued for a moment.
        guard trial.phase == .queued, now.milliseconds - trial.time.milliseconds > 10_000 else {
            return .followRehearsal(trial, nil)
        }
        return .followRehearsal(trial, Deployment.Reason(.other, "other drills or rehearsals must end first"))
    }

    /// Whether the assembly is still the one that the deployment was meant for.
    private static func isBound(_ deployment: Deployment, to assembly: DeploymentFacts.Launch) -> Bool {
        assembly.wanted != .destroyed && (deployment.launch ?? assembly.launch) == assembly.launch
    }

    private static func destroyed(_ deployment: Deployment) -> Action {
        .end(.cancelled, Deployment.Reason(.destroyed, "\(deployment.assembly) was destroyed meanwhile"))
    }

    private static func rollout(of revision: Int, _ assembly: DeploymentFacts.Launch, _ facts: DeploymentFacts)
        -> Action
    {
        guard let request = facts.request else { return state(of: revision, assembly, hasRun: false) }
        let cause = Cause.of(request.reason, stored: request.cause)
        switch request.state {
        // The assembly may have been started since, and its new runs have not passed their probation.
        case .done where cause?.kind == .revisionDeferred: return .end(.stored, nil)
        case .done: return state(of: revision, assembly, hasRun: true)
        case .failed:
            let text = request.reason ?? "the engine has given up revision \(revision)"
            return .end(.failed, Deployment.Reason(.rollout, text, cause: cause))
        case .superseded:
            if assembly.wanted == .stopped, assembly.revision == revision { return .end(.stored, nil) }
            let text = request.reason ?? "a later change has replaced revision \(revision)"
            return .end(.superseded, Deployment.Reason(.superseded, text, cause: cause))
        case .queued, .working:
            // The engine sets a time for the next attempt only while it cannot go on.
            let isStuck = assembly.record?.isRolloutStuck == true && assembly.record?.revision == revision
            guard let text = request.reason else { return .wait(nil) }
            let reason = Deployment.Reason(.rollout, text, cause: cause)
            // The engine goes on with the launch, and the next deployment may be its fix.
            if request.action == .launch, request.retryAt == nil, cause?.kind == .notHealthyInTime {
                let advice = "correct it and deploy again, or give a slow program more by update.healthy-within"
                return .end(.failed, Deployment.Reason(.rollout, "\(text); it stays launched; \(advice)", cause: cause))
            }
            guard request.retryAt != nil || isStuck else {
                // The engine still waits for a node, so the deployment only says why.
                return .wait(cause?.isForLackOfNode == true ? reason : nil)
            }
            return facts.hasSuccessor ? givingWay(reason) : .wait(reason)
        }
    }

    /// Judges a revision without an open request by the assembly's state.
    ///
    /// - Parameter hasRun: its request is done. A later change of counts then takes nothing from its success.
    private static func state(of revision: Int, _ assembly: DeploymentFacts.Launch, hasRun: Bool) -> Action {
        let isCurrent = assembly.revision == revision
        if assembly.wanted == .stopped, isCurrent || hasRun { return .end(.stored, nil) }
        if hasRun, assembly.record?.state == .running { return .check }
        guard isCurrent else {
            let text = "revision \(assembly.revision) has replaced revision \(revision)"
            return .end(.superseded, Deployment.Reason(.superseded, text))
        }
        guard let record = assembly.record, (record.revision ?? 1) == revision else { return .wait(nil) }
        if record.state == .preerror || record.state == .posterror {
            let cause = Cause.of(record.reason, stored: record.cause)
            let text = record.reason ?? "the assembly \(record.state.phrase)"
            return .end(.failed, Deployment.Reason(.rollout, text, cause: cause))
        }
        guard let rollout = record.rollout else { return record.state == .running ? .check : .wait(nil) }
        guard record.isRolloutStuck == true else { return .wait(nil) }
        let cause = Cause.of(rollout, stored: record.rolloutCause)
        return .end(.failed, Deployment.Reason(.rollout, rollout, cause: cause))
    }

    /// The next deployment may be the fix of a blocked one.
    private static func givingWay(_ blocker: Deployment.Reason) -> Action {
        let text = "the next deployment goes on, because this one is blocked: \(blocker.text)"
        return .end(.superseded, Deployment.Reason(.superseded, text, cause: blocker.cause))
    }

    private static func cancel(_ deployment: Deployment, _ revision: Int, _ assembly: DeploymentFacts.Launch) -> Action
    {
        let (name, settled) = (deployment.assembly, assembly.record?.lastRevisionThatRan)
        let effect: String
        if deployment.changed == false {
            effect = "it has changed nothing"
        } else if assembly.revision != revision {
            effect = "\(name) has revision \(assembly.revision) by now, which stays"
        } else if revision == 1 {
            effect = "\(name) is launched and stays; megam destroy \(name) removes it"
        } else if settled == revision {
            effect = "revision \(revision) has run already and stays; megam rollback \(name) takes it back"
        } else if settled == nil {
            effect = "revision \(revision) stays, because no earlier one has run"
        } else {
            return .cancelUpdate
        }
        return .end(.cancelled, deployment.cancellationReason(effect))
    }
}
