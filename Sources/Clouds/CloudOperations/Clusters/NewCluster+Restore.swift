import BackupBucket
import CloudModel
import ClusterPlanning
import Deployments
import EtcdClient
import IngressModel
import LaunchModel
import Operations
import Trust

/// The steps by which a restored store becomes a cluster again. Each may be repeated.
extension NewCluster {
    /// Revokes and forgets every machine but this one. It runs before any engine does, and leaves the pools without
    /// their cloud until the handover. The records of volumes stay, so that no instance starts with an empty one.
    package func revive(on machine: String) async throws {
        guard try await client.get(.key(CloudKeys.machine(machine))).first == nil else { return }
        let store = LaunchStore(client: client, caller: "the restore")
        // A person's own server has no machine record. Its entry in the public address shows that this step is done.
        guard try await entrance()?.servers?[machine] == nil else { return }
        let admitted = try await client.get(.prefix(TrustKeys.machines)).kvs.map {
            $0.keyText.dropFirst(TrustKeys.machines.count)
        }
        let nodes = try await client.get(.prefix(Keys.nodes)).kvs.map { $0.keyText.dropFirst(Keys.nodes.count) }
        for name in Set(admitted + nodes).map(String.init) where name != machine {
            try await store.revoke(name)
            _ = try await client.commit(
                Transaction().then(
                    [Keys.alive(name), Keys.node(name), Keys.maintenance(name)].map { .delete(.key($0)) }))
        }
        try await skipIncidentNumbers()
        try await store.endDeploymentsAfterRestore()
        let voters = try await stored(Pool.self, at: CloudKeys.pool(Handover.voters))
        let kinds: [KeyKind] = [
            .machine, .poolStatus, .machineOrder, .userData, .drain, .door, .gateway, .engineCandidate, .offsiteTurn,
        ]
        let keys =
            [CloudKeys.address, HostKeys.entrance, Keys.rollout, KeyKind.analytics.key(), KeyKind.analyticsAlive.key()]
            + (voters.map { [CloudKeys.cloud($0.cloud), CloudKeys.credentials($0.cloud)] } ?? [])
        _ = try await client.commit(
            Transaction().then(kinds.map { .delete(.prefix($0.key())) } + keys.map { .delete(.key($0)) }))
    }

    /// Skips 1,000 incident numbers by storing an empty placeholder. The lost cluster may have used numbers after its
    /// backup, and people's messages and tickets quote them. The engine continues from the highest key, and does not show
    /// the placeholder.
    private func skipIncidentNumbers() async throws {
        var options = GetOptions()
        options.keysOnly = true
        let prefix = KeyKind.incident.key()
        let numbers = try await client.get(.prefix(prefix), options: options).kvs.compactMap {
            UInt32($0.keyText.dropFirst(prefix.count))
        }
        _ = try await client.put(KeyKind.incident.key("\(Int(numbers.max() ?? 0) + 1_000)"), "{}")
    }

    func use(_ bucket: BucketAccess) async throws {
        try await CloudStore(LaunchStore(client: client), environment: [:]).changeKit { $0.bucket = bucket }
        try await client.changeOffsiteStatus { $0.to = bucket.to }
    }

    /// Returns the handover's pools with the settings that an admin had given them, as far as those suit the new cloud.
    func restoredPools(of handover: Handover) async throws -> [Pool] {
        var pools: [Pool] = []
        for new in handover.pools {
            guard var pool = try await stored(Pool.self, at: CloudKeys.pool(new.name)) else {
                pools.append(new)
                continue
            }
            if new.name == Handover.voters {
                let labels = pool.template.labels.merging(new.template.labels) { $1 }
                pool = new
                pool.template.labels = labels
            } else if pool.cloud == new.cloud, handover.keepsSizes != true {
                (pool.zones, pool.capacity, pool.architecture) = (new.zones, new.capacity, new.architecture)
                (pool.template.size, pool.template.image) = (new.template.size, new.template.image)
            }
            pools.append(pool)
        }
        return pools
    }

    /// Orders the restore of each instance whose volumes were on a machine of the lost cluster. The engine removes trial copies.
    package func refill() async throws -> RefillReport {
        let store = LaunchStore(client: client, caller: "the restore")
        let cluster = try await store.inventory(
            [Keys.agents, Keys.nodes, Keys.reports, Keys.volumes].map { .prefix($0) })
        let replayed = Set(
            cluster.assignments.filter { slot, stored in
                cluster.nodes[slot.node] != nil
                    && (stored.value.seed?.replay != nil || cluster.reports[slot]?.state == .running)
            }.keys.map(\.instance.first))
        var report = RefillReport()
        for (slot, stored) in cluster.assignments.sorted(by: { $0.key.instance < $1.key.instance })
        where stored.value.component.hasVolumes && slot.instance.trial == nil {
            let (instance, hasArchive) = (slot.instance, stored.value.component.hasArchive)
            let isOnNewNode = cluster.nodes[slot.node] != nil
            let state = cluster.reports[slot].flatMap { $0.token == stored.createRevision ? $0 : nil }
            // A component that fills its volumes itself has done so only when it is healthy.
            let isFilled = hasArchive ? state?.state == .running : stored.value.seed == nil || !stored.value.run
            if isOnNewNode, isFilled { continue }
            let assembly = try await store.assembly(instance.assembly)
            let isWanted = assembly.wanted?.state == .running
            guard assembly.wanted?.state != .destroyed, isWanted || !isOnNewNode else { continue }
            if hasArchive { report.replays = (report.replays ?? []) + [instance] }
            if isOnNewNode {
                if let state, state.failures ?? 0 >= 3 {
                    report.refusals["\(instance)"] =
                        state.lastEnd?.lastLines?.last ?? state.reason ?? "its restore fails"
                } else {
                    report.pending.append(instance)
                }
                continue
            }
            // Skip an instance whose component is already restoring or running on a new node. Even if its own machine was a
            // new one and is lost too, it copies the restored primary and needs no second restore.
            if hasArchive, replayed.contains(instance.first) { continue }
            let backup = assembly.specification.saver(of: stored.value.component)?.backup
            guard hasArchive || (backup != nil && backup?.holder == nil) else {
                report.lost.append(instance)
                if stored.value.component.hasCopies { report.lostCopies = (report.lostCopies ?? []) + [instance] }
                continue
            }
            do {
                if assembly.wanted?.moves?["\(instance)"]?.token != stored.createRevision {
                    _ = try await store.restore(hasArchive ? instance.first : instance, from: nil, to: nil)
                }
                if isWanted { report.pending.append(instance) }
            } catch let error as OperationError where error.kind != .unreachable {
                report.refusals["\(instance)"] = error.description
            }
        }
        // A point-in-time restore removes the assignments before the engine gives new ones, which may wait for a machine.
        let assigned = Set(cluster.assignments.keys.map(\.instance))
        for instance in Set(cluster.volumes.values.joined().map(\.key.instance)).subtracting(assigned).sorted() {
            let wanted = try await stored(Wanted.self, at: Keys.wanted(instance.assembly))
            guard wanted?.state == .running, wanted?.moves?["\(instance)"]?.seed?.replay != nil,
                try await store.assembly(instance.assembly).steered.instances.contains(instance)
            else { continue }
            report.pending.append(instance)
        }
        return report
    }

    /// Keeps the creator's record for a later computer, and returns the recovery key.
    package func enrol(_ given: ClusterRecord) async throws -> String {
        var record = given
        (record.step, record.restoration, record.link, record.jump) = (.ready, nil, nil, nil)
        record.awaitsVolumes = nil
        let clouds = CloudStore(LaunchStore(client: client), environment: [:])
        return try await clouds.changeKit { [record] kit in
            var merged = record
            if let former = kit.creation.flatMap({ try? ClusterRecord(json: Array($0.utf8)) }) {
                merged.learnServers(from: former)
            }
            kit.creation = String(decoding: merged.json, as: UTF8.self)
        }.recoveryKey
    }

    private func stored<Value: Record>(_ type: Value.Type, at key: String) async throws -> Value? {
        try await client.get(.key(key)).first.flatMap { try? Value(json: $0.value) }
    }
}
