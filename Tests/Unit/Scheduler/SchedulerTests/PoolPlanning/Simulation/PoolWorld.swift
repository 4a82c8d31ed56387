import CloudModel
import LaunchModel
import Scheduler
import SeededRandom

@testable import PoolPlanning

/// One pool, its engine, a store, a cloud and the agents of a secure cluster, in virtual time. The planner is the shipped one.
struct PoolWorld {
    /// Everything that a snapshot holds.
    struct Store {
        var records = CloudView()
        var cluster = ClusterFacts()
        var drains: Set<String> = []
        var retired: Set<String> = []
        var tickets: Set<String> = []
        /// The id of the machine that has joined under each name.
        var admitted: [String: String] = [:]
    }

    struct Flight {
        var call: PoolCall
        var dueAt: Int64
        /// The caller is alive and has not given up.
        var isAwaited = true
    }

    static let poolName = "p"

    var random: SplitMix64
    var now: Int64 = 0
    var store = Store()
    var storeID = 0
    var revision: Int64 = 0
    var cloud = SimulatedCloud()
    var planner = PoolPlanner(store: "0", seed: 0)
    var flights: [Flight] = []
    /// A write that had no answer and may still land, with the revisions that it compares.
    var lateWrite: (write: PoolWrite, revisions: [Int64?])?
    /// The number of instances that want a node each.
    var load = 0
    var members: Set<String> = ["static"]
    var wantedVoters = 1
    /// The chance of a fault at each write and call.
    var faultPercent = 0
    /// The engine dies at this write or call.
    var fatalStep: Int?
    var steps = 0
    var callCounts: [String: Int] = [:]
    /// The volumes that a person has agreed to lose with each machine.
    var consents: [String: Set<String>] = [:]
    var endedNames: Set<String> = []
    var leasesEnd: [String: Int64] = [:]
    var failure: String?

    init(seed: UInt64, minimum: Int, maximum: Int, zones: [String] = ["a", "b"]) {
        random = SplitMix64(seed: seed)
        planner = PoolPlanner(store: "0", seed: random.next())
        store.records.clouds["c"] = Cloud(name: "c", kind: .command)
        var pool = Pool(
            name: Self.poolName, cloud: "c", minimum: minimum, maximum: maximum,
            template: MachineTemplate(size: "s", image: "0"), capacity: Resources())
        pool.zones = zones
        pool.idleSeconds = 100
        pool.joinSeconds = 150
        pool.lostSeconds = 100
        set(pool)
    }

    var pool: Pool? { store.records.pools[Self.poolName] }
    var status: PoolStatus { store.records.statuses[Self.poolName] ?? PoolStatus() }
    var machines: [PoolMachine] { store.records.machines.inOrder.map(\.value) }

    mutating func chance(_ percent: Int) -> Bool { percent > 0 && random.next(below: 100) < percent }

    mutating func fail(_ text: String) {
        guard failure == nil else { return }
        let records = machines.map { machine in
            let words = [
                machine.name, machine.state.rawValue, machine.purpose.kind.rawValue, machine.leaving?.rawValue,
                machine.reason?.kind.rawValue, store.cluster[machine.name].isAlive ? "up" : nil,
                members.contains(machine.name) ? "voter" : nil,
            ]
            return words.compactMap(\.self).joined(separator: " ")
        }
        failure = "at \(now / 1_000) s: \(text); minimum \(pool?.minimum ?? 0), \(records)"
    }

    mutating func touch(_ key: String, exists: Bool = true) {
        revision += 1
        store.records.revisions[key] = exists ? revision : nil
    }

    mutating func set(_ pool: Pool?) {
        store.records.pools[Self.poolName] = pool
        store.records.pools[Self.poolName]?.generation += 1
        touch(CloudKeys.pool(Self.poolName), exists: pool != nil)
    }

    mutating func change(_ edit: (inout Pool) -> Void) {
        guard var pool else { return }
        edit(&pool)
        set(pool)
    }

    /// Lets time pass, and the engine plan one round.
    mutating func step(milliseconds: Int64) {
        now += milliseconds
        // A machine may join while a call about it is under way.
        let callsComeFirst = faultPercent == 0 || chance(50)
        if callsComeFirst { land() }
        runAgents()
        if !callsComeFirst { land() }
        let time = Planner.Time(wall: Timestamp(milliseconds: now), uptime: now)
        let seats = seats
        let plan = planner.plan(store.records, store.cluster, seats: seats, forecast: forecast, at: time)
        if let late = lateWrite, chance(50) {
            lateWrite = nil
            if late.revisions == comparedRevisions {
                commit(late.write)
                // This round's writes were planned on the status before it, so they fail.
                return send(plan.calls, seats)
            }
        }
        for name in plan.strayOrders { store.records.orders[name] = nil }
        for var write in plan.writes {
            if dies() {
                write.edits = Array(write.edits.prefix(random.next(below: write.edits.count + 1)))
                if chance(50) { commit(write) }
                return killEngine()
            }
            if chance(faultPercent) { lateWrite = (write, comparedRevisions) } else { commit(write) }
        }
        send(plan.calls, seats)
    }

    private var comparedRevisions: [Int64?] {
        [CloudKeys.status(Self.poolName), CloudKeys.pool(Self.poolName)].map { store.records.revisions[$0] }
    }

    private mutating func dies() -> Bool {
        steps += 1
        return steps == fatalStep || chance(faultPercent / 4)
    }

    /// The calls to the cloud go on without their caller. Writes and retirements compare the leadership.
    mutating func killEngine() {
        planner = PoolPlanner(store: "\(storeID)", seed: random.next())
        lateWrite = nil
        flights.removeAll { if case .retire = $0.call.action { true } else { false } }
        for index in flights.indices { flights[index].isAwaited = false }
    }

    private mutating func send(_ calls: [PoolCall], _ seats: ClusterFacts.VoterSlots) {
        for call in calls {
            if case .retire = call.action, members.contains(call.machine), members.count <= wantedVoters,
                seats.idleProxies.isEmpty, consents[call.machine] == nil
            {
                fail("\(call.machine) is retired though it is a needed voter")
            }
            // The join URL is made before the call leaves the engine.
            if case .create = call.action { store.tickets.insert(call.machine) }
            let delay = faultPercent > 0 ? random.next(below: 14_000) : 0
            flights.append(Flight(call: call, dueAt: now + Int64(delay)))
            if dies() { return killEngine() }
        }
    }

    private mutating func commit(_ write: PoolWrite) {
        store.records.statuses[write.pool] = write.status
        touch(CloudKeys.status(write.pool), exists: write.status != nil)
        for edit in write.edits {
            let name = edit.name
            store.records.machines[name] = edit.new
            touch(CloudKeys.machine(name), exists: edit.new != nil)
            if edit.dropsOrder { store.records.orders[name] = nil }
            if edit.beginsDrain { store.drains.insert(name) }
            if edit.endsDrain || edit.new == nil {
                store.drains.remove(name)
                store.retired.remove(name)
            }
            guard edit.new == nil else { continue }
            store.cluster.nodes[name] = nil
            endedNames.insert(name)
            if store.tickets.contains(name) { fail("the join URL of \(name) is leaked") }
            if cloud.machines.contains(where: { $0.name == name && $0.exists && !$0.isForeign && !$0.isStray }) {
                fail("\(name) is leaked: its record is gone, and the cloud has it")
            }
        }
        guard let pool, write.edits.contains(where: { $0.old == nil && $0.new?.state == .requested }) else { return }
        let count = store.records.machines.values.count(where: \.counts)
        if count > pool.maximum + 1 { fail("the pool grows to \(count) machines, past its maximum of \(pool.maximum)") }
    }

    // MARK: Calls

    mutating func land(all: Bool = false) {
        let due = flights.filter { all || $0.dueAt <= now }
        flights.removeAll { all || $0.dueAt <= now }
        for flight in due {
            var answer = answer(flight.call, at: min(now, flight.dueAt))
            switch flight.call.action {
            case .release, .retire: if chance(faultPercent) { answer = .notDone("no answer") }
            case .create: if chance(2 * faultPercent) { answer = .failed(CloudError(.noAnswer)) }
            default: if chance(faultPercent) { answer = .failed(CloudError(.noAnswer)) }
            }
            if flight.isAwaited { planner.hear(answer, to: flight.call, at: now) }
        }
    }

    private mutating func answer(_ call: PoolCall, at moment: Int64) -> PoolAnswer {
        let name = call.machine
        switch call.action {
        case .release:
            store.tickets.remove(name)
            return .done
        case .retire(let abandonsVolumes): return retire(name, abandonsVolumes: abandonsVolumes)
        default: break
        }
        if chance(faultPercent) { return .failed(CloudError(chance(50) ? .throttled : .unreachable)) }
        switch call.action {
        case .create(let record, _):
            callCounts["create", default: 0] += 1
            guard cloud.admit(isCreation: true, at: moment) else { return .failed(CloudError(.throttled)) }
            if store.records.machines[name] == nil { fail("\(name) is leaked: it is made without a record") }
            if endedNames.contains(name) { fail("the name \(name) is used again") }
            return cloud.create(record, at: moment, boots: !chance(faultPercent), &random)
        case .delete(let id):
            callCounts["delete", default: 0] += 1
            guard cloud.admit(isCreation: false, at: moment) else { return .failed(CloudError(.throttled)) }
            if let index = cloud.machines.firstIndex(where: { $0.described.id == id }) { delete(index) }
            return .done
        case .list:
            callCounts["list", default: 0] += 1
            var listed = cloud.visible(at: now)
            // A page may skip a machine while others come and go.
            if chance(faultPercent), let last = listed.last, store.records.machines[last.name]?.id == last.id {
                listed.removeLast()
            }
            return .listed(listed, cloud.habits)
        case .lookUp(let id):
            callCounts["look up", default: 0] += 1
            return .machine(cloud.visible(at: now).first { $0.id == id })
        default: return .console(["boot: the cluster does not answer"])
        }
    }

    private mutating func delete(_ index: Int) {
        let machine = cloud.machines[index]
        guard machine.exists else { return }
        let name = machine.name
        let record = store.records.machines[name]
        if machine.isForeign { fail("the foreign machine \(name) is touched") }
        if !machine.volumes.isSubset(of: consents[name] ?? []) { fail("\(name) is deleted with a volume") }
        if consents[name] == nil {
            if machine.isStray { fail("\(name) had no record, and is deleted unasked") }
            if record?.purpose.kind == .founder { fail("the founder is deleted unasked") }
        }
        if store.admitted[name] == machine.described.id { fail("\(name) is deleted though its node is not retired") }
        cloud.machines[index].described.state = .deleting
        cloud.machines[index].goneAt = now + 20_000
    }

    /// Follows `RetirementPlanner`.
    private mutating func retire(_ name: String, abandonsVolumes: Bool) -> PoolAnswer {
        store.tickets.remove(name)
        let node = store.cluster[name]
        if node.instanceWithVolumes != nil || (!node.volumes.isEmpty && !abandonsVolumes) { return .notDone("volumes") }
        guard node.instance == nil else { return .underWay }
        store.retired.insert(name)
        if members.contains(name), !seats.idleProxies.isEmpty { return .underWay }
        members.remove(name)
        store.cluster.nodes[name]?.record = nil
        store.cluster.nodes[name]?.isAlive = false
        store.admitted[name] = nil
        return .done
    }
}
