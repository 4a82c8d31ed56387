import CloudModel
import LaunchModel
import Scheduler
import SeededRandom

/// Decides the next writes and calls for all pools, for one leadership. A round takes time in proportion to the machines.
///
/// The caller commits a round's writes and reads them back before the next round. Calls run beside the rounds.
package struct PoolPlanner: Sendable {
    package struct Plan: Sendable {
        package var writes: [PoolWrite] = []
        package var calls: [PoolCall] = []
        /// The orders about machines that have no record.
        package var strayOrders: [String] = []
    }

    /// The times and limits by which it decides. Times are in milliseconds.
    enum Limit {
        /// A cloud may carry out a call this long after its caller has died or given up.
        static let callGrace: Int64 = 15_000
        /// After a lost answer the planner waits at most this much of the listing delay before it creates again.
        static let longestDoubt: Int64 = 45_000
        static let callsAtOnce = 8
        static let retirementsAtOnce = 4
        static let quietPoll: Int64 = 60_000
        static let fullZone: Int64 = 120_000
        /// An agent that has been registered this long has reported its volumes, and no restored lease lasts so long.
        static let verification: Int64 = 300_000
        /// Instances must have waited this long, so that the engine's own steps can end first.
        static let demand: Int64 = 1_000
        static let rescue: Int64 = 15_000
        static let slowDrain: Int64 = 30_000
        static let failuresToBrake = 3
        static let failuresKept = 5
        static let deathsListed: Int64 = 1_800_000
    }

    /// The id of the store. A restored store has another than its snapshot's records name.
    let store: String
    var random: SplitMix64
    var machines: [String: MachineMemory] = [:]
    var clouds: [String: CloudMemory] = [:]
    var pools: [String: PoolMemory] = [:]
    /// Since when each assembly has needed new machines.
    var needsSince: [String: Int64] = [:]
    var retirements = 0

    /// - Parameter seed: for the names of machines, so it must differ for each leadership.
    package init(store: String, seed: UInt64) {
        self.store = store
        random = SplitMix64(seed: seed)
    }

    /// Plans one round.
    ///
    /// - Parameters:
    ///   - seats: nil while they are unknown. No machine is retired then.
    ///   - forecast: nil unless it was made from these records. Nothing grows or shrinks by demand then.
    package mutating func plan(
        _ records: CloudView, _ cluster: ClusterFacts, seats: ClusterFacts.VoterSlots?, forecast: MachineForecast?,
        at now: Planner.Time
    ) -> Plan {
        var round = Round(self, records, cluster, seats: seats, forecast: forecast, now: now)
        // Drop this reference, so that the round does not copy the dictionaries.
        machines = [:]
        round.run()
        self = round.memory
        return round.plan
    }

    /// Takes the answer to a call. The next round acts on it.
    package mutating func hear(_ answer: PoolAnswer, to call: PoolCall, at now: Int64) {
        var error: CloudError?
        if case .failed(let failure) = answer { error = failure }
        // An answer by former credentials may be about another account.
        let isCurrent = clouds[call.cloud]?.revision == call.revision
        if isCurrent { hearCloud(answer, error, to: call, at: now) }
        if case .retire = call.action { retirements -= 1 }
        guard var memory = machines[call.machine] else { return }
        defer { machines[call.machine] = memory }
        memory.isCalling = false
        memory.isCreating = false
        switch (call.action, answer) {
        case (.create(let machine, _), .machine(let made)):
            memory.createdBy = max(memory.createdBy ?? now, now)
            if let made { memory.note(made) }
            // A refusal of another machine, which was asked for at the same time, still holds.
            if now >= pools[machine.pool]?.pausedUntil ?? .min { pools[machine.pool]?.problem = nil }
        case (.create(let machine, _), .failed(let error)):
            if error.kind == .noAnswer { memory.createdBy = now + Limit.callGrace }
            if error.kind == .capacity || !error.isPassing {
                memory.refusal = error
            } else if error.kind != .throttled {
                pools[machine.pool]?.problem = error
            }
        case (.lookUp(let id), .machine(let machine)) where isCurrent:
            memory.lookedUpAt[id] = now
            if let machine { memory.note(machine) } else { memory.noteGone(id) }
        case (.console, .console(let lines)): memory.console = lines
        case (.console, _): memory.console = []
        case (.delete(let id), .done):
            memory.deletedAt[id] = now
            memory.problem = nil
        case (.delete, .failed(let error)) where error.kind != .throttled:
            memory.problem = PoolReason(.cloud, error: error)
        case (.release, .done): memory.isReleased = true
        case (.retire, .done), (.retire, .underWay):
            if case .done = answer { memory.isRetired = true } else { memory.nextCallAt = now + 1_000 }
            memory.problem = nil
        case (_, .notDone(let text)):
            if case .retire = call.action { memory.problem = PoolReason(.notRetired, detail: text) }
            if case .create = call.action { memory.problem = PoolReason(.noUserData, detail: text) }
            memory.nextCallAt = now + 3_000
        default: break
        }
    }

    private mutating func hearCloud(_ answer: PoolAnswer, _ error: CloudError?, to call: PoolCall, at now: Int64) {
        guard var cloud = clouds[call.cloud] else { return }
        defer { clouds[call.cloud] = cloud }
        switch call.action {
        case .release, .retire: return
        case .list:
            cloud.isListing = false
            cloud.lastListEnded = now
            guard case .listed(let machines, let habits) = answer else {
                cloud.listFailures += 1
                if let error, error.kind != .throttled { cloud.problem = error }
                return
            }
            cloud.habits = habits
            cloud.listed = Dictionary(grouping: machines, by: \.name)
            cloud.listedAt = call.began
            cloud.listFailures = 0
            cloud.problem = nil
            return
        case .create:
            // A refusal pauses its pool or its zone, and the cloud's other pools go on.
            cloud.creations.note(hasFailed: error?.isPassing == true && error?.kind != .capacity, at: now)
        case .delete: cloud.deletions.note(hasFailed: error != nil, at: now)
        case .lookUp, .console: cloud.reads.note(hasFailed: error != nil, at: now)
        }
        cloud.calls -= 1
    }
}
