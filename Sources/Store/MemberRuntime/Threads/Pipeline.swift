import Replica

/// The three stages that a write passes: consensus, log and apply. `StageRunner.runInline` runs them all on one thread.
struct Pipeline: StageRunner, Sendable {
    let consensus = StageWorker<ConsensusDriver>()
    let log = StageWorker<LogDriver>()
    let apply = StageWorker<ApplyDriver>()
    /// The apply stage publishes the users, roles and logins here.
    var access = AccessBoard()

    /// Starts proposals or a peer's messages on their way, from an event loop.
    /// - Parameter isCalm: if true the loop runs all three stages. Otherwise it runs consensus, and the log thread goes
    ///   on.
    func submit(_ event: consuming ConsensusEvent, isCalm: Bool) {
        if isCalm { runInline(consume event) } else { runConsensus(with: consume event) }
    }

    func claim(_ stage: WriteStage) {
        switch stage {
        case .log: log.claim()
        case .apply: apply.claim()
        }
    }

    func runConsensus(with event: consuming ConsensusEvent) { consensus.runOrEnqueue(consume event) }

    func runClaimed(_ stage: WriteStage) {
        switch stage {
        case .log: log.runClaimed()
        case .apply: apply.runClaimed()
        }
    }
}

extension StageWorker<ConsensusDriver> {
    /// Gives consensus a receipt. The caller runs the turn itself for the frequent ones.
    func report(_ receipt: StageReceipt) {
        switch receipt {
        case .appended, .applied, .responsive: runOrEnqueue(.receipt(receipt))
        default: enqueue(.receipt(receipt))
        }
    }
}
