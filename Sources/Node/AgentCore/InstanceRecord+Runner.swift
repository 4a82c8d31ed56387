import LaunchModel
import RunModel

/// The agent's side of `LifecycleContract`.
extension InstanceRecord {
    private var hasRunner: Bool { assignment?.component.runsLifecycle == true }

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
        return .failed(reason: "\(outcome.words); \(remedy)", isFinal: false)
    }
}
