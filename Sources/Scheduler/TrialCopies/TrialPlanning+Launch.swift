import LaunchModel

/// Launches a trial's copies, and gives them their next revisions.
extension TrialPlanning {
    /// The first original that is no longer as the admission found it, or whose copy's name another assembly has.
    var firstChangedOriginal: String? {
        let changed = trial.copies.first { copy in
            guard !copy.isLaunched else { return false }
            let taken = view.assemblies[trial.name(of: copy)]
            let isFree = taken?.specification == nil && taken?.wanted == nil && taken?.ownership == nil
            return !isFree || view.original(of: copy) == nil
        }
        return changed?.original
    }

    /// Chooses the backups only now, so that a backup's retention has the least time to remove them.
    func launchNextCopy() -> Step? {
        if let changed = firstChangedOriginal { return end(with: TrialProblem.changed(changed)) }
        guard let node = trial.node, let index = trial.copies.firstIndex(where: { !$0.isLaunched }) else { return nil }
        let copy = trial.copies[index]
        let scope: TrialScope
        let isPreview = trial.purpose == .preview
        do throws(TrialProblem) {
            scope =
                isPreview
                ? try TrialScope(ofPreview: trial, provider: copy.original, hasData: copy.beginsEmpty != true, in: view)
                : try TrialScope(trial, in: view)
        } catch { return end(with: error) }
        // The secrets and the capacity were taken for the assemblies of the admission.
        guard isPreview || scope.parts.map(\.record.original) == trial.copies.map(\.original),
            let part = scope.parts.first(where: { $0.record.original == copy.original })
        else { return end(with: TrialProblem.changed(trial.assembly)) }
        var summary = findings
        summary.notes = scope.notes
        if let time = part.data.backupTime { summary.backupTime = min(summary.backupTime ?? time, time) }
        var step = makeStep { record in
            record.copies[index].isLaunched = true
            record.copies[index].measures = part.record.measures
            record.copies[index].unloadedDumps = part.data.unloadedDumps.isEmpty ? nil : part.data.unloadedDumps
            record.findings = summary
        }
        let name = trial.name(of: copy)
        let source: Int64 = view.original(of: copy)?.specification?.modRevision ?? 0
        step.compares.append(Step.Compare(key: Keys.specification(copy.original), modRevision: source))
        for key in [Keys.specification(name), Keys.wanted(name), Keys.organisation(name)] {
            step.compares.append(Step.Compare(key: key, modRevision: 0))
        }
        var specification = part.specification
        specification.revision = RevisionNote(number: 1, cause: .launch, time: now, by: trial.by)
        specification.revision?.verified = trial.verified
        var ownership = Ownership(organisation: copy.organisation)
        let seeds = part.data.seeds
        ownership.trial = TrialMark(
            id: trial.id, original: copy.original, node: node, seeds: seeds.isEmpty ? nil : seeds)
        let json = specification.json
        step.puts += [
            Step.Put(key: Keys.organisation(name), value: ownership.json),
            Step.Put(key: Keys.specification(name), value: json),
            Step.Put(key: Keys.revision(name, 1), value: json),
            Step.Put(key: Keys.wanted(name), value: Wanted(.running).json),
        ]
        return step
    }

    /// Adds the next revision of a copy to a step.
    ///
    /// - Parameter restores: the earlier revision that has this content, for a rollback.
    func revise(_ copy: RunningCopy, to content: AssemblySpecification, restores: Int? = nil, in step: inout Step) {
        var next = content
        let number = copy.specification.revisionNumber.following
        next.revision = RevisionNote(
            number: number, cause: restores == nil ? .update : .rollback, time: now, by: trial.by, restores: restores)
        next.revision?.verified = trial.verified
        let json = next.json
        let key = Keys.specification(copy.name)
        step.compares.append(Step.Compare(key: key, modRevision: copy.view.specification?.modRevision ?? 0))
        step.puts += [Step.Put(key: key, value: json), Step.Put(key: Keys.revision(copy.name, number), value: json)]
    }
}
