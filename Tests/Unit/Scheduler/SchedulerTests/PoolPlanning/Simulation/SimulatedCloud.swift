import CloudModel
import LaunchModel
import PoolPlanning
import SeededRandom

/// A cloud behind its driver. It lists late, throttles, runs out, and may ignore tokens.
struct SimulatedCloud {
    struct Machine {
        var described: CloudMachine
        var isForeign = false
        /// It has the cluster's id, and the store has no claim to it.
        var isStray = false
        var listedFrom: Int64 = 0
        /// Nil: it never gets as far as joining.
        var bootedAt: Int64?
        var goneAt: Int64?
        /// It has used its join URL.
        var hasKey = false
        var cutUntil: Int64 = 0
        var volumes: Set<String> = []

        var name: String { described.name }
        var exists: Bool { described.state != .gone && described.state != .deleting }
    }

    var habits = CloudTiming(listingDelaySeconds: 0, pollSeconds: 1, burst: 5, changesPerMinute: 120)
    var honoursTokens = true
    /// A full zone shows as the fault of an accepted machine, as in OpenStack.
    var failsLate = false
    /// EC2 ends such a machine itself.
    var stateAfterLateFailure = CloudMachine.State.failed
    var listsDeleted = false
    /// A machine boots in 20 s and up to this many milliseconds more.
    var bootSpread = 20_000
    var quota = Int.max
    var fullZone: String?
    var machines: [Machine] = []
    private(set) var throttled = 0
    private var tokens: [Bool: (count: Double, at: Int64)] = [:]

    /// Takes a token from the bucket of creations or of deletions.
    mutating func admit(isCreation: Bool, at now: Int64) -> Bool {
        let (count, since) = tokens[isCreation] ?? (Double(habits.burst), now)
        let filled = min(
            Double(habits.burst), count + Double(max(0, now - since) * Int64(habits.changesPerMinute)) / 60_000)
        tokens[isCreation] = (filled >= 1 ? filled - 1 : filled, max(now, since))
        if filled < 1 { throttled += 1 }
        return filled >= 1
    }

    mutating func create(_ record: PoolMachine, at now: Int64, boots: Bool, _ random: inout SplitMix64) -> PoolAnswer {
        if honoursTokens, let same = machines.first(where: { $0.name == record.name && !$0.isForeign }) {
            return .machine(same.described)
        }
        let isFull = record.zone != nil && record.zone == fullZone
        if isFull, !failsLate { return .failed(CloudError(.capacity, record.zone)) }
        if quota < .max, machines.count(where: \.exists) >= quota { return .failed(CloudError(.quota)) }
        var machine = add(named: record.name, pool: record.pool, zone: record.zone)
        machine.listedFrom = now + Int64(habits.listingDelaySeconds * 500 * random.next(below: 3))
        machine.bootedAt = boots && !isFull ? now + 20_000 + Int64(random.next(below: bootSpread)) : nil
        let answer = PoolAnswer.machine(machine.described)
        if isFull {
            machine.described.state = stateAfterLateFailure
            machine.described.fault = CloudError(.capacity, record.zone)
        }
        machines[machines.count - 1] = machine
        return answer
    }

    @discardableResult
    mutating func add(named name: String, pool: String?, zone: String? = nil) -> Machine {
        // The order of the ids says nothing about the age of the machines.
        let id = "i-\(machines.count * 7 % 10)-\(machines.count)"
        machines.append(
            Machine(described: .init(id: id, name: name, pool: pool, state: .running, zone: zone, address: id)))
        return machines[machines.count - 1]
    }

    func visible(at now: Int64) -> [CloudMachine] {
        machines.filter { !$0.isForeign && $0.listedFrom <= now && (listsDeleted || $0.described.state != .gone) }
            .map(\.described)
    }
}
