import Replica

/// Decides when a leader compares the members' hashes, and what follows from them. It does no I/O, and its times are
/// nanoseconds of the monotonic clock. See docs/contributing/decisions/storage.md.
///
/// A difference counts only if the next round finds it again, so that one wrong calculation costs no member.
struct CorruptionCheck {
    /// The end of a round.
    enum Finding: Equatable {
        /// All members were compared, and they agree.
        case sound
        /// No difference was found, but a member was not compared.
        case incomplete
        /// A difference was found once. The next round is due at once.
        case suspected
        case corrupt([MemberID])
        case split
    }

    private struct Round {
        var number: UInt64
        var startedAt: Int64
        var members: [MemberAttributes]
        var asked: [MemberID]
        var hashes: [MemberID: StateHash] = [:]
        /// It is set when the leader's own hash is done, whose duration shows how long the others may need.
        var deadline = Int64.max
    }

    /// Hashing may take this part of the time: a scheduled round waits 20 times as long as the last hash took.
    static let restFactor: Int64 = 20
    /// The extra time for the members' answers. After its own hash the leader waits `restFactor` times as long as that hash
    /// took, and then this long.
    static let patience: Int64 = 30_000_000_000
    /// An unsettled round is repeated at once, at most so often in a row.
    static let mostRepeats = 8

    private let id: MemberID
    private let settings: CorruptionCheckSettings
    private var nextNumber: UInt64
    private var round: Round?
    private var lastStart: Int64
    private var restsUntil: Int64
    private var checkedCompaction: Int64
    private var isDueAtOnce = false
    private var repeats = 0
    /// The members that differed from a quorum when they were last compared.
    private var suspects: Set<MemberID> = []
    private var suspectsSplit = false

    /// - Parameter firstNumber: random, so that an answer to an earlier run matches no round of this one.
    init(id: MemberID, settings: CorruptionCheckSettings, now: Int64, compacted: Int64, firstNumber: UInt64) {
        self.id = id
        self.settings = settings
        nextNumber = firstNumber
        lastStart = now
        restsUntil = now
        checkedCompaction = compacted
    }

    /// A member has published itself through the log, so it has started and caught up.
    mutating func memberStarted() { isDueAtOnce = isDueAtOnce || settings.atStart }

    /// Drops the round under way. It is due again if this member leads once more.
    mutating func leadershipEnded() {
        isDueAtOnce = isDueAtOnce || round != nil || suspectsSplit
        round = nil
        suspects = []
        suspectsSplit = false
    }

    func isDue(now: Int64, compacted: Int64) -> Bool {
        guard round == nil else { return false }
        if isDueAtOnce { return true }
        guard now >= restsUntil else { return false }
        let age = Duration.nanoseconds(now - lastStart)
        if let interval = settings.interval, age >= interval { return true }
        return settings.afterCompactions && compacted != checkedCompaction && age >= settings.compactionInterval
    }

    /// Begins a round and returns its number.
    /// - Parameter asked: the members that get the question, this one included.
    mutating func begin(now: Int64, compacted: Int64, members: [MemberAttributes], asked: [MemberID]) -> UInt64 {
        nextNumber &+= 1
        round = Round(number: nextNumber, startedAt: now, members: members, asked: asked)
        lastStart = now
        checkedCompaction = compacted
        isDueAtOnce = false
        return nextNumber
    }

    /// Ignores a hash that belongs to another round or that nobody asked for.
    mutating func receive(_ hash: StateHash, from member: MemberID, round number: UInt64, now: Int64) {
        guard var current = round, current.number == number, current.asked.contains(member) else { return }
        current.hashes[member] = hash
        if member == id {
            restsUntil = now + Self.restFactor * (now - current.startedAt)
            current.deadline = restsUntil + Self.patience
        }
        round = current
    }

    /// Ends the round if all have answered, its time is up, or a quorum has shown a member to differ.
    mutating func conclude(now: Int64) -> (finding: Finding, hashes: [MemberID: StateHash])? {
        guard let current = round else { return nil }
        let verdict = HashVerdict(of: current.hashes, voters: current.members.filter { !$0.isLearner }.map(\.id))
        let blamesMember = if case .agreed(_, let differing) = verdict { !differing.isEmpty } else { false }
        guard blamesMember || current.hashes.count == current.asked.count || now >= current.deadline else { return nil }
        round = nil

        let finding = judge(verdict, of: current)
        // Hashes that were made under different compactions cannot be compared, so such a round is repeated. A round that
        // only lacks a member is not: that member's next start makes a round due.
        let wasOvertaken = Set(current.hashes.values.map(\.compactedRevision)).count > 1
        // The round after an alarm finds a second member that differs, or raises the alarm again if it was lost.
        let isUnsettled = wasOvertaken || blamesMember || finding == .suspected
        repeats = isUnsettled && repeats < Self.mostRepeats ? repeats + 1 : 0
        if repeats > 0 { isDueAtOnce = true }
        return (finding, current.hashes)
    }

    private mutating func judge(_ verdict: HashVerdict, of round: Round) -> Finding {
        switch verdict {
        case .inconclusive:
            return .incomplete
        case .split:
            defer { suspectsSplit = true }
            return suspectsSplit ? .split : .suspected
        case .agreed(let hash, let differing):
            let confirmed = differing.filter(suspects.contains)
            suspects = suspects.filter { round.hashes[$0] != hash }.union(differing)
            suspectsSplit = false
            if !confirmed.isEmpty { return .corrupt(confirmed) }
            if !differing.isEmpty { return .suspected }
            return round.members.allSatisfy { round.hashes[$0.id] == hash } ? .sound : .incomplete
        }
    }
}
