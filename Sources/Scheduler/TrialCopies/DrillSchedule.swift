import CloudModel
import LaunchModel

/// Orders the drills that nobody asks for, one at a time. They are due by the last result, so a new leader repeats none.
struct DrillSchedule {
    private let view: ClusterView
    private let trials: [Trial]
    /// The time between two drills of an assembly, in milliseconds.
    private let interval: Int64

    /// Returns nil while no drill may be ordered.
    init?(_ view: ClusterView, trials: [Trial]) {
        guard let seconds = view.offsite?.value?.drillSeconds, view.rollout?.value?.state != .running,
            !trials.contains(where: { $0.isWeekly && $0.removedAt == nil })
        else { return nil }
        self.view = view
        self.trials = trials.filter { $0.purpose != .preview }
        interval = Int64(min(max(1, seconds), 1 << 30)) * 1_000
    }

    /// Returns the step that orders the most overdue drill.
    func nextOrder(_ clock: inout TrialClock, newID: () -> TrialID) -> Step? {
        var due: [(time: Int64, name: String)] = []
        for (name, assembly) in view.assemblies where TrialID(ofAssembly: name) == nil {
            guard let (since, wait) = pause(of: name, assembly), clock.hasPassed(wait, since: since) else { continue }
            // A person has called the last one off, and does not want the next at once.
            let cancelled = trials.last { $0.assembly == name && $0.isWeekly && $0.result?.outcome == .cancelled }
            if let end = cancelled?.result?.endedAt, !clock.hasPassed(interval / 28, since: end) { continue }
            due.append((since.milliseconds + wait, name))
        }
        for (_, name) in due.sorted(by: { $0 < $1 }) {
            guard let assembly = view.assemblies[name], let specification = assembly.specification else { continue }
            let trial = Trial(
                newID(), .drill, of: name, in: assembly.organisation, launch: specification.createRevision,
                time: clock.now, by: nil)
            if let last = assembly.drill?.value?.last, repeatsSkip(trial, last),
                !clock.hasPassed(interval, since: last.endedAt)
            {
                continue
            }
            var step = Step(.trial(trial.id))
            step.compares = [
                Step.Compare(key: trial.id.key, modRevision: 0),
                Step.Compare(key: Keys.specification(name), modRevision: specification.modRevision),
                Step.Compare(key: Keys.drill(name), modRevision: assembly.drill?.modRevision ?? 0),
            ]
            step.puts = [Step.Put(key: trial.id.key, value: trial.json)]
            return step
        }
        return nil
    }

    /// Returns the wait before an assembly's next drill, in milliseconds; nil if it gets none.
    private func pause(of name: String, _ assembly: AssemblyView) -> (since: Timestamp, wait: Int64)? {
        guard let specification = assembly.specification?.value, assembly.wanted?.value?.state == .running,
            let record = assembly.currentRecord, record.state == .running, record.rollout == nil,
            specification.settings?.drill?.isEnabled != false,
            specification.components.contains(where: { $0.backup != nil || $0.hasArchive }),
            specification.trialObstacle == nil,
            // A drill would also remove the copy that a person has kept.
            !trials.contains(where: { $0.assembly == name && $0.removedAt == nil })
        else { return nil }
        guard let last = assembly.drill?.value?.last else {
            guard let first = firstBackup(of: specification, assembly, runningSince: record.since) else { return nil }
            return (first, interval / 7)
        }
        switch last.outcome {
        case .failed, .skipped: return (last.endedAt, interval / 7)
        case .noRoom: return (last.endedAt, interval / 28)
        case .checked, .restored, .cancelled, .other: return (last.endedAt, interval)
        }
    }

    private func firstBackup(of specification: AssemblySpecification, _ assembly: AssemblyView, runningSince: Timestamp)
        -> Timestamp?
    {
        var times: [Timestamp] = []
        for stored in assembly.volumes.values.flatMap(\.values) {
            if let oldest = stored.value?.backups?.snapshots.last { times.append(oldest.time) }
        }
        if specification.components.contains(where: \.hasArchive) {
            for own in assembly.ownBackups.values where own.until != nil { times.append(own.since ?? runningSince) }
        }
        return times.min()
    }

    /// Whether a drill would be skipped for the same reason as the last one.
    private func repeatsSkip(_ trial: Trial, _ last: TrialSummary) -> Bool {
        guard last.outcome == .skipped else { return false }
        do throws(TrialProblem) {
            _ = try TrialScope(trial, in: view)
            return false
        } catch {
            return error.kind == last.problem?.kind
        }
    }
}
