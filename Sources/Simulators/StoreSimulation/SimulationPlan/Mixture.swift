/// How the clients of one run divide what they ask for, drawn from the seed as `Swarm` draws the faults: a run of hardly
/// anything but transactions finds other mistakes than one that does a little of everything. Chances are per mille.
struct Mixture {
    enum Kind: Int, CaseIterable {
        case put, range, transaction, delete
        case leaseGrant, leaseRenewal, leaseRevocation, timeToLive, leases
        case compaction, raisedAlarm, alarms, hash

        /// The default weight; all add up to about a hundred.
        fileprivate var share: Int {
            switch self {
            case .put: 34
            case .range: 24
            case .transaction: 15
            case .delete: 7
            case .leaseRenewal: 6
            case .leaseGrant: 4
            case .timeToLive: 3
            case .compaction: 2
            case .leaseRevocation, .leases, .raisedAlarm, .alarms, .hash: 1
            }
        }
    }

    private let shares: [Int]
    private let total: Int
    /// The chance that any one option is set.
    let option: Int
    /// The chance that a read is of an earlier revision.
    let pastRead: Int
    /// The chance that a read is serializable.
    let serializable: Int
    /// The chance of a request that can only be refused.
    let invalid: Int
    /// The chance that a put is attached to a lease.
    let lease: Int
    /// How long clients leave their watches alone, on average half of it; microseconds.
    let watchInterval: Int64

    init(from random: inout SimulationRandom, _ swarm: Swarm) {
        func factor(_ kind: Kind) -> Int {
            let factor = random.pick([0, 1, 1, 1, 3])
            return switch kind {
            case .put, .range: max(1, factor)
            case .compaction: swarm.compaction ? max(1, factor) : 0
            case .raisedAlarm: random.chance(perMille: 250) ? factor : 0
            default: factor
            }
        }
        let shares = Kind.allCases.map { $0.share * factor($0) }
        self.shares = shares
        total = shares.reduce(0, +)
        option = random.pick([50, 200, 450])
        pastRead = random.pick([0, 100, 300])
        serializable = random.pick([50, 150, 400])
        invalid = random.pick([0, 10, 50])
        lease = random.pick([50, 200, 500])
        watchInterval = random.pick([1_000_000, 5_000_000, 20_000_000])
    }

    func draw(_ random: inout SimulationRandom) -> Kind {
        var rest = random.below(total)
        for kind in Kind.allCases {
            rest -= shares[kind.rawValue]
            if rest < 0 { return kind }
        }
        return .range
    }
}
