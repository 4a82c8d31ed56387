import Replica

/// Decides the next step of a member that has started at other peer URLs than its data names. It does no I/O.
///
/// The process may also run on a copy of the member's directory, and two processes must never vote under one id.
/// docs/contributing/decisions/membership.md explains the rules.
struct MovePlanner {
    /// A peer's answer in this round.
    struct Answer {
        /// The peer URLs at which the peer lists this member.
        var listed: [String]
        /// False while the peer is connected to another process with this member's id.
        var acceptsMove: Bool
    }

    enum Step: Equatable {
        /// The cluster reaches this process, or it has removed the member.
        case finish
        /// The cluster lists URLs that this data never knew, so a newer copy has moved the member.
        case giveUp
        /// These voters do not answer, or do not accept the move yet.
        case wait(for: [MemberID])
        /// Asks the peers to send their messages here, before the log says so.
        case askToBeDialled
        case update(MemberID, peerURLs: [String])
    }

    var id: MemberID
    var formerURLs: [String]
    var newURLs: [String]
    var otherVoters: [MemberID]
    var answers: [MemberID: Answer] = [:]
    /// The peer URLs of all members, if a quorum has just confirmed them.
    var confirmed: [MemberID: [String]]?
    var wasReached = false
    var hasAskedToBeDialled = false
    /// Whether another member has asked to be dialled. Its update then needs this member's vote.
    var isNeededByOthers = false

    func nextStep() -> Step {
        if wasReached, !hasAskedToBeDialled { return .finish }
        if let confirmed {
            guard let listed = confirmed[id], Set(listed) != Set(newURLs) else { return .finish }
            guard fits(listed) else { return .giveUp }
        } else if !answers.isEmpty, !answers.values.contains(where: { fits($0.listed) }) {
            return .giveUp
        }
        let refusing = answers.filter { !$0.value.acceptsMove }.keys.sorted()
        guard refusing.isEmpty else { return .wait(for: refusing) }
        let silent = otherVoters.filter { answers[$0] == nil }
        // If a voter has not answered, this process and the original could each be part of a majority.
        if silent.isEmpty, !otherVoters.isEmpty, !hasAskedToBeDialled, confirmed == nil || isNeededByOthers {
            return .askToBeDialled
        }
        guard let confirmed else { return .wait(for: silent) }
        for (holder, urls) in confirmed.sorted(by: { $0.key < $1.key })
        where holder != id && urls.contains(where: newURLs.contains) {
            return .update(holder, peerURLs: urls.map { newURLs.contains($0) ? VacatedURL.mark($0) : $0 })
        }
        return .update(id, peerURLs: newURLs)
    }

    private func fits(_ listed: [String]) -> Bool {
        VacatedURL.list(listed, equals: formerURLs) || Set(listed) == Set(newURLs)
    }
}
