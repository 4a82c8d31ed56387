/// One run's kinds of faults, their strength and its members' settings. Drawn from the seed: a run
/// without partitions reaches depths that one with everything switched on never sees. (Groce and others, "Swarm
/// testing", 2012.) Times are microseconds, probabilities per mille.
package struct Swarm {
    package let isTurmoil: Bool
    /// The kinds of faults that may happen.
    package let kinds: [FaultKind]
    // Members.
    package let tick: Int64
    package let electionTimeoutTicks: Int
    package let preVote: Bool
    package let checkQuorum: Bool
    package let snapshotCount: UInt64
    package let catchUpEntries: UInt64
    package let flushEntries: UInt64
    package let maxBytesPerMessage: Int
    package let maxInflightMessages: Int
    package let maxUncommittedBytes: Int
    package let maxCommittedBytes: Int
    package let wakeDelay: Int64
    /// Bytes of history past which a member raises the alarm.
    package let quota: Int

    // Network.
    package let latency: Int64
    package let jitter: Int64
    package let straggleDelay: Int64

    // Disk.
    package let syncTime: Int64
    package let slowSyncTime: Int64
    package let flushTime: Int64

    // How often each condition shows, and how far off clocks run.
    package let loss: Int
    package let duplication: Int
    /// A message that takes much longer than its neighbours.
    package let straggling: Int
    package let snapshotLoss: Int
    package let slowSync: Int
    package let drift: Int

    // Faults that come now and then.
    package let faultInterval: Int64
    /// The interval between two ambushes.
    package let ambushInterval: Int64
    package let longestDown: Int64
    /// Whether at the end a bare quorum is healed first, and has to do without the others.
    package let endsWithQuorum: Bool

    // Clients.
    package let clients: Int
    package let operationsPerSecond: Int
    package let keys: Int
    package let patience: Int64
    package let compaction: Bool
    package let largeValues: Bool
    /// A watch that is behind by more revisions than this gets its history from another thread, which takes up to
    /// `readTime`.
    package let nearWatchRevisions: Int64
    package let readTime: Int64
    /// Nanoseconds.
    package let leaseCheckpointInterval: Int64?
}

extension Swarm {
    package init(from random: inout SimulationRandom, _ options: SimulationOptions) {
        let members = options.members
        func draw<Value>(_ values: [Value]) -> Value { random.pick(values) }
        // Some runs are hardly more than elections that cross each other, with one slow member to vote in them.
        let mayBeTurmoil = members > 2 && options.faults?.contains(.lateMessages) ?? true
        isTurmoil = random.chance(perMille: 200) && mayBeTurmoil
        let kinds = Self.kinds(options, isTurmoil: isTurmoil, &random)
        self.kinds = kinds
        func rate(_ kind: FaultKind, _ values: [Int]) -> Int {
            // Drawn in any case, so that what else is drawn does not depend on it.
            let value = random.pick(values)
            let isKept = options.onlyFaults?.contains(.condition(kind)) ?? true
            return kinds.contains(kind) && isKept ? value : 0
        }
        tick = isTurmoil ? 50_000 : draw([50_000, 100_000, 100_000])
        electionTimeoutTicks = isTurmoil ? 8 : draw([5, 10, 10, 15])
        preVote = !isTurmoil && random.chance(perMille: 800)
        checkQuorum = random.chance(perMille: 850)
        snapshotCount = draw([5, 10, 30, 1_000])
        catchUpEntries = draw([0, 0, 5, 100])
        flushEntries = max(1, draw([snapshotCount / 2, snapshotCount / 2, 3, 40]))
        maxBytesPerMessage = draw([0, 300, 4_096, 1 << 20])
        // One entry a round trip would be less than clients ask for.
        maxInflightMessages = maxBytesPerMessage < 4_096 ? draw([8, 256]) : draw([1, 4, 256])
        largeValues = random.chance(perMille: 200)
        maxUncommittedBytes = random.chance(perMille: 150) ? (largeValues ? 2_500 : 150) : 64 << 20
        maxCommittedBytes = draw([200, 16 << 20, 16 << 20])
        // The quota fits the live keys and some of their history.
        quota = rate(.smallQuota, [1, 2]) * (largeValues ? 80_000 : 6_000)
        drift = rate(.clockDrift, [5, 50, 200])
        wakeDelay = draw([0, 50, 2_000])
        latency = isTurmoil ? 5_000 : draw([100, 1_000, 20_000])
        jitter = isTurmoil ? 60_000 : draw([0, 500, 5_000, 60_000])
        loss = rate(.loss, [5, 30, 150])
        duplication = rate(.duplication, [5, 50, 200])
        straggling = rate(.lateMessages, isTurmoil ? [250] : [5, 30, 100])
        straggleDelay = isTurmoil ? 300_000 : draw([100_000, 500_000, 2_000_000])
        snapshotLoss = rate(.lostSnapshots, [100, 400])
        syncTime = isTurmoil ? 30_000 : draw([200, 2_000, 10_000])
        slowSync = rate(.slowSyncs, [10, 100])
        slowSyncTime = draw([50_000, 300_000, 1_500_000])
        flushTime = draw([0, 1_000, 100_000])
        faultInterval = isTurmoil ? 700_000 : draw([400_000, 1_000_000, 2_000_000, 6_000_000])
        ambushInterval = isTurmoil ? 700_000 : draw([1_000_000, 4_000_000, 15_000_000])
        longestDown = draw([20_000, 500_000, 8_000_000])
        endsWithQuorum = random.chance(perMille: 500)
        clients = draw([5, 8, 12])
        // Faults hold some operations up, so about twenty a second remain.
        operationsPerSecond = 30
        keys = draw([3, 8, 24])
        patience = draw([300_000, 1_000_000, 3_000_000])
        compaction = random.chance(perMille: 400)
        nearWatchRevisions = draw([3, 10, 1_000])
        readTime = draw([1, 20_000, 500_000])
        leaseCheckpointInterval = draw([nil, 1_000_000_000, 2_000_000_000])
    }

    /// The kinds that were asked for, or some of them all.
    private static func kinds(
        _ options: SimulationOptions, isTurmoil: Bool, _ random: inout SimulationRandom
    ) -> [FaultKind] {
        let needed: [FaultKind] = isTurmoil ? [.lateMessages, .crashInVote, .crashAtElection] : []
        // The fewer there are, the more often each strikes.
        let density = random.pick([200, 300, 500])
        return FaultKind.allCases.filter { kind in
            let isDrawn = random.chance(perMille: kind.isCondition ? 500 : density) || needed.contains(kind)
            return (options.faults?.contains(kind) ?? isDrawn) && kind.isPossible(members: options.members)
        }
    }

    package var electionTimeout: Int64 { tick * Int64(electionTimeoutTicks) }

    /// gulpd's default timing on a sound network, without faults or clients of its own. Snapshots come early, so that a
    /// member that was down needs one.
    static let steady = Swarm(
        isTurmoil: false, kinds: [], tick: 100_000, electionTimeoutTicks: 10, preVote: true, checkQuorum: true,
        snapshotCount: 200, catchUpEntries: 50, flushEntries: 100, maxBytesPerMessage: 1 << 20,
        maxInflightMessages: 256, maxUncommittedBytes: 64 << 20, maxCommittedBytes: 16 << 20, wakeDelay: 50, quota: 0,
        latency: 300, jitter: 500, straggleDelay: 1, syncTime: 2_000, slowSyncTime: 1, flushTime: 1_000, loss: 0,
        duplication: 0, straggling: 0, snapshotLoss: 0, slowSync: 0, drift: 0, faultInterval: 1, ambushInterval: 1,
        longestDown: 1, endsWithQuorum: false, clients: 0, operationsPerSecond: 1, keys: 1, patience: 1,
        compaction: false, largeValues: false, nearWatchRevisions: 1_000, readTime: 20_000,
        leaseCheckpointInterval: nil)
}

extension FaultKind {
    /// Whether it means anything in a cluster that begins with so many members.
    package func isPossible(members: Int) -> Bool {
        switch self {
        case .partition, .oneWayPartition, .isolatedLeader, .flappingLinks, .lossyLinks, .crashMost, .transfer,
            .damagedMajority:
            members > 2
        default: true
        }
    }
}
