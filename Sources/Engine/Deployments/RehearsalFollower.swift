import Deployments
import EtcdClient
import LaunchModel
import Operations

/// Copies the progress of a rehearsal's trial into its deployment's record and log. `TrialPlanner` does the work.
struct RehearsalFollower {
    let journal: DeploymentJournal
    let trial: Trial

    /// Returns the record with the step that the trial is in.
    func follow(_ transcript: inout DeploymentTranscript) async throws -> Deployment {
        try await logEvents(&transcript)
        let phase = trial.phase
        let deployment = try await journal.update { $0.follow(phase, at: .now) }
        guard deployment.currentStep != transcript.step else { return deployment }
        transcript.step = deployment.currentStep
        if phase == .updating { transcript.add("updating the copy to the new revision") }
        if phase == .rollingBack { transcript.add("trying the present revision on the copy's migrated data") }
        return deployment
    }

    /// Writes the log before the record, so that a change of leader loses no line.
    func conclude(with given: TrialSummary, _ transcript: inout DeploymentTranscript) async throws {
        // A new leader has not read the order yet.
        if let order = try await journal.readOrder() {
            let next = try await journal.readRehearsed(in: trial.id)
            transcript.hide(values: order.secrets(of: [next]))
        }
        try await logEvents(&transcript)
        let result = transcript.hidden(result: given)
        var rehearsal = Deployment.Rehearsal(trial: trial.id)
        rehearsal.revision = trial.revision
        rehearsal.result = result
        let source: String = result.problem?.component ?? "copy"
        for line in result.problem?.lastLines ?? [] { transcript.add("\(source) | \(line)") }
        for finding in rehearsal.findings { transcript.add(finding) }
        if let warning = rehearsal.warning { transcript.add("warning: \(warning)") }
        if result.hasPassed { transcript.add("the rehearsal has passed") }
        try await transcript.flush(isFinal: true)
        try await journal.update { $0.concludeRehearsal(with: result, of: trial, at: .now) }
    }

    /// Logs the events of the assembly's own copy. That of a provider may belong to another organisation.
    private func logEvents(_ transcript: inout DeploymentTranscript) async throws {
        let name = trial.copyName
        let last = transcript.log.lastCopyEvent ?? 0
        guard (0..<9_999_999_000).contains(last) else { return }
        let all = KeyRange.prefix(Keys.events(name))
        let newer = KeyRange(key: Array(Keys.event(name, last + 1).utf8), end: all.end)
        let inventory = try await LaunchStore(client: journal.leading.client)
            .inventory([.key(Keys.organisation(name)), newer])
        guard inventory.marks[name]?.id == trial.id else { return }
        let events = inventory.events[name] ?? [:]
        for sequence in events.keys.sorted() {
            guard let event = events[sequence] else { continue }
            // The copy has secrets of its own, such as the passwords of its bindings.
            let text = journal.leading.hide(transcript.hidden(event.text, because: event.cause), of: name)
            transcript.add("copy: \(text)")
            transcript.log.lastCopyEvent = sequence
        }
    }
}
