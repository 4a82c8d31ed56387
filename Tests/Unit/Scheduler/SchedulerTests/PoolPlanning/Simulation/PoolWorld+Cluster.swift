import CloudModel
import LaunchModel
import Scheduler

@testable import PoolPlanning

/// Plays the agents, self-repair and the engine's planner. Each instance needs a whole node.
extension PoolWorld {
    static let instance = InstanceID(assembly: "app", component: "web", index: 0)

    var seats: ClusterFacts.VoterSlots {
        var proxies: Set<String> = []
        for (name, node) in store.cluster.nodes where wantedVoters > 1 && node.isAlive {
            if !members.contains(name), !store.retired.contains(name) { proxies.insert(name) }
        }
        return ClusterFacts.VoterSlots(members: members, idleProxies: proxies, wanted: wantedVoters, isRepairing: false)
    }

    var forecast: MachineForecast {
        var forecast = MachineForecast()
        guard load > 0, let pool else { return forecast }
        let waiting = load - store.cluster.nodes.values.count { $0.instance != nil }
        guard waiting > 0 else { return forecast }
        let machines = machines
        let supply = PoolSupply(
            pool, status, machines: machines, in: store.records, isAlive: { store.cluster[$0].isAlive })
        var need = MachineForecast.Need()
        need.awaited = machines.filter { $0.isComing && !store.cluster[$0.name].isAlive }.prefix(waiting).map(\.name)
        if supply.blocker == nil, let zone = supply.zones.first {
            let machine = MachineForecast.NewMachine(pool: pool.name, zone: zone, instance: Self.instance)
            need.machines = Array(repeating: machine, count: max(0, min(supply.room, waiting - need.awaited.count)))
        }
        forecast.assemblies["app"] = need
        return forecast
    }

    mutating func runAgents() {
        for index in cloud.machines.indices where cloud.machines[index].described.state != .gone { runAgent(index) }
        var placed = store.cluster.nodes.values.count { $0.instance != nil }
        for name in store.cluster.nodes.keys.sorted() {
            var node = store.cluster[name]
            if leasesEnd[name] ?? 0 < now { node.isAlive = false }
            let isOpen = node.isAlive && !store.drains.contains(name)
            if node.instance == nil, isOpen, placed < load {
                node.instance = Self.instance
                placed += 1
            } else if node.instance != nil, node.instanceWithVolumes == nil, !isOpen || placed > load,
                !chance(faultPercent)
            {
                node.instance = nil
                placed -= 1
            }
            store.cluster.nodes[name] = node
        }
        guard wantedVoters > 1, let proxy = seats.idleProxies.min() else { return }
        let leaving = members.filter { $0 != "static" && (store.retired.contains($0) || !store.cluster[$0].isAlive) }
            .min()
        if let leaving { members.remove(leaving) }
        if members.count < wantedVoters { members.insert(proxy) }
    }

    private mutating func runAgent(_ index: Int) {
        let machine = cloud.machines[index]
        if machine.goneAt ?? .max <= now { cloud.machines[index].described.state = .gone }
        guard machine.described.state == .running, machine.bootedAt ?? .max <= now, machine.cutUntil <= now else {
            return
        }
        let name = machine.name
        if !machine.hasKey, store.admitted[name] == nil, store.tickets.contains(name) {
            cloud.machines[index].hasKey = true
            store.admitted[name] = machine.described.id
        }
        guard store.admitted[name] == machine.described.id else { return }
        var node = store.cluster[name]
        guard node.isAlive || !store.retired.contains(name) else { return }
        // An agent reports its volumes a moment after it has registered.
        if node.isAlive { node.volumes = machine.volumes }
        node.isAlive = true
        node.record =
            node.record
            ?? NodeRecord(
                name: name, address: machine.described.id, agentAddress: "", capacity: Resources(), version: "")
        store.cluster.nodes[name] = node
        leasesEnd[name] = now + 10_000
    }

    /// Gives a machine's node an instance with a volume. A step that was planned before a drain may land after it.
    mutating func giveVolume(to index: Int) {
        let machine = cloud.machines[index]
        let name = machine.name
        guard store.admitted[name] == machine.described.id, store.cluster[name].isAlive, !store.retired.contains(name),
            machine.described.state == .running, machine.cutUntil <= now
        else { return }
        let volume = "app.db.\(revision):data"
        revision += 1
        cloud.machines[index].volumes.insert(volume)
        store.cluster.nodes[name]?.volumes.insert(volume)
        guard chance(50) else { return }
        store.cluster.nodes[name]?.instance = Self.instance
        store.cluster.nodes[name]?.instanceWithVolumes = Self.instance
    }

    /// Orders a machine's deletion, with the volumes that the person is shown. After a restore the person looks at the disk.
    mutating func orderDeletion(of record: PoolMachine) {
        var volumes = store.cluster[record.name].volumes
        if record.isUnverified == true || record.store != "\(storeID)" {
            for machine in cloud.machines where machine.name == record.name { volumes.formUnion(machine.volumes) }
        }
        consents[record.name, default: []].formUnion(volumes)
        store.records.orders[record.name] = MachineOrder(.delete, lostVolumes: volumes.sorted())
    }

    /// Replaces the store by a snapshot. That takes longer than any call, and ends every order that was given.
    mutating func restore(_ snapshot: Store) {
        killEngine()
        land(all: true)
        now += 20_000
        storeID += 1
        store = snapshot
        killEngine()
        consents = [:]
        members = ["static"]
        // The leases of the snapshot begin again, and a cluster may have long ones.
        for name in store.cluster.nodes.keys { leasesEnd[name] = now + 120_000 }
        for (index, machine) in cloud.machines.enumerated() {
            let record = store.records.machines[machine.name]
            cloud.machines[index].isStray = record == nil || record?.state == .unclaimed
        }
    }
}
