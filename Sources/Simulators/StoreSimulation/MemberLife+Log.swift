/// The log stage: performs the steps of ``LogMachine`` on the simulated disk.
extension MemberLife {
    /// Performs steps until one has to wait.
    func logTurn() throws {
        var hasClaim = false
        while logPhase == .idle, let step = log.nextStep() {
            switch step {
            case .write(let hardState, let entries):
                cluster.disks[place].log.write(.append(hardState, entries))
                logPhase = .syncing
                isSyncingVote = log.comingSteps.contains(where: \.sendsVote)
                startSync(isSyncingVote ? .voteSync : .sync)
            case .installState(let metadata, let state):
                logPhase = .installing
                cluster.perhapsCrash(self, within: 0, .beforeInstall)
                post(.install(metadata, state))
            case .reset(let metadata, let hardState, let entries):
                cluster.disks[place].log.write(.reset(to: metadata.index, term: metadata.term))
                cluster.disks[place].log.write(.append(hardState, entries))
                logPhase = .resetting
                startSync(.install)
            case .claimApply:
                hasClaim = inline.isLoopSyncing || cluster.inlineTurns.strikes()
                if hasClaim { inline.claims.append(.apply) }
            case .apply(let entries):
                post(.committed(entries))
            case .send(let messages):
                cluster.send(messages, from: place)
            case .report(let receipt):
                if case .appended(let term, let index, _) = receipt, index > .zero {
                    cluster.trace.add(term.rawValue, index.rawValue, id.rawValue)
                }
                post(receipt)
                if hasClaim { borrowConsensusTurn() }
            case .runApply:
                if hasClaim { try borrowTurn(of: .apply) }
                hasClaim = false
            case .writeWitness:
                guard isSyncingVote else { break }
                cluster.perhapsCrash(self, within: 2 * (cluster.swarm.latency + cluster.swarm.jitter), .vote)
            case .truncate(let index):
                // The cut is not synced: a crash may bring the prefix back, which does no harm.
                cluster.disks[place].log.write(.cutPrefix(through: index))
            }
        }
    }

    /// A member brings its log to rest after a pause. Here that may happen at any tick.
    func perhapsRestLog() {
        guard logPhase == .idle, !isLogAwake, !log.isAtRest, cluster.logRests.strikes() else { return }
        log.comeToRest()
        cluster.census.count(.logRests)
        isLogAwake = wake(.log)
    }

    private func startSync(_ moment: Ambush.Moment) {
        let swarm = cluster.swarm
        var time = 1 + cluster.random.below(2 * swarm.syncTime)
        if !cluster.isCalm, cluster.slowSyncs.strikes() {
            time += cluster.slowSyncs.random.below(swarm.slowSyncTime)
            cluster.census.count(.slowSyncs)
        }
        if cluster.now < cluster.disks[place].crawl.until { time += cluster.disks[place].crawl.delay }
        let stalledFor = cluster.disks[place].stalledUntil - cluster.now
        if stalledFor > 0 {
            time += stalledFor
            cluster.census.count(.stalledSyncs)
        }
        cluster.agenda.schedule(.synced(place: place, life: number), at: cluster.now + time)
        cluster.perhapsCrash(self, within: time, moment)
    }

    func synced() throws {
        // Nobody knows how much of a failed write is on the disk, so the member does not try again.
        guard cluster.now >= cluster.disks[place].fullUntil else { throw MemberStop.diskFull }
        cluster.disks[place].log.sync()
        try resumeLog()
        if inline.isLoopSyncing { try loopTurn() }
    }

    /// Goes on after the step that the log stage waited for.
    func resumeLog() throws {
        logPhase = .idle
        try logTurn()
    }
}

extension LogStep {
    fileprivate var sendsVote: Bool {
        guard case .send(let messages) = self else { return false }
        return messages.contains { $0.kind == .voteResponse && !$0.reject }
    }
}
