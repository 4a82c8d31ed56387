import LaunchModel

/// Removes the copies of a trial that has ended, and later its record.
extension TrialPlanning {
    mutating func stepAfterEnd(_ result: TrialSummary, in room: TrialCapacity) -> Step? {
        if let removedAt = trial.removedAt {
            return clock.hasPassed(TrialLimits.recordMilliseconds, since: removedAt) ? deleteRecord() : nil
        }
        if isKept(after: result, in: room) { return noteAbsence() }
        var step = makeStep { _ in }
        var isAnyLeft = false
        var destroys = false
        for copy in trial.copies.reversed() {
            guard let launched = assembly(of: copy) else { continue }
            isAnyLeft = true
            if step.destroy(copy: trial.name(of: copy), launched, of: trial.id) { destroys = true }
        }
        if destroys { return step }
        return isAnyLeft ? nil : sweep()
    }

    private mutating func isKept(after result: TrialSummary, in room: TrialCapacity) -> Bool {
        let hasFailed = result.outcome == .failed || result.problem?.kind == .isolation
        guard trial.keepsFailed == true, hasFailed, trial.copies.contains(where: \.isLaunched) else { return false }
        let own = trial
        // The next try of the same assembly needs the capacity.
        let hasSuccessor = view.readableTrials.contains { (other: Trial) -> Bool in
            guard other.id != own.id, other.assembly == own.assembly, other.organisation == own.organisation else {
                return false
            }
            if other.purpose == .preview { return false }
            return other.startedAt.map { $0 > result.endedAt } ?? (other.result == nil)
        }
        guard !hasSuccessor, reasonToStop(in: room) == nil else { return false }
        return !clock.hasPassed(TrialLimits.keptMilliseconds, since: result.endedAt)
    }

    /// Deletes the secrets of copies that were never launched, and the data of those that a person destroyed without it.
    private func sweep() -> Step {
        var step = makeStep { $0.removedAt = now }
        for copy in trial.copies {
            let name = trial.name(of: copy)
            let left = view.assemblies[name]
            // An assembly of this name without the mark is somebody else's.
            guard left?.specification == nil else { continue }
            step.compares.append(Step.Compare(key: Keys.specification(name), modRevision: 0))
            step.deletes.append(.application(name))
            guard copy.isLaunched, let node = trial.node, view.nodes[node] != nil else { continue }
            let subject = Deletion.Subject.volumes(assembly: name)
            let hasVolume = left?.volumes.values.contains { $0[node] != nil } ?? false
            // An absent node may have a volume that the store has not heard of.
            guard hasVolume || !isNodeAlive, left?.volumeOrders[subject]?[node] == nil else { continue }
            step.puts.append(Step.Put(key: Keys.deletion(node, subject), value: Deletion(since: now).json))
        }
        return step
    }
}

extension Step {
    /// Adds the wish to destroy an assembly with its volumes, if it has a trial's mark and is not wanted so already.
    ///
    /// This is the only place where a trial destroys anything.
    mutating func destroy(copy name: String, _ assembly: AssemblyView, of id: TrialID) -> Bool {
        guard let specification = assembly.specification, let ownership = assembly.ownership,
            assembly.mark(asCopy: name)?.id == id
        else { return false }
        var wanted = assembly.wanted?.value ?? Wanted(.destroyed)
        guard wanted.state != .destroyed || wanted.deletesVolumes != true else { return false }
        wanted.state = .destroyed
        wanted.deletesVolumes = true
        compares += [
            Compare(key: Keys.specification(name), modRevision: specification.modRevision),
            Compare(key: Keys.organisation(name), modRevision: ownership.modRevision),
            Compare(key: Keys.wanted(name), modRevision: assembly.wanted?.modRevision ?? 0),
        ]
        puts.append(Put(key: Keys.wanted(name), value: wanted.json))
        return true
    }
}
