import CloudModel
import LaunchModel
import Scheduler

/// One look at all pools. Each machine takes its next step, and then its pool is brought to its size.
struct Round {
    typealias Limit = PoolPlanner.Limit

    /// A pool with the changes of this round.
    struct Draft {
        let name: String
        /// Nil if the pool is removed or cannot be read.
        let pool: Pool?
        var status: PoolStatus
        var machines: [PoolMachine]
        /// The machines whose records go.
        var removed: Set<String> = []
        var doneOrders: Set<String> = []
        /// So many nodes are unreachable that the network is the likelier cause.
        var isCutOff = false
    }

    var memory: PoolPlanner
    let records: CloudView
    let cluster: ClusterFacts
    let seats: ClusterFacts.VoterSlots?
    let forecast: MachineForecast?
    let wall: Timestamp
    let now: Int64
    var plan = PoolPlanner.Plan()
    /// The clouds in which a machine comes or goes, so that they are listed often.
    var busyClouds: Set<String> = []
    /// The nodes and the machines under way on which waiting instances would run.
    private(set) var awaited: Set<String> = []
    /// The machines that demand asks for, by pool.
    private(set) var demanded: [String: [MachineForecast.NewMachine]] = [:]
    /// The first of the store's members that is leaving. The others wait for it.
    private(set) var leavingMember: String?

    init(
        _ memory: PoolPlanner, _ records: CloudView, _ cluster: ClusterFacts, seats: ClusterFacts.VoterSlots?,
        forecast: MachineForecast?, now: Planner.Time
    ) {
        self.memory = memory
        self.records = records
        self.cluster = cluster
        self.seats = seats
        self.forecast = forecast
        wall = now.wall
        self.now = now.uptime
    }

    mutating func run() {
        let used = Set(records.pools.values.map(\.cloud) + records.machines.values.map(\.cloud))
        let clouds = used.filter { records.clouds[$0] != nil }.sorted()
        memory.clouds = memory.clouds.filter { clouds.contains($0.key) }
        for name in clouds where memory.clouds[name]?.revision != records.revision(ofCloud: name) {
            memory.clouds[name] = CloudMemory(revision: records.revision(ofCloud: name))
        }
        readForecast()
        let leaving = seats?.members.filter { records.machines[$0]?.isLeaving == true } ?? []
        // A member that must stay for its volumes would hold up all others.
        leavingMember = leaving.filter { records.machines[$0].flatMap { hold(on: $0) } == nil }.min()

        var byPool = records.machinesByPool
        for machine in unclaimed(in: clouds) { byPool[machine.pool, default: []].append(machine) }
        let cutOff = Set(clouds.filter { cloud in isCutOff(records.machines.values.filter { $0.cloud == cloud }) })
        let names = Set(byPool.keys).union(records.pools.keys).union(records.statuses.keys)
        memory.pools = memory.pools.filter { names.contains($0.key) }
        for name in names.sorted() { planPool(name, byPool[name] ?? [], cutOff: cutOff) }

        for name in clouds { list(name) }
        plan.strayOrders = records.orders.keys.filter { records.revisions[CloudKeys.machine($0)] == nil }.sorted()
        // A record whose write had no answer may still appear. It then counts as another leader's, which is safe.
        let written = Set(plan.writes.flatMap { $0.edits.map(\.name) })
        for (name, machine) in memory.machines where records.machines[name] == nil {
            if !machine.isCalling, !written.contains(name) { memory.machines[name] = nil }
        }
    }

    private mutating func readForecast() {
        guard let forecast else { return }
        var since: [String: Int64] = [:]
        for (name, need) in forecast.assemblies.inOrder {
            awaited.formUnion(need.nodes)
            awaited.formUnion(need.awaited)
            guard !need.machines.isEmpty else { continue }
            let start = memory.needsSince[name] ?? now
            since[name] = start
            guard now - start >= (need.isRescue ? Limit.rescue : Limit.demand) else { continue }
            for machine in need.machines { demanded[machine.pool, default: []].append(machine) }
        }
        memory.needsSince = since
    }

    /// Returns records for the machines that have this cluster's id and no record.
    private func unclaimed(in clouds: [String]) -> [PoolMachine] {
        var found: [String: PoolMachine] = [:]
        for cloud in clouds {
            for (name, listed) in memory.clouds[cloud]?.listed ?? [:] where records.machines[name] == nil {
                guard found[name] == nil, records.revisions[CloudKeys.machine(name)] == nil,
                    Names.complaint(aboutNode: name) == nil,
                    let machine = listed.first(where: { $0.state != .gone && $0.state != .deleting })
                else { continue }
                let pool = machine.pool.flatMap { Names.complaint(about: $0) == nil ? $0 : nil } ?? "unknown"
                var record = PoolMachine(
                    name: name, pool: pool, cloud: cloud, zone: machine.zone,
                    template: MachineTemplate(size: "", image: ""),
                    purpose: .init(.found), state: .unclaimed, at: wall)
                record.id = machine.id
                found[name] = record
            }
        }
        return found.inOrder.map(\.value)
    }

    private func isCutOff(_ machines: [PoolMachine]) -> Bool {
        let ready = machines.filter { $0.state == .ready && $0.failure == nil }
        let silent = ready.count { !cluster[$0.name].isAlive }
        return cluster.isBraked || (silent >= 2 && 3 * silent >= ready.count)
    }

    private mutating func planPool(_ name: String, _ machines: [PoolMachine], cutOff: Set<String>) {
        var draft = Draft(
            name: name, pool: records.pools[name], status: records.statuses[name] ?? PoolStatus(), machines: machines)
        let isPoolCutOff = isCutOff(machines)
        recall(&draft)
        var isRestored = false
        for (index, var machine) in machines.enumerated() {
            if machine.store != memory.store {
                // The record comes from another store, as after a restore. Only mark it now; the next round acts on it, once
                // the mark is stored.
                isRestored = true
                stamp(&machine, &draft)
            } else {
                draft.isCutOff = isPoolCutOff || cutOff.contains(machine.cloud)
                advance(&machine, &draft)
            }
            draft.machines[index] = machine
        }
        judgeFailures(&draft)
        if !isRestored { resize(&draft) }
        report(&draft)
        write(draft)
    }

    /// Writes this store's id into a machine's record. A restored record becomes unverified, and an order about its machine
    /// is dropped, because an order from a snapshot may be out of date.
    private func stamp(_ machine: inout PoolMachine, _ draft: inout Draft) {
        if machine.store != nil || machine.state == .unclaimed {
            machine.isUnverified = true
            draft.doneOrders.insert(machine.name)
        }
        machine.store = memory.store
    }

    private mutating func write(_ draft: Draft) {
        var edits: [PoolWrite.Edit] = []
        for machine in draft.machines {
            let old = records.machines[machine.name]
            let new = draft.removed.contains(machine.name) ? nil : machine
            let dropsOrder = new == nil || draft.doneOrders.contains(machine.name)
            guard old != new || (dropsOrder && old != nil) else { continue }
            edits.append(PoolWrite.Edit(old: old, new: new, name: machine.name, dropsOrder: dropsOrder))
        }
        let stored = records.statuses[draft.name]
        if draft.machines.isEmpty, records.revisions[CloudKeys.pool(draft.name)] == nil {
            plan.writes.append(PoolWrite(pool: draft.name, status: nil, edits: []))
        } else if !edits.isEmpty || draft.status != stored ?? PoolStatus() {
            plan.writes.append(PoolWrite(pool: draft.name, status: draft.status, edits: edits))
        }
    }

    private mutating func list(_ name: String) {
        guard let cloud = memory.clouds[name], !cloud.isListing else { return }
        let poll = max(1_000, milliseconds(cloud.habits?.pollSeconds ?? 1))
        var pause = busyClouds.contains(name) ? poll : max(poll, Limit.quietPoll)
        if cloud.listFailures > 0 { pause = doubled(poll, cloud.listFailures, upTo: Limit.quietPoll) }
        if let last = cloud.lastListEnded, now - last < pause { return }
        memory.clouds[name]?.isListing = true
        plan.calls.append(PoolCall(cloud: name, machine: "", action: .list, began: now, revision: cloud.revision))
    }

    /// Plans a call about a machine, unless another is in flight or a limit forbids it now.
    mutating func call(_ action: PoolCall.Action, _ machine: PoolMachine, _ known: inout MachineMemory) {
        guard !known.isCalling, now >= known.nextCallAt else { return }
        var pace: WritableKeyPath<CloudMemory, CloudMemory.Pace>?
        switch action {
        case .create: pace = \.creations
        case .delete: pace = \.deletions
        case .list, .lookUp, .console: pace = \.reads
        case .release: break
        case .retire:
            guard memory.retirements < Limit.retirementsAtOnce else { return }
            memory.retirements += 1
        }
        if let pace {
            guard var cloud = memory.clouds[machine.cloud], let habits = cloud.habits, cloud.calls < Limit.callsAtOnce,
                cloud[keyPath: pace].take(habits, at: now)
            else { return }
            cloud.calls += 1
            memory.clouds[machine.cloud] = cloud
        }
        known.isCalling = true
        let revision = memory.clouds[machine.cloud]?.revision ?? 0
        plan.calls.append(
            PoolCall(cloud: machine.cloud, machine: machine.name, action: action, began: now, revision: revision))
    }
}
