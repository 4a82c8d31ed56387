import CloudModel
import LaunchModel
import Scheduler

/// The cluster's nodes together with the machines that are coming or would be made. `Placement` judges them all.
struct Packing {
    private var placement: Placement
    /// The smallest size first. A pool whose cloud refuses comes last.
    private var supplies: [PoolSupply] = []
    private var added = 0
    private var coming: Set<String> = []
    /// The machines that were made on demand and have a full disk.
    private var filled: [PoolMachine] = []
    /// The machines of each reservation, and whether their nodes are up.
    private var reserved: [Reservation: [(name: String, isAlive: Bool)]] = [:]

    /// The most times that a launch is placed again until it needs no further machine. The planner spreads instances over
    /// all nodes, which may take more machines than filling one node after the other.
    private static let mostPasses = 6

    init(_ dryRun: DryRun, _ clouds: CloudView) {
        placement = dryRun.placement
        let alive = dryRun.view.alive
        let byPool = clouds.machinesByPool
        for (name, pool) in clouds.pools.inOrder {
            let machines = byPool[name] ?? []
            let supply = PoolSupply(
                pool, clouds.statuses[name] ?? PoolStatus(), machines: machines, in: clouds,
                isAlive: { alive[$0] != nil })
            supplies.append(supply)
            filled += machines.filter {
                [.demand, .reserved].contains($0.purpose.kind) && dryRun.view.nodes[$0.name]?.value?.fullDisk != nil
            }
            for machine in machines where machine.counts {
                let isAlive = alive[machine.name] != nil
                if let reservation = machine.reservation {
                    reserved[reservation, default: []].append((machine.name, isAlive))
                }
                guard machine.isComing, !isAlive else { continue }
                coming.insert(machine.name)
                // The mark keeps it apart from a node that has registered and is not up yet.
                placement.add(node(of: supply, named: Self.mark + machine.name, machine.zone, machine.reservation))
            }
        }
        supplies.sort { $0.rank < $1.rank }
    }

    /// No node's name has this character.
    private static let mark = "~"

    private func node(of supply: PoolSupply, named name: String, _ zone: String?, _ reservation: Reservation?)
        -> Placement.Node
    {
        Placement.Node(
            name: name, record: supply.node(named: name, zone: zone, reservation: reservation), isAlive: true)
    }

    /// Places an assembly's waiting instances with the fewest new machines. Of equal numbers the smaller size wins.
    mutating func serve(_ waiting: Waiting) -> MachineForecast.Need {
        var best = self
        var bestNeed = best.pack(waiting, preferring: nil)
        for index in supplies.indices.dropFirst() where supplies[index].status.problem == nil {
            guard bestNeed.refused != nil || bestNeed.machines.count(where: { $0.reservation == nil }) > 1 else {
                break
            }
            var other = self
            let need = other.pack(waiting, preferring: index)
            guard (need.unplaced, need.machines.count) < (bestNeed.unplaced, bestNeed.machines.count) else { continue }
            best = other
            bestNeed = need
        }
        if waiting.isLaunch, bestNeed.refused != nil {
            bestNeed.machines = []
            bestNeed.nodes = []
            bestNeed.awaited = []
            return bestNeed
        }
        self = best
        // A pool whose cloud refuses is tried again, but people should know why its machines do not come.
        let asked = Set(bestNeed.machines.map(\.pool))
        for supply in supplies where bestNeed.refused == nil && asked.contains(supply.pool.name) {
            if let reason = supply.status.reason(of: supply.pool) { bestNeed.obstacles.append(reason) }
        }
        return bestNeed
    }

    private mutating func pack(_ waiting: Waiting, preferring preferred: Int?) -> MachineForecast.Need {
        var need = MachineForecast.Need()
        var pass = fill(waiting, preferred, inTurn: true, &need)
        // The order of the nodes decides whether a launch fits only if its instances differ or have policies.
        if waiting.isLaunch, waiting.specification.components.count > 1 || waiting.hasPlaceRules {
            for _ in 0..<Self.mostPasses where need.refused == nil {
                let before = need.machines.count
                pass = fill(waiting, preferred, inTurn: false, &need)
                if need.machines.count == before { break }
            }
        }
        placement = pass.loaded
        need.nodes = pass.used.filter { !$0.hasPrefix(Self.mark) }
        let imagined = pass.used.subtracting(need.nodes).map { String($0.dropFirst()) }
        need.awaited = imagined.filter(coming.contains).sorted()
        return need
    }

    /// Places every instance on a copy of the nodes, and adds a machine for each that finds none.
    ///
    /// - Parameter inTurn: fill one node after the other where that is possible, which takes linear time.
    private mutating func fill(_ waiting: Waiting, _ preferred: Int?, inTurn: Bool, _ need: inout MachineForecast.Need)
        -> (loaded: Placement, used: Set<String>)
    {
        var loaded = placement
        var used: Set<String> = []
        var refusedComponents: Set<String> = []
        // By component: the nodes before this one have no capacity for it.
        var firstOpen: [String: Int] = [:]
        for instance in waiting.instances {
            loaded.follow(waiting.specification)
            let component = instance.component
            var node: String?
            if !refusedComponents.contains(component.name) {
                if inTurn, waiting.isIndependent(instance) {
                    node = loaded.firstFit(instance, from: &firstOpen[component.name, default: 0])
                } else {
                    node = try? loaded.place(instance, of: waiting).get()
                }
                if node == nil { node = addMachine(for: instance, of: waiting, preferred, &loaded, &need) }
            }
            guard let node else {
                refusedComponents.insert(component.name)
                need.unplaced += 1
                continue
            }
            loaded.occupy(node, instance.id, component.requirements.resources, ports: component.fixedPorts)
            used.insert(node)
        }
        return (loaded, used)
    }

    /// Adds a machine of the first pool and zone that fit the instance, and returns its node's name.
    private mutating func addMachine(
        for instance: Waiting.Instance, of waiting: Waiting, _ preferred: Int?, _ loaded: inout Placement,
        _ need: inout MachineForecast.Need
    ) -> String? {
        let reservation = Reservation(of: instance.id, instance.component)
        var order = Array(supplies.indices)
        if let preferred, reservation == nil { order.insert(order.remove(at: preferred), at: 0) }
        var obstacles: [PoolReason] = []
        // An update may need a larger or a second machine, but never a third.
        let own = reservation.flatMap { reserved[$0] } ?? []
        if let first = own.first, own.count > 1 || !first.isAlive {
            obstacles = [PoolReason(.hasOwnMachine, machine: first.name, instance: instance.id)]
            order = []
        }
        let name = "\(Self.mark)\(Self.mark)\(added)"
        for index in order where instance.pin == nil {
            switch zone(in: supplies[index], for: instance, of: waiting, named: name, beside: loaded) {
            case .failure(let refusal): obstacles.append(refusal.reason)
            case .success(let zone):
                let node = node(of: supplies[index], named: name, zone, reservation)
                placement.add(node)
                loaded.add(node)
                added += 1
                supplies[index].take(zone)
                need.machines.append(
                    .init(pool: supplies[index].pool.name, zone: zone, reservation: reservation, instance: instance.id))
                return name
            }
        }
        if need.refused == nil {
            need.refused = instance.id
            need.obstacles = obstacles
        }
        return nil
    }

    /// Returns the machine that was made for the instance's assembly, and that the instance leaves for lack of space. Its
    /// image or files would probably fill the next one too.
    private func machineFilled(by instance: Waiting.Instance, in pool: Pool) -> String? {
        guard instance.lacksSpace else { return nil }
        return filled.first { machine in
            instance.present.contains(machine.name) && !machine.isOutdated(in: pool)
                && machine.purpose.subject?.hasPrefix(instance.id.assembly + ".") == true
        }?.name
    }

    private struct Refusal: Error { var reason: PoolReason }

    private func zone(
        in supply: PoolSupply, for instance: Waiting.Instance, of waiting: Waiting, named name: String,
        beside loaded: Placement
    ) -> Result<String?, Refusal> {
        let pool = supply.pool
        let reservation = Reservation(of: instance.id, instance.component)
        func refuse(_ reason: PoolReason) -> Result<String?, Refusal> { .failure(Refusal(reason: reason)) }
        if reservation != nil, pool.template.mayVote { return refuse(PoolReason(.votersPool, pool: pool.name)) }
        // An admin's own image may hold anything.
        if pool.hasDefaultImage == true, let field = instance.component.fieldNeedingPreparedNode {
            return refuse(PoolReason(.needsPreparedNode, pool: pool.name, instance: instance.id, detail: field))
        }
        if let machine = machineFilled(by: instance, in: pool) {
            return refuse(
                PoolReason(.unfit, pool: pool.name, machine: machine, instance: instance.id, cause: Cause.diskFull))
        }
        let open = supply.zones
        let all: [String?] = pool.zones.isEmpty ? [nil] : pool.zones
        let full = all.filter { !open.contains($0) }
        var obstacle: Cause?
        for zone in open + full {
            var trial = waiting.isIndependent(instance) ? Placement(nodes: []) : loaded
            trial.add(node(of: supply, named: name, zone, reservation))
            if case .failure(let refusal) = trial.place(instance, of: waiting) {
                if obstacle == nil || obstacle?.kind == .wrongZone { obstacle = refusal.obstacles[name] }
                continue
            }
            if let blocker = supply.blocker { return refuse(blocker) }
            if full.contains(zone) { return refuse(PoolReason(.zonesFull, pool: pool.name, names: zone.map { [$0] })) }
            return supply.room > 0
                ? .success(zone) : refuse(PoolReason(.atMaximum, pool: pool.name, count: pool.maximum))
        }
        let witness = supply.expected.witness(of: obstacle)
        return refuse(PoolReason(.unfit, pool: pool.name, machine: witness, instance: instance.id, cause: obstacle))
    }
}

extension Placement {
    fileprivate func firstFit(_ instance: Waiting.Instance, from index: inout Int) -> String? {
        while index < nodes.count {
            let node = nodes[index]
            if !node.isDraining, node.record?.fullDisk == nil,
                case .success = place(instance.id, instance.component, only: node.name)
            {
                return node.name
            }
            index += 1
        }
        return nil
    }

    fileprivate func place(_ instance: Waiting.Instance, of waiting: Waiting) -> Result<String, Refusal> {
        place(
            instance.id, instance.component, in: waiting.specification, only: instance.pin, excluding: instance.present)
    }
}

extension PoolSupply {
    fileprivate var rank: (Int, Int64, Int64, Int) {
        (
            status.problem == nil ? 0 : 1, pool.capacity.millicores, pool.capacity.memoryBytes,
            pool.template.mayVote ? 1 : 0
        )
    }
}
