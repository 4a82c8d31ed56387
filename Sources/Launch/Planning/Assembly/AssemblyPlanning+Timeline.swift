import LaunchModel

/// Copies revisions, decisions, health and ends to the events, each once.
extension AssemblyPlanning {
    mutating func tellRevisions() {
        for note in goal.notes where note.number > draft.record.revision ?? 1 {
            let restored = note.restores.map { "revision \($0)" } ?? "an earlier revision"
            let cause =
                switch note.cause {
                case .launch, .update: "an update"
                case .scale: "counts are changed"
                case .policy: "policies are changed"
                case .rollback: "a rollback to \(restored)"
                case .cancel: "the update is cancelled, and it goes back to \(restored)"
                case .failure: "the update has failed, and it goes back to \(restored): \(note.reason?.shortened ?? "")"
                }
            var edit = Edit(nil)
            let person = note.cause == .failure ? "" : asked(by: note.by, verified: note.verified)
            edit.tell("revision \(note.number): \(cause)\(person)", nil)
            edit.amendments = [.revision(note.number)]
            draft.edits.append(edit)
        }
    }

    mutating func tellDecisions() {
        let decisions = (view.currentSteering?.decisions ?? []).filter { $0.sequence > draft.record.lastDecision ?? 0 }
        for decision in decisions.sorted(by: { $0.sequence < $1.sequence }) {
            var edit = Edit(decision.instance)
            let prefix = "policy \(decision.policy)"
            edit.tell((decision.text.hasPrefix(prefix) ? decision.text : "\(prefix): \(decision.text)").shortened, nil)
            edit.amendments = [.lastDecision(decision.sequence)]
            draft.edits.append(edit)
        }
    }

    /// Tells of failed checks and of ends, and thins the events out while the assembly flaps.
    mutating func tellHealth(_ outcome: inout Outcome) {
        draft.sumUpUnrest(outcome)
        var told: [String: Timestamp] = [:]
        for holding in roster.holdings.inOrder.flatMap(\.value) {
            for kind in Trouble.allCases {
                let key = "\(holding.instance)@\(holding.token) \(kind.rawValue)"
                told[key] = draft.notes.told?[key]
                guard let (time, text) = holding.latest.flatMap(kind.find) else { continue }
                // The state's own event has the answer of the first unhealthy instance.
                if outcome.reason?.hasPrefix("\(holding) \(text)") == true { told[key] = time }
                guard told[key] != time, draft.admitUnrest(isCounted: false) else { continue }
                var edit = Edit(holding.instance)
                edit.tell("\(holding) \(text)", holding.node)
                edit.amendments = [.told(key, time)]
                draft.edits.append(edit)
            }
        }
        draft.notes.told = told.isEmpty ? nil : told

        let states: Set<AssemblyState?> = [draft.old, outcome.state]
        guard !outcome.tellings.isEmpty, states.isSubset(of: [.bootstrapped, .running, .posterror]) else {
            return
        }
        if states.contains(.posterror) || (goal.settled != nil && !goal.isUpdating) {
            if !draft.admitUnrest() { outcome.tellings = [] }
        } else if goal.isUpdating {
            // The update's own events say why an instance does not run.
            outcome.tellings = []
        }
    }

}

private enum Trouble: String, CaseIterable {
    case check, end

    func find(in report: Report) -> (time: Timestamp, text: String)? {
        guard self == .end else { return report.unhealthy.map { (report.since, "is unhealthy: \($0.shortened)") } }
        // After the first few ends in a row, the state says that the instance does not stay up.
        guard let end = report.lastEnd, !report.isTroubling || report.state == .failed,
            end.lastLines != nil || report.state == .waiting
        else { return nil }
        let log = end.lastLines.map { "; its last lines: " + $0.suffix(5).map(\.shortened).joined(separator: " | ") }
        return (end.time, "has ended (\(end.text.shortened))\(log ?? "")")
    }
}

/// Names the person behind a change, for the end of a sentence.
func asked(by person: String?, verified: Bool?) -> String {
    person.map { " (asked by \($0.shortened)\(verified == true ? "" : ", unverified"))" } ?? ""
}

extension StepDraft {
    /// This many events about health are written within the window. After that one event sums up each window, until a
    /// window is quiet.
    static let unrestLimit = 20
    static let unrestWindow: Int64 = 600_000

    /// Returns whether one more event about health may be written.
    ///
    /// - Parameter isCounted: false for an event that later rounds will offer again.
    mutating func admitUnrest(isCounted: Bool = true, limit: Int = unrestLimit) -> Bool {
        var unrest = notes.unrest ?? .init(since: now)
        let isAdmitted = unrest.told < limit
        if isAdmitted { unrest.told += 1 } else if isCounted { unrest.untold = unrest.untold.following }
        notes.unrest = unrest
        return isAdmitted
    }

    /// Closes a window that has passed.
    fileprivate mutating func sumUpUnrest(_ outcome: Outcome) {
        guard let unrest = notes.unrest else { return }
        let left = unrest.since.milliseconds + Self.unrestWindow - now.milliseconds
        guard left <= 0 || left > 2 * Self.unrestWindow else {
            if unrest.untold > 0 { clocks.wake(after: left) }
            return
        }
        notes.unrest = nil
        guard unrest.untold > 0 else { return }
        notes.unrest = .init(since: now)
        notes.unrest?.told = Self.unrestLimit
        var edit = Edit(nil)
        let present = outcome.reason ?? "it is \(outcome.state)"
        edit.tell("changes of health since \(unrest.since) that got no event: \(unrest.untold); now \(present)", nil)
        edits.insert(edit, at: 0)
    }
}
