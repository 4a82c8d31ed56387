import LaunchModel

/// Plans the next action of one trial. This file has its admission and its end, and the extensions have the phases between.
struct TrialPlanning {
    typealias Action = TrialPlanner.Action

    /// A trial ends when its node has been absent for this long. An agent's restart takes less time.
    private static let absenceMilliseconds: Int64 = 30_000
    private static let mostNotes = 20

    let view: ClusterView
    let trial: Trial
    let hide: (_ text: String, _ assembly: String) -> String
    var clock: TrialClock
    private let entry: StoreEntry<Trial>

    /// Returns nil if the record is missing or unreadable.
    init?(_ id: TrialID, in view: ClusterView, clock: TrialClock, hide: @escaping (String, String) -> String) {
        guard let entry = view.trials[id], let trial = entry.value else { return nil }
        self.view = view
        self.trial = trial
        self.hide = hide
        self.clock = clock
        self.entry = entry
    }

    var now: Timestamp { clock.now }

    /// The assembly that the trial is about; nil if that launch is gone, or is being destroyed.
    var original: AssemblyView? {
        guard let assembly = view.assemblies[trial.assembly], assembly.specification?.createRevision == trial.launch,
            assembly.organisation == trial.organisation, assembly.wanted?.value?.state != .destroyed
        else { return nil }
        return assembly
    }

    var isNodeAlive: Bool { trial.node.map { view.alive[$0] != nil } ?? false }

    /// Whether the node's agent has registered anew since the record was last written.
    private var hasAgentRestarted: Bool {
        guard let node = trial.node, let presence = view.alive[node] else { return false }
        return presence.modRevision > entry.modRevision
    }

    /// The findings so far.
    var findings: TrialSummary {
        trial.findings ?? TrialSummary(.other, startedAt: trial.startedAt ?? now, endedAt: trial.startedAt ?? now)
    }

    /// Returns a launched copy; nil unless it has a specification and this trial's mark.
    func assembly(of copy: Trial.Copy) -> AssemblyView? {
        let name = trial.name(of: copy)
        guard let assembly = view.checkedAssembly(name), assembly.specification != nil,
            assembly.mark(asCopy: name)?.id == trial.id
        else { return nil }
        return assembly
    }

    mutating func next(in room: TrialCapacity, mayAdmit: inout Bool) -> Action? {
        if let result = trial.result { return stepAfterEnd(result, in: room).map { Action.commit($0) } }
        if let problem = reasonToStop(in: room) { return .commit(end(with: problem)) }
        if trial.purpose == .preview { return watchPreview().map { Action.commit($0) } ?? startProviders() }
        // Only a later release knows how any other trial goes on, so this one lets it expire.
        let isKnown = trial.purpose != .other && trial.phase != .other
        if isKnown, trial.node == nil { return admit(in: room, mayAdmit: &mayAdmit).map { Action.commit($0) } }
        if clock.hasPassed(TrialLimits.workMilliseconds, since: trial.startedAt ?? trial.time) {
            return .commit(endForTime())
        }
        guard isKnown else { return nil }
        if trial.phase == .checking, !isNodeAlive { return .commit(enter(.starting)) }
        if let step = noteAbsence() { return .commit(step) }
        // The reports of an absent node are gone, and their lack shows nothing about the copies.
        guard isNodeAlive else { return nil }
        let step: Step?
        switch trial.phase {
        case .starting where trial.hasSecrets != true:
            guard let changed = firstChangedOriginal else { return .storeSecrets(trial.id) }
            step = end(with: TrialProblem.changed(changed))
        case .starting: step = trial.copies.allSatisfy(\.isLaunched) ? awaitStart() : launchNextCopy()
        // The command has gone with its node or agent. It starts again when the whole copy runs.
        case .checking where hasAgentRestarted: step = enter(.starting)
        case .checking: return awaitCommand()
        case .updating: step = awaitUpdate()
        case .rollingBack: step = awaitRollback()
        case .queued, .serving, .other: step = nil
        }
        return step.map { Action.commit($0) }
    }

    /// Ends a preview at its time, and notes the absence of its node.
    private mutating func watchPreview() -> Step? {
        // `hasPassed` takes a start in the future for a wrong clock, so it cannot be given the expiry itself. Count the
        // longest lifetime from a start that lies this far before the expiry.
        let longest = Int64(PreviewLimits.lifetimeSeconds.upperBound) * 1_000
        let expiry: Timestamp = trial.preview?.expiresAt ?? trial.time
        if clock.hasPassed(longest, since: Timestamp(milliseconds: expiry.milliseconds - longest)) {
            return end(with: TrialProblem(.timedOut, "it has expired; the next deployment brings it back"))
        }
        return trial.node == nil ? nil : noteAbsence()
    }

    /// Launches the copies that a preview binds. Its own copy is launched already, and waits for them.
    private func startProviders() -> Action? {
        guard trial.copies.count > 1, isNodeAlive else { return nil }
        if trial.copies.allSatisfy(\.isLaunched) {
            return finishRestores(of: runningCopies.dropLast()).map { .commit($0) }
        }
        if let changed = firstChangedOriginal { return .commit(end(with: TrialProblem.changed(changed))) }
        return trial.hasSecrets == true ? launchNextCopy().map { .commit($0) } : .storeSecrets(trial.id)
    }

    /// Returns a step that changes the trial's record, unless another step has done so first.
    func makeStep(_ change: (inout Trial) -> Void) -> Step {
        var changed = trial
        change(&changed)
        var step = Step(.trial(trial.id))
        step.compares = [Step.Compare(key: trial.id.key, modRevision: entry.modRevision)]
        step.puts = [Step.Put(key: trial.id.key, value: entry.rewritten(changed))]
        return step
    }

    /// Returns a step that begins a phase.
    func enter(_ phase: Trial.Phase, _ change: (inout Trial) -> Void = { _ in }) -> Step {
        makeStep { record in
            record.phase = phase
            record.since = now
            record.failingSince = nil
            record.runningSince = nil
            change(&record)
        }
    }

    // MARK: Admission

    private mutating func admit(in room: TrialCapacity, mayAdmit: inout Bool) -> Step? {
        let others = view.readableTrials.filter { $0.id != trial.id && $0.result == nil && $0.purpose != .preview }
        // Cancel a duplicate weekly drill. A transaction that ordered one and got no answer may still commit after its
        // retry.
        if trial.isWeekly, others.contains(where: { $0.isWorking && $0.isWeekly && $0.assembly == trial.assembly }) {
            return end(with: TrialProblem(.cancelled, "another drill of \(trial.assembly) is under way"))
        }
        let scope: TrialScope
        do throws(TrialProblem) { scope = try TrialScope(trial, in: view) } catch { return end(with: error) }
        if let problem = commandProblem(in: scope) { return end(with: problem) }
        switch room.admit(trial, scope) {
        case .refused(let reason): return end(with: TrialProblem(.noRoom, reason))
        case .later:
            guard clock.hasPassed(TrialLimits.queuedMilliseconds, since: trial.time) else { return nil }
            return end(with: TrialProblem(.noRoom, "other trials have held the capacity for 15 minutes; try again"))
        case .node(let node):
            guard mayAdmit else { return nil }
            mayAdmit = false
            let time = now
            var step = enter(.starting) { record in
                record.node = node
                record.startedAt = time
                record.copies = scope.parts.map(\.record)
            }
            // Compare the records of the other queued trials. An earlier step that admitted one of them may have got no
            // answer and still commit, and both trials would then take the same capacity.
            for other in others.filter({ $0.node == nil }).prefix(Step.maximumOperations - 10) {
                step.compares.append(
                    Step.Compare(key: other.id.key, modRevision: view.trials[other.id]?.modRevision ?? 0))
            }
            return step
        }
    }

    // MARK: The end

    /// Returns why the copies must go now. It also ends the keeping of failed ones.
    mutating func reasonToStop(in room: TrialCapacity) -> TrialProblem? {
        if trial.isCancelled == true { return TrialProblem(.cancelled, "it was cancelled") }
        if original == nil { return TrialProblem(.changed, "\(trial.assembly) was destroyed meanwhile") }
        for copy in trial.copies where copy.isLaunched {
            if let launched = assembly(of: copy), launched.wanted?.value?.state != .destroyed { continue }
            return TrialProblem(.cancelled, "its copy \(trial.name(of: copy)) was destroyed")
        }
        if let reason = room.reasonToGiveWay(for: trial) { return TrialProblem(.gaveWay, reason) }
        guard !isNodeAlive, let since = trial.absentSince, clock.hasPassed(Self.absenceMilliseconds, since: since)
        else {
            return nil
        }
        return TrialProblem(.gaveWay, "its node \(trial.node ?? "") is lost")
    }

    /// Returns the step that notes that the node has gone or has returned; nil if the record knows that.
    func noteAbsence() -> Step? {
        guard isNodeAlive == (trial.absentSince != nil) else { return nil }
        return makeStep { record in
            record.absentSince = isNodeAlive ? nil : now
            record.failingSince = nil
            record.runningSince = nil
        }
    }

    private func endForTime() -> Step {
        // The update has passed, and the test of the rollback is only advice.
        if trial.phase == .rollingBack { return endRehearsal(rollback: .unknown) }
        let hours = TrialLimits.workMilliseconds / 3_600_000
        return end(with: TrialProblem(.timedOut, "it was still \(trial.phase.rawValue) after \(hours) hours"))
    }

    /// Returns the step that writes the result.
    ///
    /// - Parameters:
    ///   - problem: nil if the copy is checked.
    ///   - summary: the findings, if there are more than the record has.
    ///   - judgesBackup: false if the result says nothing about the backup, so that it opens and ends no incident.
    func end(with problem: TrialProblem?, findings summary: TrialSummary? = nil, judgesBackup: Bool = true) -> Step {
        var result = summary ?? findings
        result.outcome = problem?.resultingOutcome ?? .checked
        result.problem = problem
        result.problem?.text = (problem?.text ?? "").shortened
        result.endedAt = now
        if let node = trial.node, view.nodes[node]?.value?.trials?[trial.id.description]?.hasLostWalls == true {
            let warning =
                "another program has changed the packet filter of \(node), so a call of the copy may have passed"
            result.notes = [warning] + (result.notes ?? [])
        }
        let notes: [String] = (result.notes ?? []).prefix(Self.mostNotes).map(\.shortened)
        result.notes = notes.isEmpty ? nil : notes
        var step = makeStep { record in
            record.result = result
            record.findings = nil
            // A preview has deployments, and may have secrets, before it has a node.
            if record.node == nil, record.purpose != .preview { record.removedAt = now }
        }
        guard trial.purpose == .drill, result.outcome != .cancelled, let assembly = original else { return step }
        let hasRun = result.outcome == .checked || result.outcome == .restored || result.outcome == .failed
        let isVerdict = hasRun && judgesBackup
        let status = DrillStatus(last: result, verdict: isVerdict ? result : assembly.drill?.value?.verdict)
        // A key that outlasted the assembly would block the next launch of its name.
        step.compares += [
            Step.Compare(
                key: Keys.specification(trial.assembly), modRevision: assembly.specification?.modRevision ?? 0),
            Step.Compare(key: Keys.drill(trial.assembly), modRevision: assembly.drill?.modRevision ?? 0),
        ]
        let json: [UInt8] = assembly.drill?.rewritten(status) ?? status.json
        step.puts.append(Step.Put(key: Keys.drill(trial.assembly), value: json))
        return step
    }

    /// Returns the step that deletes the record, with the revision that it has rehearsed.
    func deleteRecord() -> Step {
        var step = Step(.trial(trial.id))
        step.compares = [Step.Compare(key: trial.id.key, modRevision: entry.modRevision)]
        step.deletes = [.key(trial.id.key), .key(trial.id.revisionKey(of: trial.assembly))]
        return step
    }
}
