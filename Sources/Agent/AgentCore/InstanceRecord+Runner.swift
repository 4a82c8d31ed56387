import LaunchModel
import RunModel

/// The agent's side of `LifecycleContract`.
extension InstanceRecord {
    var hasRunner: Bool { assignment?.component.runsLifecycle == true }

    /// Whether a runner has yet to say that its nodes have started.
    var awaitsRunner: Bool { hasRunner && outputs[LifecycleContract.stateOutput] != LifecycleContract.readyState }

    /// A runner's account of its end.
    struct RunnerFailure {
        var text: String
        /// The title of the script that failed in this run, if one did.
        var script: String?
    }

    /// Removes a runner's messages from the outputs, and returns its failure.
    mutating func takeRunnerFailure() -> RunnerFailure? {
        guard hasRunner else { return nil }
        outputs[LifecycleContract.stateOutput] = nil
        let script = outputs.removeValue(forKey: LifecycleContract.failedScriptOutput)
        let text = outputs.removeValue(forKey: LifecycleContract.failureOutput)
        return text.map { RunnerFailure(text: $0, script: script) }
    }

    /// Overrules the restart policy if another run would have to repeat a step.
    func runnerSequel(of outcome: RunOutcome, _ failure: RunnerFailure?) -> NextAction? {
        guard hasRunner, outcome.ending == .exited(code: LifecycleContract.finalExitCode) else { return nil }
        let lines = output(ofScript: failure?.script).suffix(3)
        let said = lines.isEmpty ? "" : ", after \"\(lines.joined(separator: " | "))\""
        return .failed(reason: outcome.words + said, isFinal: false)
    }

    /// Returns a script's part of the last lines. The runner's own lines and other nodes' stops follow it in the log.
    private func output(ofScript title: String?) -> ArraySlice<String> {
        guard let title, let lines = lastEnd?.lastLines else { return [] }
        // The heading of a script that wrote much is no longer among the last lines.
        let start = lines.lastIndex(of: LifecycleContract.logPrefix + title).map { $0 + 1 } ?? 0
        return lines.dropFirst(start).prefix { !$0.hasPrefix(LifecycleContract.logPrefix) }
    }
}
