/// Handing leadership to another member. (Dissertation, 3.10.)

extension RaftNode {
    /// Lets `member` catch up and then asks it to campaign at once; until then, or for an election
    /// timeout at most, proposals are dropped. A follower passes the wish on to the leader. No effect
    /// for a learner, an unknown member or the leader itself.
    public mutating func transferLeadership(to member: MemberID) {
        if role == .follower, leader != .none {
            return send(Message(kind: .transferLeader, to: leader, from: member))
        }
        guard role == .leader, let position = membership.progress.position(of: member),
            !membership.progress.rows[position].isLearner
        else { return }
        if transferee == member { return }
        transferee = .none
        if member == id { return }
        ticksSinceContact = 0
        transferee = member
        if membership.progress.rows[position].match == log.lastIndex {
            askForElection(member)
        } else {
            sendAppend(position)
        }
    }

    /// Asks the transferee once more if it has caught up, because a bad link may have lost the request.
    package mutating func repeatRequestForElection() {
        guard role == .leader, membership.progress[transferee]?.match == log.lastIndex else { return }
        askForElection(transferee)
    }

    /// Gives up the lead without a successor.
    package mutating func stepDown() {
        if role == .leader { becomeFollower(term, leader: .none) }
    }

    /// Asks a member to campaign at once. If it has all that this member has, it wins unless others are faster.
    package mutating func askForElection(_ member: MemberID) {
        hasAskedForElection = true
        send(Message(kind: .timeoutNow, to: member))
    }
}
