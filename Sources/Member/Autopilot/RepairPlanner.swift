import Discovery
import EtcdClient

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
        case wait(String)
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

    private var voters: [Member] { members.filter { !$0.isLearner } }
    private var presentVoters: [Member] { voters.filter { $0.silence < Self.absentAfter } }
    private var damagedVoters: [Member] { voters.filter { reasonToReplace($0) == .damaged } }

    func nextStep() -> Step {
        guard presentVoters.count > voters.count / 2 else { return .wait("too few voters answer") }
        guard let repair else { return beginRepair() }
        if let leaving = members.first(where: { repair.dismissed.contains($0.id) }) { return removal(of: leaving) }
        guard let id = repair.successorID else { return recruitSuccessor(repair) }
        guard let successor = member(id) else { return .record(repair.withoutSuccessor()) }
        if successor.isLearner {
            let hasFailed = successor.silence >= Self.successorSilence || repairAge >= Self.catchUpLimit
            return hasFailed || isOvertaken(repair) ? .record(repair.dismissing(id)) : .promote(id)
        }
        return .record(member(repair.member) == nil ? repair.ending(.replaced) : repair.dismissing(repair.member))
    }

    private func member(_ id: HexID) -> Member? { members.first { $0.id == id } }

    private func reasonToReplace(_ voter: Member) -> Repair.Reason? {
        guard voter.silence >= Self.absentAfter else { return nil }
        if standbys.contains(where: { $0.damagedMember == voter.id }) { return .damaged }
        return voter.silence >= deadAfter ? .dead : nil
    }

    private func beginRepair() -> Step {
        var step = Step.nothing
        if let learner = members.first(where: { $0.isLearner && reasonToReplace($0) == .damaged }) {
            step = .wait("the learner \(learner.name) is damaged; remove it and add it again")
        }
        // Damaged voters come first, because they bring their own successors.
        for voter in damagedVoters + voters {
            guard let reason = reasonToReplace(voter) else { continue }
            var repair = Repair(member: voter.id, name: voter.name, reason: reason, voters: voters.count)
            repair.successor = bestSuccessor(for: repair)
            if repair.successor != nil { return .record(repair) }
            step = lackOfProxies(repair)
        }
        return step
    }

    /// Whether a person has removed the member or added a voter meanwhile. The repair then leaves the rest to them.
    private func isOvertaken(_ repair: Repair) -> Bool {
        if member(repair.member) == nil, !repair.dismissed.contains(repair.member) { return true }
        return voters.count { $0.id != repair.member } >= repair.voters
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
        if isOvertaken(repair) || old.map({ reasonToReplace($0) == nil }) == true {
            return .record(repair.ending(.calledOff))
        }
        guard let successor = repair.successor, standbys.contains(where: { $0.peerURLs == successor.peerURLs }) else {
            return chooseAnotherSuccessor(repair)
        }
        // No two members may share a name or an address, so the old member goes first. It did not vote anyway.
        if let old, clashes(successor, old) { return .record(repair.dismissing(old.id)) }
        return .addLearner(peerURLs: successor.peerURLs)
    }

    private func chooseAnotherSuccessor(_ repair: Repair) -> Step {
        // An open record holds up other repairs, but it must stay if it is the only memory of an empty place.
        let mayEnd = member(repair.member) != nil
        guard let successor = bestSuccessor(for: repair) else {
            return mayEnd ? .record(repair.ending(.calledOff)) : lackOfProxies(repair)
        }
        // Each attempt leaves files on the proxy and interrupts its clients, so the pauses between them double.
        let failures = repair.failed.count { $0 == successor.peerURLs }
        if failures > 0, repairAge < Self.firstRetryPause * (1 << min(failures - 1, 12)) {
            if mayEnd, repair.reason == .dead, damagedVoters.contains(where: { $0.id != repair.member }) {
                return .record(repair.ending(.calledOff))
            }
            return .wait("\(successor.name) failed to join; read its log, and check that its peer URLs can be reached")
        }
        var next = repair
        next.successor = successor
        return .record(next)
    }

    private func removal(of leaving: Member) -> Step {
        let keepsQuorum = presentVoters.count { $0.id != leaving.id } > voters.count { $0.id != leaving.id } / 2
        return keepsQuorum ? .remove(leaving.id) : .wait("without \(leaving.name), too few voters would answer")
    }

    private func lackOfProxies(_ repair: Repair) -> Step {
        .wait(
            "no proxy can replace \(repair.name) (\(repair.member)); start another gulpd, or use member remove and add")
    }

    /// Prefers, in this order: a proxy that is a learner already, one that has not failed, the damaged member's own
    /// machine, a zone with few living voters, and a zone other than the dead voter's.
    private func bestSuccessor(for repair: Repair) -> Standby? {
        // A former leader's request may have added it late. Left alone, it would keep other learners out.
        for learner in members where learner.isLearner && learner.silence < Self.absentAfter {
            if let own = standbys.first(where: { Set($0.peerURLs) == Set(learner.peerURLs) }) { return own }
        }
        let (others, present) = (members.filter { $0.id != repair.member }, presentVoters)
        let deadZone = member(repair.member)?.zone
        let isOneMachine = others.allSatisfy { isLocal($0.peerURLs) }
        func rank(_ standby: Standby) -> (Int, Int, Int, Int, String) {
            (
                repair.failed.lastIndex(of: standby.peerURLs) ?? -1, standby.damagedMember == repair.member ? 0 : 1,
                present.count { $0.zone == standby.zone }, standby.zone == deadZone ? 1 : 0, standby.name
            )
        }
        return standbys.filter { standby in
            !standby.peerURLs.isEmpty && standby.peerURLs.allSatisfy(canBeDialled)
                && (isOneMachine || !isLocal(standby.peerURLs)) && !others.contains { clashes(standby, $0) }
        }.min { rank($0) < rank($1) }
    }

    private func canBeDialled(_ text: String) -> Bool {
        guard let url = try? MemberURL(text) else { return false }
        return !url.scheme.isSecure && (url.scheme.isLocalSocket || url.port != 0)
    }

    private func clashes(_ standby: Standby, _ member: Member) -> Bool {
        standby.name == member.name || standby.damagedMember == member.id
            || standby.peerURLs.contains(where: member.peerURLs.contains)
    }

    /// Whether only the same machine can reach these URLs.
    private func isLocal(_ urls: [String]) -> Bool {
        urls.compactMap { try? MemberURL($0) }.allSatisfy {
            $0.scheme.isLocalSocket || EtcdEndpoint(host: $0.host, port: $0.port).isLoopback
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
