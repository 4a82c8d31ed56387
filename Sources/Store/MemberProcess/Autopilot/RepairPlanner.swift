import EtcdClient
import HostPort
import MemberIdentity
import Voters

/// Decides the next step of self-repair from the leader's view of the cluster. It does no I/O.
struct RepairPlanner {
    struct Member: Equatable {
        var id: HexID
        var name: String
        var peerURLs: [String]
        var isLearner = false
        var zone: String?
        /// The time since the leader last heard from it.
        var silence = Duration.zero
    }

    enum Step: Equatable {
        case nothing
        /// A repair is due but cannot go on, for this reason.
        case wait(RepairBlocker)
        /// Writes the record if nobody else has changed it. A record with an outcome moves to the history.
        case record(Repair)
        case addLearner(peerURLs: [String])
        /// The cluster refuses this until the learner has caught up.
        case promote(HexID)
        case remove(HexID)
    }

    /// A voter that is silent for this long does not count towards a quorum.
    static let absentAfter = Duration.seconds(3)
    /// A successor that is silent for this long is given up.
    static let successorSilence = Duration.seconds(30)
    /// A successor that answers but has not caught up in this time is given up.
    static let catchUpLimit = Duration.seconds(3600)
    /// The pause before a successor that was given up is tried again.
    static let firstRetryPause = Duration.seconds(20)

    var deadAfter: Duration
    var members: [Member]
    var standbys: [Standby]
    var repair: Repair?
    /// For how long this leader has seen the record unchanged.
    var repairAge = Duration.zero
    /// The number that a person has set. Without it, a repair keeps the number that it finds.
    var wantedVoters: Int?
    var exclusions = Exclusions()

    private var voters: [Member] { members.filter { !$0.isLearner } }
    private var presentVoters: [Member] { voters.filter { $0.silence < Self.absentAfter } }
    private var candidates: [Standby] { standbys.filter { !exclusions.bars($0) } }

    func nextStep() -> Step {
        guard presentVoters.count > voters.count / 2 else { return .wait(RepairBlocker(.noQuorum)) }
        guard let repair else { return beginRepair() }
        if let leaving = members.first(where: { repair.dismissed.contains($0.id) }) {
            return removal(of: leaving, in: repair)
        }
        if repair.shrinks == true { return .record(repair.ending(.removed)) }
        guard let id = repair.successorID else { return recruitSuccessor(repair) }
        guard let successor = member(id) else { return .record(repair.withoutSuccessor()) }
        if successor.isLearner {
            let hasFailed = successor.silence >= Self.successorSilence || repairAge >= Self.catchUpLimit
            let isBarred = repair.successor.map(exclusions.bars) == true
            return hasFailed || isBarred || isOvertaken(repair) ? .record(repair.dismissing(id)) : .promote(id)
        }
        if member(repair.member) != nil { return .record(repair.dismissing(repair.member)) }
        return .record(repair.ending(repair.reason == .vacancy ? .added : .replaced))
    }

    private func member(_ id: HexID) -> Member? { members.first { $0.id == id } }

    private func reasonToReplace(_ voter: Member) -> RepairReason? {
        if exclusions.isRetired(voter.id) { return .retired }
        guard voter.silence >= Self.absentAfter else { return nil }
        if standbys.contains(where: { $0.damagedMember == voter.id }) { return .damaged }
        return voter.silence >= deadAfter ? .dead : nil
    }

    private func voters(toReplaceAs reasons: [RepairReason]) -> [Member] {
        reasons.flatMap { reason in voters.filter { reasonToReplace($0) == reason } }
    }

    private func beginRepair() -> Step {
        var blockers: [RepairBlocker] = []
        // Damaged voters come first, because they bring their own successors. A retired voter may still vote.
        for voter in voters(toReplaceAs: [.damaged, .dead, .retired]) {
            if let repair = plannedRepair(of: voter) { return .record(repair) }
            let isNeededForQuorum = reasonToReplace(voter) == .retired && voters.count > 1
            blockers.append(RepairBlocker(isNeededForQuorum ? .quorumAtRisk : .noProxy, name: voter.name))
        }
        if let wantedVoters, voters.count < wantedVoters {
            var repair = Repair(member: HexID(0), name: "", reason: .vacancy, voters: voters.count + 1)
            repair.successor = bestSuccessor(for: repair)
            if repair.successor != nil { return .record(repair) }
            blockers.append(RepairBlocker(.noProxy))
        }
        if let learner = members.first(where: { $0.isLearner && reasonToReplace($0) == .damaged }) {
            blockers.append(RepairBlocker(.damagedLearner, name: learner.name))
        }
        return blockers.first.map(Step.wait) ?? .nothing
    }

    /// Returns the repair that takes this voter out, or nil if none can begin now.
    private func plannedRepair(of voter: Member) -> Repair? {
        guard let reason = reasonToReplace(voter) else { return nil }
        var repair = Repair(member: voter.id, name: voter.name, reason: reason, voters: voters.count)
        let isSurplus = wantedVoters.map { voters.count > $0 } == true
        if !isSurplus { repair.successor = bestSuccessor(for: repair) }
        if repair.successor != nil { return repair }
        // A dead voter stays a voter until there is a successor, because it may return. A retired one never does.
        guard isSurplus || reason == .retired, hasQuorum(without: voter) else { return nil }
        repair.voters -= 1
        repair.shrinks = true
        return repair.dismissing(voter.id)
    }

    /// Whether a person has removed the member, added a voter or asked for fewer meanwhile. The repair then leaves the
    /// rest to them.
    private func isOvertaken(_ repair: Repair) -> Bool {
        if repair.reason == .vacancy {
            if wantedVoters == nil { return true }
        } else if member(repair.member) == nil, !repair.dismissed.contains(repair.member) {
            return true
        }
        return voters.count { $0.id != repair.member } >= min(repair.voters, wantedVoters ?? .max)
    }

    /// Whether a more urgent repair could begin. Only one runs at a time, and this one may never find its successor.
    private func mustGiveWay(_ repair: Repair) -> Bool {
        let moreUrgent: [RepairReason] =
            switch repair.reason {
            case .vacancy: [.damaged, .dead, .retired]
            case .retired: [.damaged, .dead]
            case .dead, .damaged: []
            }
        return voters(toReplaceAs: moreUrgent).contains { plannedRepair(of: $0) != nil }
    }

    private func recruitSuccessor(_ repair: Repair) -> Step {
        var next = repair
        if let urls = repair.successor?.peerURLs,
            let added = members.first(where: { $0.id != repair.member && Set($0.peerURLs) == Set(urls) })
        {
            next.successorID = added.id
            return .record(next)
        }
        let old = member(repair.member)
        if isOvertaken(repair) || mustGiveWay(repair) || old.map({ reasonToReplace($0) == nil }) == true {
            return .record(repair.ending(.calledOff))
        }
        guard let successor = repair.successor, candidates.contains(where: { $0.peerURLs == successor.peerURLs }) else {
            return chooseAnotherSuccessor(repair)
        }
        // No two members may share a name or an address, so the old member goes first. It did not vote anyway.
        if let old, clashes(successor, old) { return .record(repair.dismissing(old.id)) }
        return .addLearner(peerURLs: successor.peerURLs)
    }

    private func chooseAnotherSuccessor(_ repair: Repair) -> Step {
        // An unfinished repair blocks all others, so it is called off if it has no successor. But it must stay if its member
        // is already removed and no number of voters is set: only its record then shows that a voter is missing.
        let mayEnd = member(repair.member) != nil || wantedVoters != nil
        guard let successor = bestSuccessor(for: repair) else {
            return mayEnd ? .record(repair.ending(.calledOff)) : .wait(RepairBlocker(.noProxy, name: repair.name))
        }
        // Each attempt leaves files on the proxy and interrupts its clients, so the pauses between them double.
        let failures = repair.failed.count { $0 == successor.peerURLs }
        if failures > 0, repairAge < Self.firstRetryPause * (1 << min(failures - 1, 12)) {
            let isAnotherDamaged = voters(toReplaceAs: [.damaged]).contains { $0.id != repair.member }
            if mayEnd, repair.reason == .dead, isAnotherDamaged { return .record(repair.ending(.calledOff)) }
            return .wait(RepairBlocker(.successorFailed, name: successor.name))
        }
        var next = repair
        next.successor = successor
        return .record(next)
    }

    private func removal(of leaving: Member, in repair: Repair) -> Step {
        if hasQuorum(without: leaving) { return .remove(leaving.id) }
        // Other voters are absent, so this removal would lose the quorum. Call a shrink or a retirement off, so that it does
        // not block the repair of those voters. It is planned again afterwards.
        if repair.shrinks == true || repair.reason == .retired { return .record(repair.ending(.calledOff)) }
        return .wait(RepairBlocker(.quorumAtRisk, name: leaving.name))
    }

    private func hasQuorum(without leaving: Member) -> Bool {
        presentVoters.count { $0.id != leaving.id } > voters.count { $0.id != leaving.id } / 2
    }

    /// Prefers, in this order: a proxy that is a learner already, one that has not failed, the damaged member's own
    /// machine, a zone with few living voters, and a zone other than the dead voter's.
    private func bestSuccessor(for repair: Repair) -> Standby? {
        // Prefer a candidate that is a learner already. A former leader's request may have added it late, and if it stayed a
        // learner, the limit on learners would keep any other successor out.
        for learner in members where learner.isLearner && learner.silence < Self.absentAfter {
            if let own = candidates.first(where: { Set($0.peerURLs) == Set(learner.peerURLs) }) { return own }
        }
        // A retired voter stays until its successor votes, so the two must reach each other and must not clash.
        let others = members.filter { $0.id != repair.member || repair.reason == .retired }
        let present = presentVoters.filter { $0.id != repair.member }
        let deadZone = member(repair.member)?.zone
        let isOneMachine = others.allSatisfy { isLocal($0.peerURLs) }
        func rank(_ standby: Standby) -> (Int, Int, Int, Int, String) {
            (
                repair.failed.lastIndex(of: standby.peerURLs) ?? -1, standby.damagedMember == repair.member ? 0 : 1,
                present.count { $0.zone == standby.zone }, standby.zone == deadZone ? 1 : 0, standby.name
            )
        }
        return candidates.filter { standby in
            !standby.peerURLs.isEmpty && standby.peerURLs.allSatisfy(canBeDialled)
                && (isOneMachine || !isLocal(standby.peerURLs)) && !others.contains { clashes(standby, $0) }
        }.min { rank($0) < rank($1) }
    }

    /// The URL must use TLS as some member's does. Plain members could not verify it, and secure members must not send
    /// their data in the clear.
    private func canBeDialled(_ text: String) -> Bool {
        guard let url = try? MemberURL(text) else { return false }
        let isAlike = members.flatMap(\.peerURLs).contains {
            (try? MemberURL($0))?.scheme.isSecure == url.scheme.isSecure
        }
        return isAlike && (url.scheme.isLocalSocket || url.port != 0)
    }

    private func clashes(_ standby: Standby, _ member: Member) -> Bool {
        standby.name == member.name || standby.damagedMember == member.id
            || standby.peerURLs.contains(where: member.peerURLs.contains)
    }

    /// Whether only the same machine can reach these URLs.
    private func isLocal(_ urls: [String]) -> Bool {
        urls.compactMap { try? MemberURL($0) }.allSatisfy {
            $0.scheme.isLocalSocket || HostAndPort.isLoopback($0.host)
        }
    }
}

extension Repair {
    fileprivate func dismissing(_ id: HexID) -> Repair {
        var next = self
        next.dismissed.append(id)
        return next
    }

    fileprivate func ending(_ outcome: Outcome) -> Repair {
        var next = self
        next.outcome = outcome
        return next
    }

    fileprivate func withoutSuccessor() -> Repair {
        var next = self
        if let urls = successor?.peerURLs { next.failed = failed.suffix(99) + [urls] }
        next.dismissed.removeAll { $0 == successorID }
        (next.successor, next.successorID) = (nil, nil)
        return next
    }
}
