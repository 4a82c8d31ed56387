import LaunchModel
import RunModel

/// The agent's side of `LifecycleContract`.
extension InstanceRecord {
    var hasRunner: Bool { assignment?.component.runsLifecycle == true }

    /// Whether a runner has yet to say that its nodes have started.
    var awaitsRunner: Bool { hasRunner && outputs[LifecycleContract.stateOutput] != LifecycleContract.readyState }

    /// Moves a runner's reason for its end from the outputs into the outcome.
    mutating func takeRunnerFailure(into outcome: RunOutcome) -> RunOutcome {
        guard hasRunner else { return outcome }
        var outcome = outcome
        outcome.detail = outputs.removeValue(forKey: LifecycleContract.failureOutput).map { "ended because \($0)" }
        outputs[LifecycleContract.stateOutput] = nil
        return outcome
    }

    /// Overrules the restart policy if another run would have to repeat a step.
    func runnerSequel(of outcome: RunOutcome) -> Sequel? {
        guard hasRunner, outcome.ending == .exited(code: LifecycleContract.finalExitCode),
            let name = assignment?.instance.assembly
        else { return nil }
        let remedy = "\"megam start \(name)\" runs this step again, and \"megam update FILE\" a corrected one"
        let lines = scriptLines(namedIn: outcome.words).suffix(3)
        let said = lines.isEmpty ? "" : ", after \"\(lines.joined(separator: " | "))\""
        return .failed(reason: "\(outcome.words)\(said); \(remedy)", isFinal: false)
    }

    /// Returns the output of the script that failed. The runner's own lines and other nodes' stops follow it in the log.
    private func scriptLines(namedIn failure: String) -> ArraySlice<String> {
        let (lines, mark) = ((lastEnd?.lastLines ?? []).dropLast(), "\(LifecycleContract.stateOutput): ")
        let title = lines.lastIndex {
            $0.hasPrefix(mark) && failure.hasPrefix("ended because \($0.dropFirst(mark.count)) ")
        }
        return lines.dropFirst(title.map { $0 + 1 } ?? 0).prefix { !$0.hasPrefix(mark) }
    }
}
