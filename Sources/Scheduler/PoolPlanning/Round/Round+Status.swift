import CloudModel
import LaunchModel

/// Keeps a pool's status: the cloud's refusals, the full zones, the brake and the shape of its nodes.
extension Round {
    /// Starts from the stored status after an election, and afresh after a change of the pool or its cloud.
    mutating func recall(_ draft: inout Draft) {
        guard let pool = draft.pool else { return }
        let revisions = [records.revisions[CloudKeys.pool(draft.name)] ?? 0, records.revision(ofCloud: pool.cloud)]
        var known = memory.pools[draft.name] ?? PoolMemory(revisions: revisions)
        if memory.pools[draft.name] == nil {
            known.problem = draft.status.problem
            for zone in draft.status.fullZones ?? [] { known.fullUntil[zone] = now + Limit.fullZone }
        }
        if known.revisions != revisions {
            known = PoolMemory(revisions: revisions)
            // One node's wrong report must not block a pool for ever.
            draft.status.node = nil
        }
        known.fullUntil = known.fullUntil.filter { $0.value > now }
        memory.pools[draft.name] = known
        if let generation = draft.status.brakedAt, generation != pool.generation {
            draft.status.brakedAt = nil
            draft.status.failures = []
        }
    }

    func zoneName(of machine: PoolMachine, _ draft: Draft) -> String {
        draft.pool?.zones.isEmpty == false ? machine.zone ?? "" : ""
    }

    /// A refused machine costs nothing, so the pool needs no brake. It pauses, and then tries a single machine.
    mutating func noteRefusal(_ error: CloudError, of machine: PoolMachine, _ draft: inout Draft) {
        guard var known = memory.pools[draft.name], let pool = draft.pool, !machine.isOutdated(in: pool) else { return }
        if error.kind == .capacity {
            known.fullUntil[zoneName(of: machine, draft)] = now + Limit.fullZone
        } else if now >= known.pausedUntil {
            known.problem = error
            known.pausedUntil = now + doubled(30_000, known.refusals, upTo: 600_000)
            known.refusals += 1
        }
        memory.pools[draft.name] = known
    }

    /// Applies or releases the brake, and brings the status up to date before the pool is sized.
    mutating func judgeFailures(_ draft: inout Draft) {
        guard let pool = draft.pool, let known = memory.pools[draft.name] else { return }
        var failures = draft.status.failures
        if draft.status.brakedAt == nil {
            failures.removeAll {
                $0.kind != .neverJoined && wall.milliseconds - $0.time.milliseconds > Limit.deathsListed
            }
        }
        failures = failures.suffix(Limit.failuresKept)
        // Machines that die together are one accident. A death counts if the machine was made after another failure.
        let first = failures.first?.time ?? wall
        let strikes = failures.count { $0.kind == .neverJoined || $0.created.map { $0 >= first } == true }
        draft.status.failures = failures
        draft.status.brakedAt = strikes >= Limit.failuresToBrake ? pool.generation : nil
        draft.status.fullZones = known.fullUntil.isEmpty ? nil : known.fullUntil.keys.sorted()

        // The shape outlasts the machines. Otherwise an instance that is just too large would bring one after another.
        let joined = draft.machines.filter {
            $0.state == .ready && !$0.isOutdated(in: pool) && $0.purpose.kind != .found
        }
        if let newest = joined.max(by: { $0.since < $1.since }), let node = cluster[newest.name].record {
            var shape = NodeShape(of: node, madeFrom: pool.template)
            shape.machine = newest.name
            shape.release = newest.release
            // A disk that instances have filled says nothing about the next machine's.
            let hasJustJoined = records.machines[newest.name]?.state != .ready
            if hasJustJoined || draft.status.node?.fullDisk != nil { shape.fullDisk = node.fullDisk }
            draft.status.node = shape
        }
    }

    /// Records the cloud's error while it keeps the pool from what is wanted.
    mutating func report(_ draft: inout Draft) {
        guard let pool = draft.pool, var known = memory.pools[draft.name] else { return }
        if let forecast, known.problem != nil, !draft.machines.contains(where: { $0.state == .requested }) {
            let isAsked = forecast.assemblies.values.contains { $0.machines.contains { $0.pool == pool.name } }
            // A machine that this round has given up still shows a need, because the forecast is older and counts it as
            // coming.
            let isWanted = isAsked || draft.machines.contains { !$0.counts && awaited.contains($0.name) }
            let counted = draft.machines.filter(\.counts)
            let isShort = counted.count { $0.reservation == nil } < pool.minimum
            let isRolling = counted.contains { $0.isOutdated(in: pool) && hold(on: $0) == nil }
            if !isWanted, !isShort, !isRolling { known.problem = nil }
        }
        if known.problem == nil { known.refusals = 0 }
        memory.pools[draft.name] = known
        draft.status.problem = memory.clouds[pool.cloud]?.problem ?? known.problem
    }
}
