/// The state of a member's health checks.
struct HealthState: Sendable {
    let limits: HealthLimits
    var own: OwnHealth
    /// Set once this member has followed a leader in that term.
    var trust: (term: Term, record: LeaderTrust)?
    /// Set while this member leads.
    var voters: VoterHealth?
    /// The tick at which this leader began to resign.
    var resigningSince: Int?
    var quietPeriod: QuietPeriod
    /// The tick until which this member lets the others campaign first.
    var reluctantUntil = 0
    /// The tick at which the apply stage got a confirmation of the leadership; nil once it has acknowledged that.
    var applyAskedAt: Int?

    init(electionTicks: Int) {
        limits = HealthLimits(election: electionTicks)
        own = OwnHealth(limits)
        quietPeriod = QuietPeriod(limits)
    }
}

/// A voter that its leader finds sick.
public struct SickVoter: Sendable, Equatable {
    public var id: MemberID
    public var sickness: Sickness
    /// The ticks for which it has been sick; 0 if it was not late at the last tick.
    public var ticks: Int
}

/// Judges the members' health at each tick, and gives up the lead when this member is sick.
extension ConsensusMachine {
    /// Set while this follower should serve no clients, because a majority would serve them much better.
    public var sickness: Sickness? { health.own.sickness }

    /// The ticks for which a member must be late to count as sick.
    public var ticksUntilSick: Int { health.limits.sickAfter }

    /// The followers that this leader finds sick, sorted by id; empty on other members.
    public var sickVoters: [SickVoter] {
        (health.voters?.voters ?? []).compactMap { voter in
            guard voter.id != configuration.raft.id, let sickness = voter.gauge.sickness else { return nil }
            return SickVoter(id: voter.id, sickness: sickness, ticks: voter.symptom == nil ? 0 : voter.sickTicks)
        }
    }

    /// The follower that is best fit to lead; nil if none is in reach or this member does not lead.
    public var successor: MemberID? {
        let status = node.status
        func rank(_ progress: RaftStatus.Member) -> (Int, LogIndex, LogIndex) {
            let voter = health.voters?[progress.id]
            return (voter?.symptom == nil ? 1 : 0, progress.match, voter?.applied ?? .zero)
        }
        let heard = health.voters?.heardFollowers ?? []
        return status.progress.filter {
            $0.id != status.id && $0.replication == .replicate && status.configuration.voters.contains($0.id)
                && ($0.isRecentlyActive || heard.contains($0.id))
        }.max { rank($0) < rank($1) }?.id
    }

    // MARK: Ticks

    /// Runs before Raft's tick, so that its heartbeats carry the observations.
    mutating func checkHealth(intervals: Int) {
        health.own.tick()
        if sickness == .lagging { health.reluctantUntil = ticks + health.limits.reluctance }
        node.isReluctant = ticks < health.reluctantUntil
        guard known.isLeader else { return checkLeader() }
        health.voters?.observe(node.status, quorum: node.clusterConfiguration.voters, intervals: intervals)
        testIdleApplyStage()
        if let since = health.resigningSince {
            // If the successor cannot be reached, the followers elect one as they would after this member's death.
            if ticks - since >= health.limits.election { node.stepDown() } else { node.repeatRequestForElection() }
        } else if let reason = reasonToResign, let successor {
            effects.resignation = (reason, successor)
            health.resigningSince = ticks
            health.quietPeriod.recordResignation(in: known.term, atTick: ticks)
            health.reluctantUntil = ticks + health.limits.reluctance
            node.transferLeadership(to: successor)
        }
    }

    /// Treats a leader that is mostly silent as one that is gone. The pre-vote fails unless a majority finds the same.
    private mutating func checkLeader() {
        health.trust?.record.tick()
        guard let (term, record) = health.trust, term == known.term, known.leader != .none, record.isLost else {
            return
        }
        guard !isQuietPeriod || record.longestSteadyTicks >= health.limits.sickAfter else { return }
        health.quietPeriod.recordResignation(in: term, atTick: ticks)
        reportGone(known.leader)
    }

    /// Whether this term's leader follows a recent resignation, so that replacing it needs stronger evidence. If it is as
    /// badly connected as its predecessor, all members probably share the fault, and another change would not help.
    private var isQuietPeriod: Bool { health.quietPeriod.protectsLeader(of: known.term, atTick: ticks) }

    private var reasonToResign: Sickness? {
        guard let voters = health.voters, let own = voters[configuration.raft.id] else { return nil }
        if own.symptom == .lagging, !isQuietPeriod || own.gauge.sickness != nil { return .lagging }
        let hasHelped = voters.longestResponsiveTicks >= health.quietPeriod.proofOfHealth
        guard own.gauge.sickness == .unresponsive, !isQuietPeriod || hasHelped else { return nil }
        let heard = voters.heardFollowers
        return node.clusterConfiguration.voters.result { heard.contains($0) } == .won ? .unresponsive : nil
    }

    /// Without writes, a stuck apply stage is not behind anybody. An empty entry gives the members something to apply.
    private mutating func testIdleApplyStage() {
        guard let askedAt = health.applyAskedAt, ticks - askedAt >= health.limits.leaderLag else { return }
        guard node.appliedIndex == node.lastEntry.index, (health.voters?.voters.count ?? 0) > 2 else { return }
        try? node.propose([[]])
    }

    /// A leader that hears nobody may still be heard. Its followers would wait a whole election timeout after it has
    /// stepped down, so it asks one of them to campaign.
    mutating func askForElectionIfDeaf() {
        let followers = (health.voters?.voters ?? []).filter { $0.id != configuration.raft.id }
        let silence = silentTicks
        guard followers.allSatisfy({ silence[$0.id, default: 0] >= health.limits.election }),
            let best = followers.max(by: { $0.applied < $1.applied })
        else { return }
        node.askForElection(best.id)
    }

    // MARK: Messages

    mutating func readHealthNote(of message: Message) {
        if message.kind == .append || message.kind == .heartbeat, message.term == node.currentTerm {
            if health.trust?.term != message.term { health.trust = (message.term, LeaderTrust(health.limits)) }
            health.trust?.record.recordMessage()
        }
        if message.kind == .heartbeatResponse, message.term == known.term {
            health.voters?.record(answer: message)
        } else if message.kind == .heartbeat {
            if message.term == known.term, message.from == known.leader { health.own.record(message.healthNote) }
            if message.healthNote.contains(.resigning) {
                health.quietPeriod.recordResignation(in: message.term, atTick: ticks)
            }
        }
    }

    mutating func addHealthNote(to message: inout Message) {
        if message.kind == .heartbeatResponse {
            message.healthNote = .present
            message.index = node.appliedIndex
        } else {
            message.healthNote = health.voters?.takeNote(for: message.to) ?? []
            if health.resigningSince != nil { message.healthNote.insert(.resigning) }
        }
    }

    mutating func restartHealthChecks() {
        health.voters = known.isLeader ? VoterHealth(leader: configuration.raft.id, health.limits) : nil
        health.own.leaderChanged()
        health.resigningSince = nil
        health.applyAskedAt = nil
    }
}
