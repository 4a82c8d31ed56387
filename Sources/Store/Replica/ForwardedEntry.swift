extension Entry {
    /// Whether every member can apply this entry, which another member wants to have in the log.
    ///
    /// An unreadable entry in the log stops every member that reaches it, again after each start. A leader therefore
    /// checks each forwarded entry before it appends it.
    public var isApplicable: Bool {
        switch kind {
        case .normal:
            if payload.isEmpty { return true }
            guard let proposal = try? Proposal(decoding: payload) else { return false }
            switch proposal.command {
            case .members: return false
            // Only a leader raises the cluster's version, and a leader forwards nothing.
            case .protocolVersion: return false
            case .store, .publish, .auth: return true
            }
        case .confChange, .confChangeV2:
            guard let change = try? ConfChangeV2(self) else { return false }
            if change.leavesJoint { return true }
            guard let proposal = try? Proposal(decoding: change.context), case .members(let changes) = proposal.command
            else { return false }
            return changes.map(\.memberChange) == change.changes
        }
    }
}
