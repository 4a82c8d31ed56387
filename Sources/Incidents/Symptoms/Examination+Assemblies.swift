import LaunchModel
import Scheduler
import Timetable

/// Finds the symptoms of the assemblies that are wanted running.
extension Examination {
    /// One launch, with the records that count.
    private struct Launch {
        let name: String
        let view: AssemblyView
        let specification: AssemblySpecification
        let record: AssemblyRecord
        /// Without the runs of scheduled jobs.
        let assignedInstances: [AssignedInstance]
        let followsGit: Bool

        var isInError: Bool { record.state == .preerror || record.state == .posterror }

        func subject(_ topic: String) -> String { "\(topic)/\(name)/\(record.launch)" }

        func finding(_ kind: Incident.Kind, _ cause: Cause, steps: [NextStep] = []) -> Incident.Finding {
            let next = adapted(steps + cause.nextSteps)
            return Incident.Finding(
                kind, name, cause, steps: next.isEmpty ? [NextStep(.explain, assembly: name)] : next,
                organisation: view.organisation)
        }

        /// Advises a push in place of `megam update` if a git source is followed, whose next push would undo the update.
        func adapted(_ steps: [NextStep]) -> [NextStep] {
            guard followsGit else { return steps }
            let push = NextStep(.pushFix, assembly: name, organisation: view.organisation)
            return steps.flatMap { (step: NextStep) -> [NextStep] in
                if step.action == .correctFile { return [NextStep(.explain, assembly: name), push] }
                return step.action == .update ? [push] : [step]
            }
        }
    }

    /// This many crashes within this many units are a loop, although the instance runs between them.
    private static let loop = (crashes: 3, units: Int64(30))
    /// How long a rollback or a password repair counts as a fault. Without a limit the incident would stay open until the
    /// next revision, which may never come.
    private static let noticeMilliseconds: Int64 = 3_600_000
    /// A backup is overdue this many units after its time.
    static let backupGraceUnits: Int64 = 180

    mutating func examineAssembly(_ name: String) {
        // Skip trial copies. Their faults are reported as the result of their trial, and open no incident of their own.
        guard TrialID(ofAssembly: name) == nil else { return }
        guard let assembly = view.checkedAssembly(name), assembly.wanted?.value?.state == .running,
            let record = assembly.currentRecord, let stored = assembly.specification?.value
        else { return }
        let assignedInstances = assembly.assignments.keys.sorted().flatMap(assembly.assignedInstances).filter {
            !$0.isScheduled
        }
        let source: GitSource? = view.gitSources[GitSourceID(organisation: assembly.organisation, assembly: name)]?
            .value
        let launch = Launch(
            name: name, view: assembly, specification: stored.steered(by: assembly.currentSteering), record: record,
            assignedInstances: assignedInstances, followsGit: source != nil && source?.removedAt == nil)
        examineRuns(of: launch, stranded: noteStranded(of: launch))
        examineLastUpdate(of: launch)
        examinePasswords(of: launch)
        examineJobs(of: launch)
        examineBackups(of: launch)
        examineDrill(of: launch)
        examineSelfReports(of: launch)
    }

    /// Hands the instances that are left on lost nodes to those nodes' symptoms, and returns them.
    private mutating func noteStranded(of launch: Launch) -> [AssignedInstance] {
        let left = launch.assignedInstances.filter { assigned in
            !isAlive(assigned.node) && !assigned.hasEnded
                && launch.view.assignments[assigned.instance]?.keys.contains(where: isAlive) != true
        }
        for assigned in left {
            stranded[assigned.node, default: 0] += 1
            dependants[assigned.node, default: []].insert(launch.name)
            // The engine is about to move any other instance, and its organisation need not hear of it.
            guard launch.isInError || assigned.component.hasVolumes else { continue }
            let isTied = assigned.hasOnlyCopy(in: view)
            let blocker = launch.record.blockers?["\(assigned.instance)"] ?? Cause.cutOff(of: assigned)
            let cause = isTied ? Cause.waitsForVolumes(of: assigned) : blocker.withoutForeignText
            let steps = launch.view.steps(toRecover: assigned, cause, isAlive: isAlive)
            affect(assigned.node, launch, cause, steps: steps)
        }
        return left
    }

    private mutating func affect(_ node: String, _ launch: Launch, _ cause: Cause, steps: [NextStep]) {
        dependants[node, default: []].insert(launch.name)
        guard affected[node]?.last?.assembly != launch.name else { return }
        affected[node, default: []].append(
            Incident.Affected(assembly: launch.name, organisation: launch.view.organisation, cause: cause, steps: steps)
        )
    }

    // MARK: Runs

    /// An assembly has one incident for its runs, however many of them fail.
    private mutating func examineRuns(of launch: Launch, stranded: [AssignedInstance]) {
        guard var (finding, patience) = crashLoop(in: launch) ?? failure(of: launch) ?? darkRoute(of: launch) else {
            return
        }
        let report = finding.cause.chain.lazy.compactMap { cause in
            launch.assignedInstances.first { $0.instance == cause.instance && $0.node == cause.node }?.latest
        }.first
        finding.lastLines = report?.lastEnd?.lastLines
        let up = Set(launch.assignedInstances.filter(\.isUp).map(\.instance.component))
        // If all instances of a component are on lost nodes, the other components may fail only because they cannot reach
        // it. The node's incident covers that, so the assembly opens none.
        let isOfLostNode =
            stranded.contains { !up.contains($0.instance.component) }
            || (!stranded.isEmpty && finding.kind != .crashLoop
                && !launch.assignedInstances.contains { $0.fault != nil })
        if isOfLostNode {
            patience = .endless
        } else if isUnderWay(launch) || isMaintained(launch, isCrashing: finding.kind == .crashLoop) {
            patience = max(patience, .planned)
        }
        add(launch.subject("runs"), finding, patience, assembly: launch.name)
    }

    private func isUnderWay(_ launch: Launch) -> Bool {
        let record = launch.record
        return (record.rollout != nil && record.isRolloutStuck != true) || record.cause?.first(.waitsForMachine) != nil
    }

    /// Whether an upgrade or a reboot of one of its nodes excuses the assembly's fault. Once the node is back, crashes are
    /// not excused, although the maintenance waits for this assembly to run.
    private func isMaintained(_ launch: Launch, isCrashing: Bool) -> Bool {
        guard let node = maintainedNode, launch.assignedInstances.contains(where: { $0.node == node }) else {
            return false
        }
        return !isCrashing || !isAlive(node)
    }

    private func crashLoop(in launch: Launch) -> (Incident.Finding, Symptom.Patience)? {
        let horizon = Timestamp(milliseconds: now.milliseconds - Self.loop.units * unit)
        for assigned in launch.assignedInstances where assigned.assignment.run && !assigned.hasEnded {
            guard let report = assigned.latest, report.crashes != nil || report.isTroubling else { continue }
            let count = report.crashes?.since(horizon).count ?? 0
            guard assigned.fault?.kind == .crashLoop || (count >= Self.loop.crashes && report.state != .failed) else {
                continue
            }
            var cause = Cause.crashLoop(
                of: assigned, count: max(count, report.failures ?? 0), detail: report.lastEnd?.text ?? report.reason)
            if assigned.fault?.kind == .crashLoop { cause.total = assigned.fault?.total }
            if !report.hasLog { cause.lastLines = [] }
            return (launch.finding(.crashLoop, cause), .brief)
        }
        return nil
    }

    private func failure(of launch: Launch) -> (Incident.Finding, Symptom.Patience)? {
        let record = launch.record
        guard record.state != .running else { return nil }
        let up = Set(launch.assignedInstances.filter(\.isUp).map(\.instance.component))
        let isDown = launch.specification.components.contains {
            $0.count > 0 && $0.schedule == nil && $0.isJob != true && !up.contains($0.name)
        }
        let kind: Incident.Kind = isDown ? .down : .degraded
        if launch.isInError, let cause = Cause.of(record.reason, stored: record.cause) {
            let faulty = launch.assignedInstances.first { $0.fault != nil }
            guard let faulty, let fault = faulty.fault else { return (launch.finding(kind, cause), .brief) }
            return (launch.finding(faulty.component.isJob == true ? .jobFailed : kind, fault), .brief)
        }
        let late = launch.assignedInstances.first { $0.assignment.run && !$0.isUp }
        let cause =
            late.map {
                Cause.starting(of: $0, time: $0.latest?.since ?? record.since, detail: $0.latest?.reason, because: nil)
            }
            ?? Cause.inState(name: record.state.rawValue, names: [launch.name], time: record.since, because: nil)
        // A copy of volumes and a job may take any time while the rest runs. A first start loads images.
        let isAtWork = late.map { $0.assignment.seed != nil || $0.component.isJob == true } ?? false
        return (
            launch.finding(kind, cause),
            isAtWork && !isDown ? .endless : isAtWork || record.lastRevisionThatRan == nil ? .planned : .slow
        )
    }

    private func darkRoute(of launch: Launch) -> (Incident.Finding, Symptom.Patience)? {
        for target in launch.view.routes?.value?.targets ?? [] where target.servers.isEmpty {
            guard launch.specification.component(target.component)?.count ?? 0 > 0, let route = target.routes.first
            else { continue }
            let cause = Cause.routeWithoutInstances(
                address: route.address, component: target.component, assembly: launch.name)
            return (launch.finding(.routeWithoutInstances, cause), .brief)
        }
        return nil
    }

    // MARK: Updates, jobs and backups

    /// Each failed release is an incident of its own.
    private mutating func examineLastUpdate(of launch: Launch) {
        guard let note = launch.specification.revision, note.cause == .failure,
            age(of: note.time) < Self.noticeMilliseconds
        else { return }
        let cause = Cause.lastUpdateFailed(earlierRevision: note.restores ?? 1, because: note.failureCause)
        var finding = launch.finding(.rolledBack, cause)
        finding.steps = launch.adapted([NextStep(.correctFile, assembly: launch.name)])
        add(launch.subject("update") + "/\(note.number)", finding, .immediate, assembly: launch.name)
    }

    /// Reports a recent repair of routes' passwords. The routes are protected now, but strangers could have logged in
    /// before, and only the owner can judge the damage.
    private mutating func examinePasswords(of launch: Launch) {
        let notes = launch.view.history.notes + [launch.specification.revision].compactMap(\.self)
        guard let note = notes.last(where: { $0.passwordRepair != nil }), let repair = note.passwordRepair,
            age(of: repair.time) < Self.noticeMilliseconds
        else { return }
        let cause = Cause.routePasswordRepaired(routes: repair.routes, revision: note.number)
        var finding = launch.finding(.routePassword, cause)
        finding.steps = []
        add(launch.subject("password"), finding, .immediate, assembly: launch.name)
    }

    private mutating func examineJobs(of launch: Launch) {
        let verdicts: [ScheduleRecord.State] = [.succeeded, .failed, .timedOut, .lost, .missed]
        for (job, schedule) in (launch.record.schedules ?? [:]).inOrder where schedule.isPaused != true {
            guard let run = schedule.runs.last(where: { verdicts.contains($0.state) }),
                let cause = run.cause(for: InstanceID(assembly: launch.name, component: job, index: 0))
            else { continue }
            var patience = Symptom.Patience.immediate
            if run.state == .lost, let node = run.node {
                let isOfNode = !isAlive(node) && view.nodes[node] != nil
                if isOfNode {
                    affect(node, launch, cause, steps: [NextStep(.explain, assembly: launch.name)])
                }
                if isOfNode || wasLost(node, at: run.endedAt ?? run.due) { patience = .endless }
            }
            add(launch.subject("job") + "/\(job)", launch.finding(.jobFailed, cause), patience, assembly: launch.name)
        }
    }

    private func wasLost(_ node: String, at time: Timestamp) -> Bool {
        book.incidents.values.contains {
            $0.incident.subject == Self.subject(ofNode: node) && $0.incident.closedAt ?? now >= time
        }
    }

    private mutating func examineBackups(of launch: Launch) {
        let subject = launch.subject("backup")
        var proven: Set<InstanceID> = []
        for assigned in launch.assignedInstances {
            let component = assigned.component
            guard let backup = component.backup, let volume = component.backedUpVolumes(of: assigned.instance).first,
                let status = launch.view.volumes[component.volumeID(volume.name, of: assigned.instance)]?[
                    assigned.node]?
                    .value?.backups, status.repository == backup.to
            else { continue }
            if status.attemptedAt != nil, !status.isRunning { proven.insert(assigned.instance) }
            let losses: [BackupLoss] = component.volumeIDs(of: assigned.instance).filter { id in
                component.backedUpVolumes(of: assigned.instance).contains { $0.name == id.name }
            }.compactMap { launch.view.volumes[$0]?[assigned.node]?.value?.backups?.loss }
            if let loss = losses.max(by: { $0.noticedAt < $1.noticedAt }) {
                let cause = Cause.backupsLost(instance: assigned.instance, time: loss.newest)
                add(
                    loss, under: "lost-backups/\(assigned.instance)", launch.finding(.backupsLost, cause),
                    assembly: launch.name)
            }
            if let failure = status.trouble {
                let cause = Cause.backupFailed(
                    of: assigned, name: String(failure.step.prefix(40)), detail: failure.detail)
                var patience: Symptom.Patience =
                    !isAlive(assigned.node) ? .endless : maintainedNode == nil ? .brief : .planned
                // A single failed reading between two backups wakes nobody.
                if status.failure == nil, !failure.isOfCheck { patience = max(patience, .slow) }
                if let holder = backup.holder, !isAlive(holder), view.nodes[holder] != nil {
                    // A drained machine that is off has no incident, so the backups need their own.
                    patience = self.patience(withLossOf: holder) == .brief ? .endless : .planned
                    affect(holder, launch, cause.withoutForeignText, steps: cause.nextSteps)
                }
                add(subject, launch.finding(.backupFailed, cause), patience, assembly: launch.name)
            } else if let due = missedTime(of: backup, status) {
                let finding = launch.finding(
                    .backupOverdue, Cause.backupOverdue(instance: assigned.instance, time: due))
                add(subject, finding, !isAlive(assigned.node) ? .endless : .slow, assembly: launch.name)
            }
        }
        // Keep an open incident open until a backup succeeds. A restore or a move gives the volume a new record without the
        // failure, which does not show that backups work again.
        guard let finding = openFindings[subject], let instance = finding.cause.instance, !proven.contains(instance),
            let component = launch.specification.component(instance.component), component.backup != nil,
            instance.index < component.count
        else { return }
        add(subject, finding, .endless, assembly: launch.name)
    }

    /// A drill that was skipped or found no capacity leaves the last verdict as it is.
    private mutating func examineDrill(of launch: Launch) {
        guard let verdict = launch.view.drill?.value?.verdict, verdict.outcome == .failed else { return }
        // Report nothing if a person has switched the drills off since the failure. No later drill would close the incident.
        let changedAt: Timestamp = launch.specification.revision?.time ?? verdict.endedAt
        if launch.specification.settings?.drill?.isEnabled == false, changedAt > verdict.endedAt { return }
        let cause = Cause.drillFailed(of: launch.name, time: verdict.endedAt, detail: verdict.problem?.text)
        add(launch.subject("drill"), launch.finding(.drillFailed, cause), .immediate, assembly: launch.name)
    }

    private mutating func examineSelfReports(of launch: Launch) {
        for assigned in launch.assignedInstances {
            guard let fault = assigned.latest?.ownFault else { continue }
            let finding = launch.finding(.reportedFault, Cause.reportsFault(of: assigned, detail: fault))
            add(launch.subject("fault"), finding, .brief, assembly: launch.name)
            break
        }
        for (first, own) in launch.view.ownBackups.sorted(by: { $0.key < $1.key }) {
            let subject = launch.subject("own-backup") + "/\(first.component)"
            if let cause = Cause.trouble(of: own, at: now) {
                let finding = launch.finding(own.fault == nil ? .backupOverdue : .backupFailed, cause)
                add(subject, finding, .brief, assembly: launch.name)
            } else if own.until == nil, let finding = openFindings[subject] {
                // A new primary has not reported on its backups yet. Keep the incident open until it has.
                add(subject, finding, .endless, assembly: launch.name)
            }
        }
    }

    /// Returns the due time of a backup that has not begun, or the start of one that has passed all its limits.
    private func missedTime(of backup: BackupSpecification, _ status: BackupStatus) -> Timestamp? {
        let (last, grace) = (status.attemptedAt ?? status.since, Self.backupGraceUnits * unit)
        guard age(of: last) > grace else { return nil }
        // A backup has four steps, and each may take the whole timeout.
        if status.isRunning { return age(of: last) / 4 > backup.timeoutMilliseconds ? last : nil }
        guard let zone = zones(backup.timeZone ?? "UTC"), let cron = try? CronExpression(backup.schedule),
            let due = Timetable(cron, in: zone).next(after: last)
        else { return nil }
        return age(of: due) > grace ? due : nil
    }
}

extension Cause {
    /// The cause without the fields that may quote a secret, or name another organisation's instance.
    var withoutForeignText: Cause {
        map { part in
            part.holder = nil
            part.lastLines = nil
            if ![.wrongZone, .lacksLabel, .wrongArchitecture, .nodeRuledOut, .nodeLacksTopology].contains(part.kind) {
                part.detail = nil
            }
        }
    }
}
