/// A leader's record of when each follower last answered a heartbeat.
struct FollowerContacts: Sendable {
    private struct Contact {
        var member: MemberID
        /// The tick of the last answer, or the tick at which the record began.
        var tick: Int
    }
    private var contacts: [Contact] = []

    /// Keeps the records of these members only, and begins the missing ones.
    mutating func track(_ members: [MemberID], fromTick tick: Int) {
        contacts = members.map { member in
            contacts.first { $0.member == member } ?? Contact(member: member, tick: tick)
        }
    }

    mutating func recordAnswer(of member: MemberID, atTick tick: Int) {
        if let position = contacts.firstIndex(where: { $0.member == member }) { contacts[position].tick = tick }
    }

    /// Returns the members that answered after a tick, which must not be earlier than the last call of `track`.
    func members(heardAfter tick: Int) -> [MemberID] { contacts.filter { $0.tick > tick }.map(\.member) }

    func silentTicks(atTick tick: Int) -> [MemberID: Int] {
        Dictionary(uniqueKeysWithValues: contacts.map { ($0.member, tick - $0.tick) })
    }
}
