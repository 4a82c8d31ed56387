/// A crash that waits for a specific moment, which chance alone would seldom hit.
struct Ambush {
    enum Moment { case sync, voteSync, vote, beforeInstall, install, election }
    let moment: Moment
    var random: SimulationRandom
}

/// Injects the faults.
extension SimulatedCluster {
    func strike(_ strike: Strike) {
        var random = strike.random
        let places = ids.indices.filter { ids[$0] != .none }
        let place = random.pick(places)
        switch strike.kind {
        case .crash:
            crash(place, &random)
        case .crashMost:
            for _ in 0...(places.count / 2) { crash(random.pick(places), &random) }
        case .crashAll:
            crashAll(&random)
        case .crashInSync, .crashInVote, .crashInSnapshot, .crashAtElection:
            prepareAmbush(strike.kind, random)
        case .stalledSync, .crawlingDisk, .stuckApply, .starvation, .oneWayPartition, .lossyLinks:
            makeSick(place, by: strike.kind, until: now + 1 + random.below(8 * swarm.electionTimeout), &random)
        case .pause:
            makeSick(place, by: .pause, until: now + 1 + random.below(2 * swarm.electionTimeout), &random)
        case .stall, .clockJump, .clockStop:
            disturbTime(at: place, strike.kind, &random)
        case .transfer:
            guard let leader, ids[place] != leader.id else { return }
            census.count(.leadershipTransfers)
            leader.post(.transferLeadership(ids[place]))
        case .membership:
            planMembershipChange(&random)
        case .partition, .isolatedLeader, .flappingLinks:
            disturbNetwork(at: place, strike.kind, &random)
        case .fullDisk, .readError, .damagedLog, .damagedState, .damagedMajority:
            disturbDisk(at: place, strike.kind, &random)
        case .loss, .duplication, .lateMessages, .lostSnapshots, .slowSyncs, .clockDrift, .smallQuota:
            break
        }
    }

    /// The member that believes it leads, with the newest term.
    var leader: MemberLife? {
        let leaders = lives.compactMap { $0 }.filter { $0.consensus.leadership.isLeader }
        return leaders.max { $0.consensus.leadership.term < $1.consensus.leadership.term }
    }

    // MARK: Crashes at their moments

    private func prepareAmbush(_ kind: FaultKind, _ random: SimulationRandom) {
        var random = random
        let moment: Ambush.Moment =
            switch kind {
            case .crashInVote: random.chance(perMille: 600) ? .voteSync : .vote
            case .crashInSnapshot: random.chance(perMille: 500) ? .beforeInstall : .install
            case .crashAtElection: .election
            default: .sync
            }
        ambushes.removeAll { $0.moment == moment }
        ambushes.append(Ambush(moment: moment, random: random))
    }

    func takeAmbush(_ moment: Ambush.Moment) -> Ambush? {
        guard !isCalm, let position = ambushes.firstIndex(where: { $0.moment == moment }) else { return nil }
        return ambushes.remove(at: position)
    }

    /// A moment has come that some crash may wait for, and lasts for a while.
    func perhapsCrash(_ life: MemberLife, within time: Int64, _ moment: Ambush.Moment) {
        guard !ambushes.isEmpty, var ambush = takeAmbush(moment) else { return }
        let delay = ambush.random.below(max(1, time))
        agenda.schedule(.crash(place: life.place, life: life.number, ambush), at: now + delay)
    }

    func spring(_ ambush: Ambush, at place: Int) {
        guard let life = lives[place] else { return }
        var random = ambush.random
        switch (ambush.moment, life.logPhase) {
        case (.sync, .syncing): census.count(.crashesDuringSync)
        case (.voteSync, .syncing): census.count(.crashesDuringVoteSync)
        case (.vote, _): census.count(.crashesAfterVote)
        case (.beforeInstall, .installing): census.count(.crashesBeforeInstall)
        case (.install, .resetting): census.count(.crashesBetweenInstallAndReset)
        default: return
        }
        // A voter that is back at once meets the other candidates of the term.
        let isVoter = ambush.moment == .vote || ambush.moment == .voteSync
        crash(place, &random, longestDown: isVoter ? 5_000 : nil)
        // Sometimes crash all members, so that the leader elected by this vote is forgotten too.
        if isVoter, random.chance(perMille: 200) { crashAll(&random) }
    }

    // MARK: Time

    private func disturbTime(at place: Int, _ kind: FaultKind, _ random: inout SimulationRandom) {
        guard let life = lives[place] else { return }
        let time = 1 + random.below(2 * swarm.electionTimeout)
        switch kind {
        case .stall:
            census.count(.stalls)
            life.stalledUntil = now + time
        case .clockJump:
            census.count(.clockJumps)
            clocks[place].leap(by: time)
            oracle.clockLeapt(by: time, at: now)
            history.circumstances.clockLeapt(by: time)
            life.tick()
        default:
            census.count(.clockStops)
            clocks[place].stop(at: now, until: now + time)
        }
    }

    // MARK: The network

    private func disturbNetwork(at place: Int, _ kind: FaultKind, _ random: inout SimulationRandom) {
        // Some faults last for several election timeouts, so that another leader can be elected, and replaced again, before
        // they end.
        let end = now + 1 + random.below(max(3 * swarm.faultInterval, 8 * swarm.electionTimeout))
        switch kind {
        case .partition:
            census.count(.fullPartitions)
            let side = ids.indices.map { _ in random.chance(perMille: 500) }
            network.cut(links { side[$0] != side[$1] }, until: end)
        case .isolatedLeader:
            census.count(.isolations)
            let leader = leader?.place ?? place
            network.cut(links { $0 == leader || $1 == leader }, until: end)
        default:
            census.count(.flappingLinks)
            let flapping = links { $0 == place || $1 == place }
            var time = now
            while time < end {
                let repaired = time + 1 + random.below(swarm.electionTimeout)
                agenda.schedule(.cut(flapping), at: time)
                agenda.schedule(.repair(flapping), at: repaired)
                time = repaired + 1 + random.below(swarm.electionTimeout)
            }
        }
    }

    func links(_ belongs: (_ from: Int, _ to: Int) -> Bool) -> [Link] {
        ids.indices.flatMap { from in
            ids.indices.filter { $0 != from && belongs(from, $0) }.map { Link(from: from, to: $0) }
        }
    }

    // MARK: Disks

    private func disturbDisk(at place: Int, _ kind: FaultKind, _ random: inout SimulationRandom) {
        let end = now + 1 + random.below(4 * swarm.electionTimeout)
        switch kind {
        case .fullDisk:
            disks[place].fullUntil = end
        case .readError:
            disks[place].surface.failsNextRead = true
        case .damagedMajority:
            damageMajority(&random)
        default:
            // The cluster can lose only a minority, and a damaged member counts as lost.
            guard keepsQuorum(without: [ids[place]]) else { return }
            if kind == .damagedState { return damageState(at: place, &random) }
            // A running member has its log in memory and does not read it.
            if random.chance(perMille: 700) { crash(place, &random) }
            if disks[place].log.damage(&random) { census.count(.logsDamaged) }
        }
    }

    /// Flips a bit in a record that was flushed.
    private func damageState(at place: Int, _ random: inout SimulationRandom) {
        let history = disks[place].state.history
        let from = random.between(1, max(1, oracle.revision))
        history.scan(from: Revision(main: from), through: Revision(main: .max)) { revision, _, _ in
            disks[place].surface.damaged.append(revision)
            census.count(.statesDamaged)
            return false
        }
    }

    private func damageMajority(_ random: inout SimulationRandom) {
        var voters = oracle.configuration.voters
        var lost: [MemberID] = []
        while mayHaveQuorum(without: lost), !voters.isEmpty {
            lost.append(voters.remove(at: random.below(voters.count)))
        }
        // Skip the fault if members that are about to join could still form a quorum without the damaged voters.
        guard !mayHaveQuorum(without: lost) else { return }
        let places = lost.compactMap(place)
        for place in places { crash(place, &random) }
        // There may be nothing on a disk yet.
        guard places.allSatisfy({ disks[$0].isDamaged || disks[$0].log.hasEntries }) else { return }
        for place in places { _ = disks[place].log.damage(&random) }
        // Members that were damaged earlier may not have noticed yet.
        for place in ids.indices where disks[place].isDamaged { crash(place, &random) }
        census.count(.majoritiesDamaged)
        isRuined = true
    }
}
