extension ApplyMachine {
    /// Makes this member the only one, without asking the others (`--force-new-cluster`).
    ///
    /// It first applies the whole log, because an entry past the commit index known here may have been acknowledged.
    /// The caller must make the returned entries durable, as committed, before it commits the history.
    ///
    /// - Parameter term: a term above all that this member has seen.
    /// - Returns: the entries that follow `log`; nil if the log does not leave this member in the configuration.
    public mutating func forceSoleMembership(after log: [Entry], term: Term) throws -> [Entry]? {
        _ = try apply(log.filter { $0.index > applied })
        var entries: [Entry] = []
        if !configuration.votersOutgoing.isEmpty { entries.append(try force(ConfChangeV2(), term: term)) }
        let isLearner = configuration.learners.contains(id)
        guard isLearner || configuration.voters.contains(id) else { return nil }
        let removals = members.filter { $0.id != id }.map { MemberListChange.remove($0.id) }
        for change in (isLearner ? [.promote(id)] : []) + removals {
            let proposal = MembershipProposal(requestID: RequestID(0), caller: .member, changes: [change])
            entries.append(try force(proposal.confChange(origin: .none), term: term))
        }
        return entries
    }

    private mutating func force(_ change: ConfChangeV2, term: Term) throws -> Entry {
        let entry = Entry(term: term, index: applied.next, kind: .confChangeV2, payload: change.encoded())
        _ = try apply([entry])
        return entry
    }
}
