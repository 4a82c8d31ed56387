/// Tracks the members that run an older program. Some clusters begin with such members, and a restart may
/// bring them the present one: a rolling upgrade, with its pauses.
struct SimulatedPrograms {
    private var old: [MemberID]
    private let oldVersion: ProtocolVersion
    private var random: SimulationRandom

    /// - Parameter seed: for a stream of its own, so that nothing else in a run depends on what is drawn here.
    init(founders: [MemberID], oldVersion: ProtocolVersion, seed: UInt64) {
        self.oldVersion = oldVersion
        var random = SimulationRandom(seed: ~seed)
        let isUpgrade = random.chance(perMille: 350)
        old = founders.filter { _ in random.chance(perMille: 600) && isUpgrade }
        self.random = random
    }

    func version(of member: MemberID) -> ProtocolVersion { old.contains(member) ? oldVersion : .current }

    /// A member is about to start again.
    /// - Returns: whether it gets another program for that.
    mutating func upgrade(_ member: MemberID) -> Bool {
        guard old.contains(member), random.chance(perMille: 500) else { return false }
        old.removeAll { $0 == member }
        return true
    }
}
