import CloudModel
import LaunchModel
import Scheduler

@testable import PoolPlanning

/// One seed: a time of faults and changes, then calm until the pool is as wanted, then the removal of everything.
enum PoolRun {
    /// Returns the first broken rule.
    static func failure(seed: UInt64) -> String? {
        var world = PoolWorld(seed: seed, minimum: 0, maximum: 0)
        world.furnish()
        var snapshots: [PoolWorld.Store] = []
        let restores = world.chance(50)
        for _ in 0..<40 where world.failure == nil {
            if world.chance(35) { world.disturb() }
            if restores, world.chance(25) { snapshots.append(world.store) }
            if !snapshots.isEmpty, world.chance(6) {
                world.restore(snapshots[world.random.next(below: snapshots.count)])
            }
            world.step(milliseconds: [2_000, 10_000, 20_000, 30_000, 70_000][world.random.next(below: 5)])
        }
        world.calm()
        world.settle()
        world.removeEverything()
        return world.failure
    }
}

extension PoolWorld {
    fileprivate mutating func furnish() {
        faultPercent = [4, 10, 20][random.next(below: 3)]
        cloud.habits.listingDelaySeconds = [0, 30, 200][random.next(below: 3)]
        cloud.habits.burst = chance(50) ? 1 : 5
        cloud.honoursTokens = chance(30)
        cloud.failsLate = chance(50)
        cloud.bootSpread = chance(50) ? 20_000 : 120_000
        cloud.listsDeleted = chance(50)
        if chance(20) { cloud.quota = 1 }
        wantedVoters = chance(25) ? 3 : 1
        let mayVote = wantedVoters > 1
        change { $0.template.mayVote = mayVote }
        resize()
        guard let pool, chance(25) else { return }
        let id = cloud.add(named: "founder", pool: pool.name).described.id
        cloud.machines[0].bootedAt = 0
        store.tickets.insert("founder")
        store.records.machines["founder"] = PoolMachine(
            name: "founder", pool: pool.name, cloud: "c", zone: nil, template: pool.template, purpose: .init(.founder),
            state: .booting, at: Timestamp(milliseconds: 0))
        store.records.machines["founder"]?.id = id
        store.records.machines["founder"]?.store = "0"
        touch(CloudKeys.machine("founder"))
    }

    private mutating func resize() {
        let minimum = random.next(below: 4)
        let maximum = minimum + random.next(below: 2)
        change {
            $0.minimum = minimum
            $0.maximum = maximum
        }
    }

    fileprivate mutating func disturb() {
        let own = cloud.machines.indices.filter { cloud.machines[$0].exists && !cloud.machines[$0].isForeign }
        let index = own.isEmpty ? nil : own[random.next(below: own.count)]
        let record = index.flatMap { store.records.machines[cloud.machines[$0].name] }
        switch (random.next(below: 16), index, record) {
        case (0...1, _, _): resize()
        case (2, _, _): change { $0.template.image += "+" }
        case (3, _, _): load = random.next(below: 5)
        case (4, _, _): cloud.fullZone = chance(70) ? "a" : nil
        case (5, _, _): cloud.quota = chance(50) ? 2 : .max
        case (6...9, let index?, _): giveVolume(to: index)
        case (10, let index?, _): cloud.machines[index].described.state = chance(50) ? .stopped : .gone
        case (11, let index?, _): cloud.machines[index].cutUntil = now + Int64(random.next(below: 400_000))
        case (12, _, let record?): orderDeletion(of: record)
        case (13, _, let record?) where record.state == .unclaimed: adopt(record)
        case (14, _, _):
            // Another cluster may use the same name.
            cloud.add(named: record?.name ?? "other", pool: Self.poolName)
            cloud.machines[cloud.machines.count - 1].isForeign = true
        case (15, _, _) where chance(30):
            cloud.add(named: "stray-\(cloud.machines.count)", pool: Self.poolName)
            cloud.machines[cloud.machines.count - 1].isStray = true
        default: break
        }
    }

    mutating func adopt(_ record: PoolMachine) {
        store.records.orders[record.name] = MachineOrder(.adopt)
        for (index, machine) in cloud.machines.enumerated() where machine.name == record.name {
            cloud.machines[index].isStray = false
        }
    }

    fileprivate mutating func calm() {
        faultPercent = 0
        cloud.fullZone = nil
        cloud.quota = .max
        load = 0
        for index in cloud.machines.indices { cloud.machines[index].cutUntil = 0 }
        change { _ in }
    }

    /// Runs until the pool is as wanted, or every exception has a reason that only a person can remove.
    mutating func settle(milliseconds: Int64 = 60_000, rounds: Int = 150) {
        var complaint: String?
        for _ in 0..<rounds where failure == nil {
            if status.brakedAt != nil { change { _ in } }
            step(milliseconds: milliseconds)
            complaint = unrest
            if complaint == nil { return }
        }
        if let complaint { fail(complaint) }
    }

    private var unrest: String? {
        let records = store.records.machines
        let holds: [PoolReason.Kind?] = [
            .volumes, .volumeInUse, .founder, .neededVoter, .unclaimed, .unverified, .networkCut,
        ]
        let isRollHeld = records.values.contains { $0.leaving == .outdated && $0.reason?.kind == .neededVoter }
        let moving = records.values.filter { record in
            let isCurrent = isRollHeld || record.template == pool?.template
            let isAtRest = record.state == .ready && store.cluster[record.name].isAlive && isCurrent
            return record.store != "\(storeID)" || (!isAtRest && !holds.contains(record.reason?.kind))
        }
        if let stuck = moving.min(by: { $0.name < $1.name }) {
            return "\(stuck.name) stays \(stuck.state) without a reason"
        }
        var names: Set<String> = []
        for machine in cloud.machines where machine.exists && !machine.isForeign {
            guard let record = records[machine.name] else { return "\(machine.name) is leaked: it has no record" }
            if record.state == .unclaimed, !machine.isStray, store.records.orders[record.name] == nil, storeID == 0 {
                return "\(machine.name) is leaked: it is unclaimed"
            }
            let isIdentified =
                record.state == .ready && record.isUnverified != true && store.cluster[record.name].isAlive
            if !names.insert(machine.name).inserted, isIdentified { return "\(machine.name) is kept twice" }
        }
        guard let pool else { return nil }
        let working = records.values.filter { $0.counts || ($0.state == .unclaimed && store.cluster[$0.name].isAlive) }
        let isCrowded = records.values.count(where: \.isLeaving) > pool.maximum
        if working.count < pool.minimum, !isCrowded {
            return "the pool stays at \(working.count) of \(pool.minimum) machines"
        }
        let ready = working.filter { $0.state == .ready && store.cluster[$0.name].isAlive }
        let hasIdle = ready.contains { $0.reason == nil && store.cluster[$0.name].instance == nil }
        return ready.count > pool.minimum && hasIdle ? "an idle machine stays" : nil
    }

    /// Removes the pool, and orders the deletion of every machine that stays.
    mutating func removeEverything() {
        set(nil)
        for name in store.cluster.nodes.keys { store.cluster.nodes[name]?.instanceWithVolumes = nil }
        for _ in 0..<60 where failure == nil && !store.records.isEmpty {
            for record in machines where record.reason != nil { orderDeletion(of: record) }
            step(milliseconds: 60_000)
        }
        if let record = machines.first {
            fail("\(record.name) stays \(record.state) after its pool: \(record.reason?.kind.rawValue ?? "")")
        }
        if let machine = cloud.machines.first(where: { $0.exists && !$0.isForeign }) {
            fail("\(machine.name) is leaked at the end")
        }
    }
}
