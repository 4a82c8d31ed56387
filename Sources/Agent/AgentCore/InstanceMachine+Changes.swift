import LaunchModel
import RunModel

/// Follows the changes of an assignment that keeps its token: a new revision, an order to restart, other bindings.
extension InstanceMachine {
    /// Why the live run must be replaced; nil if it may stay.
    var replacementReason: String? {
        guard let record, let assignment = record.assignment else { return nil }
        if let reason = record.change(in: assignment) { return reason }
        let hasLostPorts = record.ports == nil && assignment.component.ports?.isEmpty == false
        return hasLostPorts ? "restarts, because the note of its ports was lost" : nil
    }

    /// Updates the record of an instance without a run to match its assignment.
    mutating func acceptChanges(_ now: Now) {
        guard var record, let assignment = record.assignment else { return }
        let isRevised = record.isRevised(by: assignment)
        if let reason = record.change(in: assignment), isRevised || record.state != .completed {
            record.failuresInRow = 0
            record.failedPreparations = nil
            if isRevised {
                record.starts = 0
                record.outputs = [:]
                record.crashes = nil
            }
            if let reported = record.state, reported != .stopped { record.enter(.waiting, now, reason: reason) }
            state.endPause()
        }
        record.revision = assignment.revision
        record.restart = assignment.restart
        record.boundVersion = assignment.boundVersion
        record.bound = assignment.component.boundNames.isEmpty ? nil : assignment.bound(after: record.bound)
        record.rebinding = nil
        self.record = record
    }

    /// Tells a run that its bindings have changed, without a restart. The pending change is saved first, so an agent that is
    /// killed may repeat a signal but never loses one.
    mutating func rebind(_ key: RunKey, _ now: Now) -> [Effect] {
        guard let last = record, let assignment = last.assignment else { return [] }
        let bound = assignment.bound(after: last.bound)
        guard bound != last.bound ?? [:] || last.rebinding != nil else {
            record?.boundVersion = assignment.boundVersion
            return []
        }
        let signals = assignment.changedBindings(.signal, after: last.bound).map { $0.signal ?? "SIGHUP" }
        var due = Rebinding(
            bound: bound, signals: Set(signals + (last.rebinding?.signals ?? [])).sorted(),
            version: assignment.boundVersion)
        record?.bound = bound
        record?.rebinding = due
        // A program that is still starting may have no handler yet, and would die of the signal.
        if state.upSince == nil || (last.state != .running && last.unhealthy == nil) { due.signals = [] }
        guard due != notes.sentRebinding, notes.rebindAt ?? now.boot <= now.boot else { return [] }
        notes.sentRebinding = due
        return [.rebind(key, due)]
    }

    mutating func rebound(_ key: RunKey, _ rebinding: Rebinding, _ succeeded: Bool, _ now: Now) {
        guard state.run?.key == key else { return }
        if !succeeded {
            notes.sentRebinding = nil
            notes.rebindAt = now.boot + InstanceState.retryPause
        } else if record?.rebinding == rebinding {
            record?.rebinding = nil
            record?.boundVersion = rebinding.version
        }
    }
}

extension InstanceRecord {
    fileprivate func isRevised(by assignment: Assignment) -> Bool { assignment.revision ?? 1 != revision ?? 1 }

    /// Describes the change in an assignment that calls for a new run; nil if there is none.
    fileprivate func change(in assignment: Assignment) -> String? {
        if isRevised(by: assignment) { return "restarts for revision \(assignment.revision ?? 1)" }
        if assignment.restart ?? 0 > restart ?? 0 { return "restarts, as the engine has ordered" }
        let binding = assignment.changedBindings(.restart, after: bound).first
        return binding.map { "restarts, because its binding to \($0.component) has changed" }
    }
}
