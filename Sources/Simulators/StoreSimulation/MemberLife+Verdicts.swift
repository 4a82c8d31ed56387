/// The simulator's own record of the answers that reached a member. It shares nothing with the leader's record.
struct VerdictWitness {
    var ticks = 0
    private var lastHeard: [MemberID: Int] = [:]
    private(set) var acknowledged: [MemberID: LogIndex] = [:]

    mutating func record(_ messages: [Message]) {
        for message in messages {
            if message.kind == .heartbeatResponse { lastHeard[message.from] = ticks }
            if message.kind == .appendResponse, !message.reject {
                acknowledged[message.from] = max(acknowledged[message.from] ?? .zero, message.index)
            }
        }
    }

    func hasHeard(_ member: MemberID, withinTicks limit: Int) -> Bool {
        lastHeard[member].map { ticks - $0 <= limit } ?? false
    }
}

/// Holds a leader to the strict checks at the moment when it appends a change of the members.
extension MemberLife {
    func checkVerdicts(in entries: [Entry]) {
        let leadership = consensus.leadership
        guard leadership.isLeader else { return }
        for entry in entries where entry.kind != .normal && entry.term == leadership.term {
            guard let change = try? ConfChangeV2(entry), !change.leavesJoint else { continue }
            let before = consensus.status.configuration
            guard let after = try? before.applying(change), after != before else { continue }
            checkChange(from: before, to: after)
        }
    }

    private func checkChange(from before: ConfState, to after: ConfState) {
        // The verdict may wait an election timeout for answers, and then for a transfer of leadership that fails.
        let limit = 3 * cluster.swarm.electionTimeoutTicks
        let active = after.voters.filter { $0 == id || witness.hasHeard($0, withinTicks: limit) }
        if before.voters.count > 1, 2 * active.count <= after.voters.count {
            cluster.fail(
                "member \(id) accepts a change that leaves only \(active) of the voters \(after.voters) active")
        }
        for learner in before.learners where after.voters.contains(learner) {
            // A learner that is in sync has at least the entry that made it a learner.
            let known = cluster.oracle.configuration(at: witness.acknowledged[learner] ?? .zero)
            if !active.contains(learner) || !known.learners.contains(learner) {
                cluster.fail("member \(id) promotes the learner \(learner), which is not in sync")
            }
        }
        let addsLearner = after.learners.contains { !before.learners.contains($0) && !before.voters.contains($0) }
        if addsLearner, after.learners.count > MembershipRules().maxLearners {
            cluster.fail("member \(id) accepts too many learners: \(after.learners)")
        }
    }
}
