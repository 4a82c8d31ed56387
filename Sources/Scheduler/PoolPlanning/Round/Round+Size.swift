import CloudModel
import LaunchModel

/// Brings a pool to its size, and rolls a changed template through it.
extension Round {
    mutating func resize(_ draft: inout Draft) {
        guard let pool = draft.pool else {
            // A pool that cannot be read may want all its machines.
            if records.revisions[CloudKeys.pool(draft.name)] == nil { shed(&draft, above: 0, replaced: []) }
            return
        }
        guard records.clouds[pool.cloud] != nil else { return }
        let replaced = roll(pool, &draft)
        shed(&draft, above: pool.maximum, replaced: replaced)
        dropIdle(pool, &draft, replaced: replaced)
        grow(pool, &draft, replaced: replaced)
    }

    /// Returns why a machine cannot be spared now.
    private func reasonToKeep(_ machine: PoolMachine) -> PoolReason? {
        hold(on: machine) ?? (isNeededVoter(machine) ? PoolReason(.neededVoter, machine: machine.name) : nil)
    }

    /// Whether only volumes hold a machine, and an admin lets them follow their instances.
    private func canHandOver(_ machine: PoolMachine, in pool: Pool) -> Bool {
        guard pool.movesData == true, cluster[machine.name].isAlive, !machine.holdsAccounts else { return false }
        let kind = hold(on: machine)?.kind
        return kind == .volumeInUse || (kind == .volumes && machine.isHandingOver == true)
    }

    /// Drains each outdated machine whose successor has joined.
    ///
    /// - Returns: the outdated machines whose successors are under way. Each pair counts as one machine.
    private func roll(_ pool: Pool, _ draft: inout Draft) -> Set<String> {
        var hasJoined: [String: Bool] = [:]
        for machine in draft.machines where machine.counts && machine.purpose.kind == .replacement {
            guard let old = machine.purpose.subject, !machine.isOutdated(in: pool) else { continue }
            hasJoined[old] = machine.state == .ready && cluster[machine.name].isAlive
        }
        for (index, machine) in draft.machines.enumerated() where !machine.isLeaving {
            guard pool.movesData != true || !machine.isOutdated(in: pool) else { continue }
            draft.machines[index].isHandingOver = nil
        }
        var replaced: Set<String> = []
        for (index, machine) in draft.machines.enumerated() where machine.counts && machine.isOutdated(in: pool) {
            if let hasJoined = hasJoined[machine.name], canHandOver(machine, in: pool) {
                // Do not clear `isHandingOver` when the successor is unreachable for a moment, because volumes may be being
                // copied to it.
                if hasJoined { draft.machines[index].isHandingOver = true }
                draft.machines[index].reason = hold(on: machine).flatMap { $0.kind == .volumes ? $0 : nil }
                replaced.insert(machine.name)
            } else if let reason = hold(on: machine) {
                draft.machines[index].reason = reason
            } else if hasJoined[machine.name] == true {
                leave(&draft.machines[index], .outdated)
            } else if hasJoined[machine.name] == false {
                replaced.insert(machine.name)
            }
        }
        return replaced
    }

    /// Removes the machines above the maximum: the empty ones at once, and the others one at a time.
    private mutating func shed(_ draft: inout Draft, above maximum: Int, replaced: Set<String>) {
        let counted = draft.machines.indices.filter {
            draft.machines[$0].counts && !replaced.contains(draft.machines[$0].name)
        }
        var excess = counted.count - max(0, maximum)
        guard excess > 0 else { return }
        var isMoving = draft.machines.contains { $0.state == .draining && cluster[$0.name].instance != nil }
        var hasMemberLeft = false
        for index in inOrderOfLeaving(counted, draft) where excess > 0 {
            var machine = draft.machines[index]
            defer { draft.machines[index] = machine }
            machine.reason = reasonToKeep(machine) ?? machine.reason
            guard reasonToKeep(machine) == nil, records.clouds[machine.cloud] != nil else { continue }
            let isBusy = cluster[machine.name].instance != nil
            let isMember = seats?.members.contains(machine.name) == true
            if (isBusy && isMoving) || (isMember && hasMemberLeft) { continue }
            isMoving = isMoving || isBusy
            hasMemberLeft = hasMemberLeft || isMember
            excess -= 1
            if machine.state == .requested, var known = memory.machines[machine.name] {
                abandon(&machine, &known, &draft)
                memory.machines[machine.name] = known
            } else {
                leave(&machine, .surplus)
            }
        }
    }

    /// Sorts machines so that the least is lost first, and the zones stay even.
    private func inOrderOfLeaving(_ indexes: [Int], _ draft: Draft) -> [Int] {
        var inZone: [String?: Int] = [:]
        var places: [Int: Int] = [:]
        let candidates = Set(indexes)
        for (index, machine) in draft.machines.enumerated() where machine.counts && !candidates.contains(index) {
            inZone[machine.zone, default: 0] += 1
        }
        for index in indexes {
            inZone[draft.machines[index].zone, default: 0] += 1
            places[index] = inZone[draft.machines[index].zone]
        }
        let ranked = indexes.map { index in
            let machine = draft.machines[index]
            let flags = [
                cluster[machine.name].instance != nil, seats?.members.contains(machine.name) == true,
                machine.state != .requested, !machine.isComing, draft.pool.map(machine.isOutdated) == false,
            ]
            return (rank: flags.map { $0 ? 1 : 0 } + [-(places[index] ?? 0)], index: index)
        }
        return ranked.sorted { $0.rank.lexicographicallyPrecedes($1.rank) }.map(\.index)
    }

    private mutating func dropIdle(_ pool: Pool, _ draft: inout Draft, replaced: Set<String>) {
        let working = draft.machines.indices.filter { index in
            let machine = draft.machines[index]
            return machine.state == .ready && machine.failure == nil && cluster[machine.name].isAlive
        }
        let occupied = Set(
            draft.machines.filter { $0.counts && cluster[$0.name].instance != nil }.compactMap(\.reservation))
        var spare = working.count { draft.machines[$0].reservation == nil } - replaced.count - pool.minimum
        let stranded = Set(
            draft.machines.filter { $0.leaving == .failed && cluster[$0.name].instance != nil }.map(\.name))
        var due: [Int] = []
        for index in working {
            let machine = draft.machines[index]
            var isIdle = cluster[machine.name].instance == nil && !awaited.contains(machine.name)
            // After its brake the engine waits a while before it moves the instances of a dead node.
            if machine.purpose.kind == .replacement, stranded.contains(machine.purpose.subject ?? "") { isIdle = false }
            if machine.purpose.kind == .replacement, replaced.contains(machine.purpose.subject ?? "") { isIdle = false }
            var wait = milliseconds(pool.idleSeconds)
            if let reservation = machine.reservation {
                // Nothing else can use it, and a later launch of the same name may be another organisation's.
                if !cluster.reservations.contains(reservation) {
                    wait = 0
                } else if !occupied.contains(reservation) {
                    isIdle = false
                }
            }
            let since = isIdle ? memory.machines[machine.name]?.idleSince ?? now : nil
            memory.machines[machine.name]?.idleSince = since
            guard let since, now - since >= wait, machine.reservation != nil || spare > 0 else { continue }
            if let reason = reasonToKeep(machine) { draft.machines[index].reason = reason } else { due.append(index) }
        }
        guard forecast != nil, !due.isEmpty else { return }
        var hasMemberLeft = false
        for index in inOrderOfLeaving(due, draft) {
            let isShared = draft.machines[index].reservation == nil
            let isMember = seats?.members.contains(draft.machines[index].name) == true
            guard spare > 0 || !isShared, !(isMember && hasMemberLeft) else { continue }
            if isShared { spare -= 1 }
            hasMemberLeft = hasMemberLeft || isMember
            leave(&draft.machines[index], .idle)
        }
    }

    private mutating func grow(_ pool: Pool, _ draft: inout Draft, replaced: Set<String>) {
        // The first list shows whether the cloud has machines that the store does not know.
        guard let cloud = memory.clouds[pool.cloud], cloud.listedAt != nil, cloud.problem == nil,
            let known = memory.pools[pool.name], now >= known.pausedUntil
        else { return }
        let present = draft.machines.filter { !draft.removed.contains($0.name) && !replaced.contains($0.name) }
        var supply = PoolSupply(pool, draft.status, machines: present, in: records, isAlive: { cluster[$0].isAlive })
        guard supply.blocker == nil else { return }
        var allowed = Int.max
        if known.problem != nil { allowed = present.contains { $0.state == .requested } ? 0 : 1 }

        let succeeded = Set(
            present.filter { $0.counts && $0.purpose.kind == .replacement }.compactMap(\.purpose.subject))
        var failed = present.filter { $0.failure.map { $0.kind != .refused } == true && !succeeded.contains($0.name) }
        let shared = present.count {
            $0.reservation == nil && ($0.counts || ($0.state == .unclaimed && cluster[$0.name].isAlive))
        }
        var wanted: [(purpose: PoolMachine.Purpose, zone: String?, reservation: Reservation?)] = []
        for _ in 0..<max(0, min(pool.minimum - shared, supply.room)) {
            let old = failed.last?.reservation == nil ? failed.popLast() : nil
            wanted.append((old.map { .init(.replacement, $0.name) } ?? .init(.minimum), nil, nil))
        }
        // Replace a failed machine here if it is a member of the store, or if the engine's brake keeps instances on it. The
        // forecast of demand sees neither case.
        for old in failed {
            let isStranded = cluster.isBraked && old.isLeaving && cluster[old.name].instance != nil
            guard isStranded || seats?.members.contains(old.name) == true else { continue }
            wanted.append((.init(.replacement, old.name), nil, old.reservation))
        }
        // The forecast has not seen those machines, so demand waits for the next round.
        for machine in wanted.isEmpty ? demanded[pool.name] ?? [] : [] {
            let purpose = machine.reservation.map { PoolMachine.Purpose(.reserved, "\($0)") }
            wanted.append((purpose ?? .init(.demand, "\(machine.instance)"), machine.zone, machine.reservation))
        }
        wanted = Array(wanted.prefix(max(0, supply.room)))
        if wanted.isEmpty, replaced.isEmpty, supply.room >= 0, let old = nextToRoll(pool, present) {
            let zone = supply.zones.contains(old.zone) ? old.zone : nil
            wanted.append((.init(.replacement, old.name), zone, old.reservation))
        }
        for (purpose, asked, reservation) in wanted.prefix(allowed) {
            if asked != nil, !supply.zones.contains(asked) { continue }
            let zone = asked ?? supply.zones.first ?? nil
            supply.take(zone)
            var machine = PoolMachine(
                name: newName(in: pool), pool: pool.name, cloud: pool.cloud, zone: zone, template: pool.template,
                purpose: purpose, at: wall)
            machine.reservation = reservation
            machine.store = memory.store
            memory.machines[machine.name] = MachineMemory()
            draft.machines.append(machine)
        }
    }

    /// Returns the outdated machine whose turn it is; nil until the one before it is retired.
    private func nextToRoll(_ pool: Pool, _ machines: [PoolMachine]) -> PoolMachine? {
        let isWaiting = machines.contains { $0.state == .draining && $0.leaving == .outdated && hold(on: $0) == nil }
        guard !isWaiting else { return nil }
        return machines.first {
            $0.state == .ready && $0.counts && $0.isOutdated(in: pool)
                && (hold(on: $0) == nil || canHandOver($0, in: pool))
        }
    }

    private mutating func newName(in pool: Pool) -> String {
        // Without vowels no word arises by chance.
        let letters = Array("bcdfghjkmnpqrstvwxz23456789")
        return pool.name + "-" + String((0..<9).map { _ in letters[memory.random.next(below: letters.count)] })
    }
}
