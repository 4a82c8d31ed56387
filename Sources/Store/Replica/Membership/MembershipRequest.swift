/// A change of the members on its way to the leader's verdict.
struct MembershipRequest: Sendable {
    private var proposal: Proposal
    let changes: [MemberListChange]
    /// The leader's tick and commit index when it began to judge the request.
    var hearing: (tick: Int, commit: LogIndex)?

    /// Reads the request in a configuration change's context; nil if there is none.
    init?(_ change: ConfChangeV2) {
        guard let proposal = try? Proposal(decoding: change.context), case .members(let changes) = proposal.command,
            !changes.isEmpty
        else { return nil }
        self.proposal = proposal
        self.changes = changes
    }

    init?(_ entry: Entry) {
        guard let change = try? ConfChangeV2(entry) else { return nil }
        self.init(change)
    }

    func isCopy(of other: MembershipRequest) -> Bool {
        proposal.origin == other.proposal.origin && proposal.requestID == other.proposal.requestID
    }

    /// The form in which a follower forwards the request. It names no member outside its context, so a leader whose
    /// program has no ``MembershipRules`` finds it inapplicable and drops it, instead of appending it unchecked.
    var forwarded: ConfChangeV2 { ConfChangeV2(changes: [MemberChange(.update, .none)], context: proposal.encoded()) }

    /// Returns the form for the log. A refusal keeps the request's stamp, so no later copy of the request is applied.
    func judged(refusal: MembershipError?) -> ConfChangeV2 {
        let verdict = refusal.map { [MemberListChange.refusal($0)] } ?? changes
        var proposal = proposal
        proposal.command = .members(verdict)
        return ConfChangeV2(changes: verdict.map(\.memberChange), context: proposal.encoded())
    }
}

extension Entry {
    /// Whether this forwarded entry asks for a change of the members. The leader appends its verdict, never the entry.
    public var isMembershipRequest: Bool { MembershipRequest(self) != nil }
}
