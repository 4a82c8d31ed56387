import LaunchModel

/// Follows the copies until they run or fail, and ends a drill.
extension TrialPlanning {
    /// The course of the copies since they were last changed.
    enum Course {
        /// The step, if any, notes that they have begun or ceased to run or to fail.
        case open(Step?)
        case running
        case failed
    }

    static let steadyMilliseconds: Int64 = 10_000
    /// How long running copies wait for the sizes of their restored volumes. The agent writes these apart from its report,
    /// so they may come later.
    private static let countMilliseconds: Int64 = 60_000
    private static let mostLines = 20

    /// The copies whose specification is readable. The assembly's own is the last.
    var runningCopies: [RunningCopy] {
        let node = view.nodes[trial.node ?? ""]?.value
        let observation = node?.trials?[trial.id.description] ?? TrialObservation()
        return trial.copies.compactMap { (copy: Trial.Copy) -> RunningCopy? in
            guard let launched = assembly(of: copy), let specification = launched.specification?.value else {
                return nil
            }
            return RunningCopy(
                name: trial.name(of: copy), record: copy, view: launched, specification: specification,
                sighting: observation)
        }
    }

    var ownCopy: RunningCopy? { runningCopies.first { $0.record.original == trial.assembly } }

    /// The first component, as `ASSEMBLY.COMPONENT`, that runs beside its restored dump and not on it.
    var unloadedDump: String? {
        for copy in trial.copies where copy.organisation == trial.organisation {
            if let component = copy.unloadedDumps?.first { return "\(copy.original).\(component)" }
        }
        return nil
    }

    /// The command of a drill: its own, or else that of the assembly's settings.
    var command: DrillCommand? {
        guard trial.purpose == .drill else { return nil }
        return trial.command ?? original?.specification?.value?.settings?.drill?.command
    }

    /// Returns why the command has no instance to run in.
    func commandProblem(in scope: TrialScope) -> TrialProblem? {
        guard let command, let components = scope.parts.last?.specification.components else { return nil }
        let running = components.filter { $0.count > 0 }.map(\.name)
        if command.component.map({ running.contains($0) }) ?? (running.count == 1) { return nil }
        let choice = running.prefix(10).joined(separator: ", ")
        return TrialProblem(
            .notCopyable, "the drill's command needs a component that runs in the copy: one of \(choice)")
    }

    mutating func awaitStart() -> Step? {
        let copies = runningCopies
        guard copies.count == trial.copies.count else { return nil }
        if let step = finishRestores(of: copies) { return step }
        let isCounted = copies.flatMap(\.restoredVolumes).allSatisfy { $0.restored != nil }
        let steady = isCounted ? Self.steadyMilliseconds : Self.countMilliseconds
        switch course(of: copies, steadyFor: steady) {
        case .open(let step): return step
        case .failed: return endFailedStart(of: copies)
        case .running:
            let verdict = makeVerdict(of: copies)
            if trial.purpose == .rehearsal, isCounted { return beginUpdate(after: verdict) }
            return command != nil && isCounted && verdict.lostFiles == nil ? enter(.checking) : end(by: verdict)
        }
    }

    /// Ends the trial if a restore has failed, and takes the archive from a copy that has its data.
    func finishRestores(of copies: [RunningCopy]) -> Step? {
        for copy in copies {
            if let problem = restoreProblem(of: copy) { return end(with: problem) }
        }
        return copies.first { $0.isRestoring && $0.isRunning }.map(dropArchives)
    }

    mutating func course(of copies: [RunningCopy], steadyFor milliseconds: Int64) -> Course {
        let awaitsData = trial.phase == .starting && copies.contains(where: \.isStartingOnData)
        let troubles: [RunningCopy.Trouble] = awaitsData ? [] : copies.flatMap(\.troubles)
        let patience: Int64? = troubles.map(\.patienceMilliseconds).min()
        let isRunning = patience == nil && copies.allSatisfy { $0.isRunning && !$0.isRestoring }
        // The minutes that one instance has waited for its image must not count against the crash of another.
        let isGraver = (patience ?? .max) < (trial.patienceMilliseconds ?? 0)
        let failingSince: Timestamp? = patience == nil ? nil : isGraver ? now : trial.failingSince ?? now
        let runningSince: Timestamp? = isRunning ? trial.runningSince ?? now : nil
        guard failingSince == trial.failingSince, runningSince == trial.runningSince,
            patience == trial.patienceMilliseconds
        else {
            let step = makeStep { record in
                record.failingSince = failingSince
                record.patienceMilliseconds = patience
                record.runningSince = runningSince
            }
            return .open(step)
        }
        if let patience, let failingSince, clock.hasPassed(patience, since: failingSince) { return .failed }
        if let runningSince, clock.hasPassed(milliseconds, since: runningSince) { return .running }
        return .open(nil)
    }

    /// Returns a problem that has no secrets, and names the original in place of the copy.
    func makeProblem(
        _ kind: TrialProblem.Kind, _ text: String, of copy: RunningCopy, instance: InstanceID?, lastLines: [String]?
    ) -> TrialProblem {
        let name = copy.record.original
        // Another organisation's logs and reasons are its own.
        guard copy.record.organisation == trial.organisation else {
            return TrialProblem(
                kind, "the copy of \(name) does not run; its owner can find out why by a drill of \(name)")
        }
        func hidden(_ raw: String) -> String { hide(hide(raw, copy.name), name) }
        let sentence = hidden(text).replacing(copy.name, with: name).printable(limit: 1_000)
        var problem = TrialProblem(kind, sentence, component: name == trial.assembly ? instance?.component : nil)
        let log = hidden((lastLines ?? []).joined(separator: "\n"))
        let lines: [String] = log.split(whereSeparator: \.isNewline).suffix(Self.mostLines).map {
            $0.printable(limit: 500)
        }
        problem.lastLines = lines.isEmpty ? nil : lines
        return problem
    }

    private func restoreProblem(of copy: RunningCopy) -> TrialProblem? {
        // The engine has gone back to the revision that reads the archive.
        if let cause = copy.failedUpdate {
            let instance = cause.chain.compactMap(\.instance).first
            let lines = instance.flatMap { copy.lastLines(of: $0, since: trial.since) }
            let text = "it does not start on the restored data: \(cause.fact)"
            return makeProblem(.restoreFailed, text, of: copy, instance: instance, lastLines: lines)
        }
        for (key, fault) in (copy.sighting.restoreFaults ?? [:]).inOrder {
            guard let instance = InstanceID(key), instance.assembly == copy.name else { continue }
            let kind: TrialProblem.Kind
            let text: String
            switch fault {
            case .noSpace:
                return TrialProblem(.noRoom, "the disk of \(trial.node ?? "its node") has no space for the data")
            case .truncated: (kind, text) = (.truncated, "the backup of \(instance) has a file that is cut short")
            case .damaged: (kind, text) = (.restoreFailed, "the backup of \(instance) fails its check")
            case .unreadable: (kind, text) = (.restoreFailed, "the backup of \(instance) cannot be restored")
            }
            // The agent's report has the details, and follows this observation at once.
            guard let report = copy.view.assignedInstances(of: instance).last?.latest, report.state == .waiting else {
                continue
            }
            let details = report.reason.map { ": \($0)" } ?? ""
            // A new backup builds on the damaged files, so it does not fix them.
            let saver = InstanceID(
                assembly: copy.record.original, component: instance.component,
                index: instance.index)
            let advice =
                fault == .unreadable
                ? "; if the repository is damaged, " + NextStep(.repairBackups, instance: saver).text : ""
            return makeProblem(kind, text + details + advice, of: copy, instance: instance, lastLines: nil)
        }
        return nil
    }

    /// The next revision has no access to the archive, and only that one gets its clients.
    private func dropArchives(of copy: RunningCopy) -> Step {
        var content = copy.specification
        for (index, component) in copy.specification.components.enumerated() where component.archive != nil {
            var rule = component.update ?? UpdateRule()
            rule.stableForMilliseconds = 0
            content.components[index].update = rule
            content.components[index].archive = nil
        }
        var step = makeStep { record in
            record.failingSince = nil
            record.runningSince = nil
        }
        revise(copy, to: content, in: &step)
        return step
    }

    private func endFailedStart(of copies: [RunningCopy]) -> Step {
        var verdict = makeVerdict(of: copies)
        for copy in copies {
            for trouble in copy.troubles {
                var kind: TrialProblem.Kind = copy.isRestoring ? .restoreFailed : .unhealthy
                // Nothing of it was placed, which says nothing about its backups.
                if let state = copy.state, state.state == .preerror {
                    kind = state.cause?.first(.pinnedNodeUnfit) == nil ? .notCopyable : .noRoom
                }
                let problem = makeProblem(
                    kind, trouble.text, of: copy, instance: trouble.instance, lastLines: trouble.lastLines)
                guard kind == .unhealthy else { return end(with: problem) }
                let wasRefused = copy.sighting.refusedCallers?.contains { $0 == trouble.instance } ?? false
                verdict.failures.append(DrillVerdict.Failure(problem: problem, wasRefused: wasRefused))
            }
        }
        return end(by: verdict)
    }

    private func makeVerdict(of copies: [RunningCopy]) -> DrillVerdict {
        var verdict = DrillVerdict()
        verdict.volumes = copies.filter { $0.record.organisation == trial.organisation }.flatMap(\.restoredVolumes)
        verdict.hasArchive = copies.contains { $0.specification.components.contains(where: \.startsFromArchive) }
        verdict.isRehearsal = trial.purpose == .rehearsal
        verdict.unloadedDump = unloadedDump
        if let own = copies.last { verdict.isChecked = own.isChecked(as: own.specification) }
        return verdict
    }

    /// Returns the findings with those of a verdict.
    func addingToFindings(_ verdict: DrillVerdict) -> TrialSummary {
        var summary = findings
        summary.notes = verdict.judge().notes + (summary.notes ?? [])
        summary.restored = verdict.restored
        return summary
    }

    private func end(by verdict: DrillVerdict) -> Step {
        end(with: verdict.judge().problem, findings: addingToFindings(verdict))
    }

    // MARK: The command

    mutating func awaitCommand() -> Action {
        // The setting was removed meanwhile.
        guard var chosen = command else { return .commit(end(by: makeVerdict(of: runningCopies))) }
        if clock.hasPassed(TrialLimits.commandMilliseconds, since: trial.since) {
            let reason = "it has not ended within \(TrialLimits.commandMilliseconds / 60_000) minutes"
            return .commit(conclude(after: TrialPlanner.CommandEnd(code: nil, reason: reason)))
        }
        if chosen.component == nil { chosen.component = ownCopy?.specification.instances.first?.component }
        return .runCommand(trial.id, chosen)
    }

    /// Returns the step that ends a drill after its command.
    func conclude(after command: TrialPlanner.CommandEnd) -> Step {
        var verdict = makeVerdict(of: runningCopies)
        if command.code == 0 {
            verdict.command = .passed
        } else {
            let opening =
                command.code.map { "the drill's command has ended with \($0)" } ?? "the drill's command has failed"
            var problem = TrialProblem(.commandFailed, opening)
            if let own = ownCopy {
                let text = opening + (command.reason.map { ": \($0)" } ?? "")
                problem = makeProblem(.commandFailed, text, of: own, instance: nil, lastLines: [command.output])
            }
            problem.component = self.command?.component
            verdict.command = .failed(problem)
        }
        // 126 and 127 mean that the program cannot be run or is not found. Whoever has just typed it sees that,
        // but a saved command that cannot run would spoil every weekly drill unseen.
        let isMistyped = trial.command != nil && (command.code == 126 || command.code == 127)
        let found: TrialProblem? = verdict.judge().problem
        let judgesBackup = !isMistyped || found?.kind != TrialProblem.Kind.commandFailed
        return end(with: found, findings: addingToFindings(verdict), judgesBackup: judgesBackup)
    }
}
