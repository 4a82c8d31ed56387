/// The checks of a change of the members that need a leader's knowledge. `MemberList` checks ids and URLs later, when
/// the change is applied.
public struct MembershipRules: Sendable {
    /// Whether a change must leave a quorum of active voters (`--strict-reconfig-check`).
    public var isStrict: Bool
    /// No learner is added beyond this number.
    public var maxLearners: Int

    public init(isStrict: Bool = true, maxLearners: Int = 1) {
        self.isStrict = isStrict
        self.maxLearners = maxLearners
    }

    /// Returns the reason to refuse the changes; nil if they may enter the log.
    /// - Parameters:
    ///   - active: the leader, and the members that have answered it since it began to judge the changes.
    ///   - inSync: the members that hold all entries that were committed then.
    func refusal(
        of changes: [MemberListChange], to before: ConfState, active: [MemberID], inSync: [MemberID]
    ) -> MembershipError? {
        var voters = Set(before.voters)
        var learnerCount = before.learners.count
        var reachable = Set(active)
        for change in changes {
            switch change {
            case .add(let member) where member.isLearner:
                learnerCount += 1
                if learnerCount > maxLearners { return .tooManyLearners }
            case .add(let member):
                voters.insert(member.id)
            case .promote(let id):
                guard before.learners.contains(id) else { return voters.contains(id) ? .notLearner : .memberNotFound }
                // A voter that is behind would delay commits. (Dissertation, 4.2.1.)
                guard active.contains(id), inSync.contains(id) else { return .learnerNotReady }
                voters.insert(id)
            case .demote(let id), .remove(let id):
                voters.remove(id)
            case .update(let id, _):
                // Count the updated member as unreachable, because it may not listen at its new address yet. With one or two
                // voters this is skipped: the quorum needs all of them, so every update would be refused.
                if voters.count > 2 { reachable.remove(id) }
            case .refusal(let error):
                return error
            }
        }
        if voters.isEmpty { return .noVoters }
        guard isStrict else { return nil }
        if changes.count == 1, case .add(let member) = changes[0], !member.isLearner {
            // As in etcd, all voters must be active. That leaves a quorum, except where a single voter gets a second.
            return reachable.isSuperset(of: before.voters) ? nil : .unhealthy
        }
        let activeVoters = voters.intersection(reachable).count
        return activeVoters > voters.count / 2 ? nil : .unhealthy
    }
}

extension MembershipError {
    /// Whether the same change may pass once more members have answered or caught up.
    public var isTransient: Bool { self == .unhealthy || self == .learnerNotReady }

    /// Returns the reason that etcd names first. The leader's rules see neither URLs nor which members have started.
    public func refined(for change: MemberListChange, among members: [MemberAttributes]) -> MembershipError {
        var voters = members.filter { !$0.isLearner }
        switch (self, change) {
        case (.tooManyLearners, .add(let new)):
            return members.flatMap(\.peerURLs).contains(where: new.peerURLs.contains) ? .peerURLExists : self
        case (.unhealthy, .add(let new)) where !new.isLearner: voters.append(new)
        case (.unhealthy, .remove(let id)): voters.removeAll { $0.id == id }
        default: return self
        }
        return voters.count(where: { !$0.name.isEmpty }) > voters.count / 2 ? self : .notEnoughStarted
    }
}
