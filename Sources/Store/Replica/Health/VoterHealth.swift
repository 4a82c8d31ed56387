/// A leader's comparison of each voter with the majority. It begins anew with each leadership.
struct VoterHealth: Sendable {
    struct Voter: Sendable {
        let id: MemberID
        /// The time of its last answer, or at which this record began.
        var heardAt: Int
        /// nil if its release reports none.
        var reportedApplied: LogIndex?
        /// Its applied index as far as the leader knows.
        var applied = LogIndex.zero
        /// The observation of the last tick; nil if the voter was not late.
        var symptom: Sickness?
        /// False once a heartbeat has told the voter the observation of the last tick.
        var hasNews = false
        var gauge: SicknessGauge
        /// The ticks for which it has been sick, without those in which it was being sent the state.
        var sickTicks = 0
    }

    private let leader: MemberID
    private let limits: HealthLimits
    /// The time in heartbeat intervals. It includes those that the leader's process has missed.
    private var now = 0
    private var pace: MajorityPace
    private(set) var voters: [Voter] = []
    /// The time at which the leader was last unresponsive.
    private var unansweredAt = 0
    /// The longest time in this leadership for which the leader was responsive without a break.
    private(set) var longestResponsiveTicks = 0

    init(leader: MemberID, _ limits: HealthLimits) {
        self.leader = leader
        self.limits = limits
        pace = MajorityPace(limits)
    }

    subscript(id: MemberID) -> Voter? { voters.first { $0.id == id } }

    mutating func record(answer: Message) {
        guard let position = voters.firstIndex(where: { $0.id == answer.from }) else { return }
        if now - voters[position].heardAt > limits.absence { voters[position].sickTicks = 0 }
        voters[position].heardAt = now
        voters[position].reportedApplied = answer.healthNote.contains(.present) ? answer.index : nil
    }

    /// Returns the note for a heartbeat. Each observation is told once, although reads cause further heartbeats.
    /// A learner is never late.
    mutating func takeNote(for id: MemberID) -> HealthNote {
        guard let position = voters.firstIndex(where: { $0.id == id }) else { return HealthNote(observing: nil) }
        guard voters[position].hasNews else { return [] }
        voters[position].hasNews = false
        return HealthNote(observing: voters[position].symptom)
    }

    /// Observes all voters at a tick.
    /// - Parameter intervals: the heartbeat intervals since the last tick; more than 1 if the process stood still.
    mutating func observe(_ status: RaftStatus, quorum: JointQuorum, intervals: Int) {
        now += intervals
        track(status)
        let applied = LogIndex(quorum.reached { self[$0]?.applied.rawValue })
        pace.record(lastIndex: status.lastIndex, appliedByMajority: min(applied, status.commit), atTick: now)
        let majoritySilence = now - Int(clamping: quorum.reached { self[$0].map { UInt64($0.heardAt) } })
        // The leader is unresponsive while its process stands still, and while no majority answers it.
        let unansweredIntervals = max(intervals - 1, min(intervals, majoritySilence - limits.silence))
        if unansweredIntervals > 0 { unansweredAt = now }
        longestResponsiveTicks = max(longestResponsiveTicks, now - unansweredAt)
        for position in voters.indices {
            var voter = voters[position]
            let lag = pace.lag(ofApplied: voter.applied, atTick: now)
            if voter.id == leader {
                voter.symptom = lag >= limits.leaderLag ? .lagging : nil
                voter.gauge.record(voter.symptom, ticks: intervals - unansweredIntervals)
                if unansweredIntervals > 0 { voter.gauge.record(.unresponsive, ticks: unansweredIntervals) }
            } else if unansweredIntervals == 0 {
                let isSilent = now - voter.heardAt > limits.silence
                voter.symptom = isSilent ? .unresponsive : lag >= limits.followerLag ? .lagging : nil
                voter.gauge.record(voter.symptom)
                voter.hasNews = true
            }
            let isReceivingState = status.progress.contains { $0.id == voter.id && $0.replication == .snapshot }
            if voter.gauge.sickness == nil { voter.sickTicks = 0 } else if !isReceivingState { voter.sickTicks += 1 }
            voters[position] = voter
        }
    }

    /// Follows changes of the voters, and brings their applied indexes up to date.
    private mutating func track(_ status: RaftStatus) {
        voters = status.progress.filter { !$0.isLearner }.map { progress in
            var voter = self[progress.id] ?? Voter(id: progress.id, heardAt: now, gauge: SicknessGauge(limits))
            if voter.id == leader {
                voter.heardAt = now
                voter.applied = status.applied
            } else {
                voter.applied = voter.reportedApplied ?? min(progress.match, status.commit)
            }
            return voter
        }
    }

    /// The followers that have answered lately.
    var heardFollowers: [MemberID] {
        voters.filter { $0.id != leader && now - $0.heardAt <= limits.sickAfter }.map(\.id)
    }
}
