/// The work that a thread does in place of the stages' own threads.
struct InlineWork {
    enum Step {
        case claim(WriteStage)
        case runConsensus
        case run(WriteStage)
    }

    /// The calls of `runInline` that the event loop has not reached yet. They are recorded, because a sync takes virtual time.
    var steps: [Step] = []
    /// The claims of the thread that is running now.
    var claims: [WriteStage] = []
    /// The claims of the event loop while it waits for the disk; nil at other times.
    var claimsDuringSync: [WriteStage]?

    var isLoopSyncing: Bool { claimsDuringSync != nil }

    /// Whether the running thread has promised to run this stage.
    func willRun(_ stage: WriteStage) -> Bool { claims.contains(stage) }
}

/// The event loop. A member runs a write inline when it is calm; here chance decides, so faults meet that way too.
extension MemberLife: StageRunner {
    /// Handles a proposal or a peer's messages.
    func receiveOnLoop(_ event: ConsensusEvent) {
        guard inline.steps.isEmpty, !inline.isLoopSyncing, cluster.inlineTurns.strikes() else { return post(event) }
        runInline(event)
        cluster.agenda.schedule(.turn(place: place, life: number, .loop), at: cluster.now)
    }

    func claim(_ stage: WriteStage) { inline.steps.append(.claim(stage)) }

    func runConsensus(with event: consuming ConsensusEvent) {
        consensusMail.append(event)
        inline.steps.append(.runConsensus)
    }

    func runClaimed(_ stage: WriteStage) { inline.steps.append(.run(stage)) }

    /// Performs the recorded steps until one waits for the disk.
    func loopTurn() throws {
        if let claims = inline.claimsDuringSync.take() { inline.claims = claims }
        while !inline.steps.isEmpty {
            let wasLogIdle = logPhase == .idle
            switch inline.steps.removeFirst() {
            case .claim(let stage): inline.claims.append(stage)
            case .runConsensus: borrowConsensusTurn()
            case .run(let stage): try borrowTurn(of: stage)
            }
            if wasLogIdle, logPhase == .syncing {
                cluster.census.count(.inlineSyncs)
                (inline.claimsDuringSync, inline.claims) = (inline.claims, [])
                return
            }
        }
        if let stage = inline.claims.first {
            throw Violation("member \(id) claimed its \(stage) stage and never ran it")
        }
    }

    /// Runs consensus on the calling thread. A stalled stage is busy, so its own thread gets the work.
    func borrowConsensusTurn() {
        if cluster.now >= stalledUntil {
            consensusTurn()
        } else if !isConsensusAwake {
            isConsensusAwake = wake(.consensus)
        }
    }

    /// Ends a claim and runs the stage on the calling thread.
    func borrowTurn(of stage: WriteStage) throws {
        if let position = inline.claims.lastIndex(of: stage) { inline.claims.remove(at: position) }
        switch stage {
        case .log: try logTurn()
        case .apply:
            guard !applyMail.isEmpty else { return }
            cluster.census.count(.inlineApplies)
            try applyTurn()
        }
    }
}
