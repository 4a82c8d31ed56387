import AssemblySources
import LaunchModel
import Operations

/// The changes of a deployment's record.
extension Deployment {
    /// The step that is under way, or was the last.
    package var currentStep: Step.Kind { steps.last?.kind ?? .read }

    /// Ends the present step as done, and begins another. It does nothing if the deployment has had that step.
    package mutating func begin(_ kind: Step.Kind, at now: Timestamp) {
        guard !steps.contains(where: { $0.kind == kind }) else { return }
        endStep(as: .done, at: now)
        steps.append(Step(kind, startedAt: now))
        state = .running
        reason = nil
    }

    /// Ends the present step, unless it has ended.
    package mutating func endStep(as state: Step.State, at now: Timestamp) {
        guard let last = steps.indices.last, steps[last].endedAt == nil else { return }
        steps[last].state = state
        steps[last].endedAt = now
    }

    /// - Parameter restored: see ``lossOfSettings(restored:because:)``.
    package mutating func end(as state: State, _ reason: Reason?, at now: Timestamp, restored: Int? = nil) {
        // It comes first, because a record that is too large loses its last warnings.
        if let loss = lossOfSettings(restored: restored, because: reason) { warnings = [loss] + (warnings ?? []) }
        switch state {
        case .succeeded: endStep(as: .done, at: now)
        case .failed: endStep(as: .failed, at: now)
        case .cancelled, .superseded: endStep(as: .interrupted, at: now)
        case .stored, .queued, .running, .other: endStep(as: .unknown, at: now)
        }
        self.state = state
        self.reason = reason
        endedAt = now
    }

    /// Returns the warning for a deployment that ends now, if its settings are not in force.
    ///
    /// - Parameter restored: the earlier revision that the assembly's current one restores, if any.
    package func lossOfSettings(restored: Int?, because reason: Reason? = nil) -> String? {
        guard let names = source.settings, !names.isEmpty else { return nil }
        if let revision {
            guard changed != false, let restored, restored < revision else { return nil }
        }
        let advice: String? = adviceToSpare(reason?.cause)
        if names.count == 1 {
            return "the change to the setting \(names[0]) was not kept; \(advice ?? "make it again")"
        }
        let more = names.count < Source.mostSettings ? "" : " and any others"
        return
            "the changes to the settings \(names.joined(separator: ", "))\(more) were not kept; \(advice ?? "make them again")"
    }

    /// Says how to keep a variable from a component that has failed with it, such as a migration that has run again.
    private func adviceToSpare(_ failure: Cause?) -> String? {
        guard let failed = failure?.chain.compactMap(\.instance).first?.component,
            let note = notes?.first(where: { $0.kind == .set && $0.components.contains(failed) }), let name = note.name
        else { return nil }
        let commands: [String] = note.components.filter { $0 != failed }.prefix(5).map {
            "megam env set \(name)=VALUE --component \($0) --name \(assembly)"
        }
        if commands.isEmpty { return nil }
        return "\(name) has started \(failed) anew, which has failed, so give it only to the others: "
            + commands.joined(separator: "; ")
    }

    /// Returns the reason of a cancelled deployment.
    ///
    /// - Parameter effect: says what became of the assembly.
    package func cancellationReason(_ effect: String) -> Reason {
        let who = cancellation?.by.map { " by \($0)" } ?? ""
        return Reason(.cancelled, "cancelled\(who); \(effect)")
    }

    /// The record within ``DeploymentLimits/recordBytes``. Long texts are cut first, and then the longest list.
    package var fitted: Deployment {
        guard json.count > DeploymentLimits.recordBytes else { return self }
        var record = self
        record.reason?.text = (reason?.text ?? "").cut(toBytes: 1_000)
        if (record.reason?.json.count ?? 0) > DeploymentLimits.recordBytes / 2 {
            record.reason?.cause = nil
            record.reason?.refusal = nil
        }
        record.changes = changes?.prefix(200).map { change in
            var short = change
            short.old = change.old?.cut(toBytes: 200)
            short.new = change.new?.cut(toBytes: 200)
            return short
        }
        record.warnings = warnings?.prefix(100).map { $0.cut(toBytes: 600) }
        record.notes = notes.map { Array($0.prefix(100)) }
        record.rehearsal?.result = rehearsal?.result?.shortened
        while record.json.count > DeploymentLimits.recordBytes {
            if !record.halveLongestList() { break }
        }
        return record
    }

    /// Returns false if all lists are empty. The addresses go last.
    private mutating func halveLongestList() -> Bool {
        let counts: [Int] = [changes?.count ?? 0, notes?.count ?? 0, warnings?.count ?? 0]
        guard let longest = counts.max(), longest > 0 else {
            guard let all = addresses, !all.isEmpty else { return false }
            addresses = Array(all.prefix(all.count / 2))
            return true
        }
        changes = changes.map { Array($0.prefix(longest / 2)) }
        notes = notes.map { Array($0.prefix(longest / 2)) }
        warnings = warnings.map { Array($0.prefix(longest / 2)) }
        return true
    }
}

extension TrialSummary {
    /// The summary within about a third of ``DeploymentLimits/recordBytes``. The log has all of it.
    fileprivate var shortened: TrialSummary {
        var short = self
        short.problem?.text = (problem?.text ?? "").cut(toBytes: 1_000)
        short.problem?.lastLines = nil
        if let notes { short.notes = notes.prefix(5).map { $0.cut(toBytes: 300) } }
        if let timings {
            let longest = timings.sorted { $0.milliseconds > $1.milliseconds }
            short.timings = Array(longest.prefix(20))
        }
        return short
    }
}

extension String {
    /// Cuts a long text between two scalars, and marks the cut. Hide its secrets first.
    func cut(toBytes limit: Int) -> String {
        guard utf8.count > limit else { return self }
        var bytes = Array(utf8.prefix(limit + 1))
        while let last = bytes.popLast(), last & 0xc0 == 0x80 {}
        return String(decoding: bytes, as: UTF8.self) + "…"
    }
}
