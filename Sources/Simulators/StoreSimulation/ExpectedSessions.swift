/// Decides which proposals must be applied, in the plainest way: the members keep a few numbers, and this keeps the
/// full sets.
struct ExpectedSessions {
    private struct Session {
        let number: UInt64
        var lowestAwaited: UInt64 = 0
        var applied: Set<UInt64> = []
    }
    private var sessions: [MemberID: Session] = [:]

    mutating func admit(_ proposal: Proposal, members: [MemberAttributes]) -> Bool {
        guard let stamp = proposal.stamp else { return true }
        guard members.contains(where: { $0.id == proposal.origin }) else { return false }
        var session = sessions[proposal.origin] ?? Session(number: stamp.session)
        if stamp.session < session.number { return false }
        if stamp.session > session.number { session = Session(number: stamp.session) }
        session.lowestAwaited = max(session.lowestAwaited, stamp.lowestAwaited)
        let isNew = stamp.sequence >= session.lowestAwaited && session.applied.insert(stamp.sequence).inserted
        sessions[proposal.origin] = session
        return isNew
    }
}
