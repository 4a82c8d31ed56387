/// The record of a period in which a healed cluster has one sick member, or all disks are slow.
struct SicknessPeriod {
    /// This client renews a lease, and the next one writes.
    static let keeper = 1
    static let writer = 2
    /// Both give an attempt this long, and then ask another member.
    static let attemptTime: Int64 = 500_000

    let leaseSeconds: Int64
    /// The places that the two clients ask.
    var places: [Int]
    /// Nobody writes, so that nothing but the renewals shows the fault.
    var isIdle = false
    /// Set when it is granted.
    var lease: Int64?
    var renewedAt: Int64
    var wroteAt: Int64
    var patience = attemptTime
    /// Describes the fault.
    var subject = "all members are healthy"
}

/// A sick member must cost no more than a dead one. Other faults are over by now, so each demand has a deadline.
extension SimulatedCluster {
    func makeSick(_ place: Int, by kind: FaultKind, until end: Int64, _ random: inout SimulationRandom) {
        guard let life = lives[place] else { return }
        let election = swarm.electionTimeout
        switch kind {
        case .stalledSync:
            disks[place].stalledUntil = end
        case .crawlingDisk:
            census.count(.crawlingDisks)
            disks[place].crawl = (delay: 3 * election / 2 + random.below(2 * election), until: end)
        case .stuckApply:
            census.count(.stuckApplies)
            life.applyStuckUntil = end
        case .pause:
            census.count(.pauses)
            life.pausedUntil = end
        case .starvation:
            census.count(.starvations)
            // The pauses are too short for an election.
            for time in stride(from: now, to: end, by: Int(election * 19 / 20)) {
                let pauseEnd = min(end, time + election * 19 / 20 - swarm.tick / 2)
                agenda.schedule(.pause(place: place, life: life.number, until: pauseEnd), at: time)
            }
        case .lossyLinks:
            census.count(.lossyLinks)
            network.lose(perMille: 750 + random.below(200), at: place, until: end)
        default:
            census.count(.oneWayPartitions)
            let isMute = random.chance(perMille: 500)
            network.cut(links { (isMute ? $0 : $1) == place }, until: end)
        }
    }

    func survivesSickness() {
        // Members run with pre-vote and check-quorum, and an election timeout that fits their disks and their network.
        let roundTrip = 2 * (swarm.latency + swarm.jitter + swarm.syncTime + swarm.wakeDelay)
        guard failure == nil, !options.logins, swarm.preVote, swarm.checkQuorum, roundTrip < swarm.tick else { return }
        let allowed = FaultKind.sicknesses.filter { options.faults?.contains($0) ?? true }
        advance(until: now + 20_000_000) { isWhole }
        guard failure == nil, isWhole, !allowed.isEmpty else { return }
        let places = oracle.configuration.voters.compactMap(place)
        let seconds = max(4, (6 * swarm.electionTimeout + 999_999) / 1_000_000)
        trial = SicknessPeriod(leaseSeconds: seconds, places: places, renewedAt: now, wroteAt: now)
        defer { trial = nil }
        advance(until: now + 20_000_000) { trial?.lease != nil }
        // The members' verdicts on the earlier faults fade.
        advance(until: now + 6 * swarm.electionTimeout) { false }
        guard failure == nil, trial?.lease != nil, isWhole, let leader else { return }
        // With small windows, slow disks cannot keep up with the clients.
        let hasRoom = swarm.maxInflightMessages >= 256 && swarm.maxUncommittedBytes > 1 << 20
        if allowed.contains(.crawlingDisk), hasRoom, random.chance(perMille: 350) { return survivesSlowDisks(leader) }
        let victim = random.chance(perMille: 700) ? leader.place : random.pick(places)
        survives(random.pick(allowed), at: victim, leads: victim == leader.place)
    }

    /// Whether there are three voters or more, and all of them run and know the leader.
    private var isWhole: Bool {
        guard operatorIsDone, oracle.configuration.voters.count > 2, let leader else { return false }
        return oracle.configuration.voters.allSatisfy { voter in
            guard let place = place(of: voter), let life = lives[place] else { return false }
            return life.consensus.leadership.leader == leader.id && disks[place].surface.isSound
                && now >= life.pausedUntil && now >= life.applyStuckUntil
        }
    }

    private func survives(_ kind: FaultKind, at victim: Int, leads: Bool) {
        census.count(.sickMembersOutlasted)
        let end = now + 20 * swarm.electionTimeout + 2_000_000
        trial?.places.removeAll { $0 == victim }
        trial?.isIdle = kind == .stuckApply && leads && random.chance(perMille: 500)
        makeSick(victim, by: kind, until: end, &random)
        let subject = "member \(ids[victim]) is sick (\(kind.rawValue))"
        var (wasNamed, hasKnown) = (false, false)
        demandService(until: end - 1, longestGap: 5 * swarm.electionTimeout + 1_500_000, subject) {
            guard let life = lives[victim], let leader, leader !== life else { return }
            wasNamed = wasNamed || leader.consensus.sickVoters.map(\.id) == [life.id]
            hasKnown = hasKnown || life.consensus.sickness != nil || life.consensus.leadership.leader == .none
        }
        guard failure == nil else { return }
        if leader == nil || leader?.place == victim { fail("\(subject), and no other member leads; \(situation)") }
        if !wasNamed { fail("\(subject), and no leader has named it alone; \(situation)") }
        if !hasKnown, kind != .pause { fail("\(subject), and goes on serving clients; \(situation)") }
    }

    private func survivesSlowDisks(_ leader: MemberLife) {
        census.count(.slowClustersOutlasted)
        trial?.places.removeAll { $0 == leader.place }
        advance(until: now + 2 * SicknessPeriod.attemptTime) { false }
        // Members checkpoint only leases of minutes. Here the renewal of a short one may wait for such a write.
        let delay = swarm.tick + random.below((swarm.leaseCheckpointInterval == nil ? 4 : 1) * swarm.electionTimeout)
        let end = now + 10 * swarm.electionTimeout + 12 * delay + 2_000_000
        for place in ids.indices { disks[place].crawl = (delay, end) }
        // A write may wait for several syncs in a row.
        trial?.patience = SicknessPeriod.attemptTime + 5 * delay
        // The members must also be able to elect a leader with such disks.
        if random.chance(perMille: 500) { crash(leader.place, &random, longestDown: 1_000) }
        // A member that restarts, or that needs a snapshot, is sick while it catches up.
        let snapshots = census[.snapshotsSent]
        let running = lives.compactMap(\.self)
        let elections = census[.elections]
        let subject = "all disks take \(delay / 1_000) ms"
        demandService(until: end, longestGap: 4 * swarm.electionTimeout + 10 * delay + 2_000_000, subject) {
            if census[.snapshotsSent] == snapshots, let sick = running.first(where: { $0.consensus.sickness != nil }) {
                fail("\(subject), and member \(sick.id) counts as sick")
            }
        }
        if census[.elections] > elections + 1 { fail("\(subject), and the lead goes round") }
    }

    private func demandService(until end: Int64, longestGap: Int64, _ subject: String, observe: () -> Void) {
        trial?.subject = subject
        trial?.wroteAt = now
        advance(until: end) {
            guard let trial else { return true }
            if now - trial.renewedAt > longestGap {
                fail("\(subject), and no lease was renewed for \(longestGap / 1_000) ms; \(situation)")
            } else if now - trial.wroteAt > longestGap, !trial.isIdle {
                fail("\(subject), and no write was answered for \(longestGap / 1_000) ms; \(situation)")
            }
            observe()
            return false
        }
    }

    // MARK: The two clients

    /// Returns the next request of one of the ``SicknessPeriod``'s clients, and has it ask a healthy member; nil for other
    /// clients.
    func trialRequest(of number: Int) -> ClientRequest? {
        guard let trial, number == SicknessPeriod.keeper || number == SicknessPeriod.writer else { return nil }
        clients[number].member = random.pick(trial.places)
        // No client has this lease, so the write passes the log and changes nothing.
        if number == SicknessPeriod.writer { return .write(.leaseRevoke(LeaseRevokeCommand(id: 9))) }
        if let lease = trial.lease { return .read(.renewLease(lease), isSerializable: false) }
        return .write(.leaseGrant(LeaseGrantCommand(id: clients[number].memory.newLease(), ttl: trial.leaseSeconds)))
    }

    func recordInTrial(_ reply: ClientReply, to request: ClientRequest, of number: Int) throws {
        guard let lease = trial?.lease else {
            if number == SicknessPeriod.keeper, case .write(.leaseGrant(let grant)) = request,
                grant.ttl == trial?.leaseSeconds, case .written(.success) = reply.content
            {
                trial?.lease = grant.id
                trial?.renewedAt = now
            }
            return
        }
        switch (request, reply.content) {
        case (.read(.renewLease(lease), _), .read(.renewed(.success))): trial?.renewedAt = now
        case (.read(.renewLease(lease), _), .read(.renewed(.failure))):
            let age = (now - (trial?.renewedAt ?? now)) / 1_000
            throw Violation("\(trial?.subject ?? ""), and a lease has ended \(age) ms after its last renewal")
        case (_, .written): trial?.wroteAt = now
        default: break
        }
    }
}
