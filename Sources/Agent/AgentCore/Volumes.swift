import LaunchModel
import RunModel

/// Decides which volumes the store should know of, and when one is measured or deleted.
struct Volumes: Sendable {
    typealias Machines = [InstanceID: InstanceMachine]

    /// The cluster that the agent works for, as ``VolumeKey/cluster``; nil until it knows.
    var cluster: String?
    /// The volumes of all clusters.
    var onDisk: [VolumeKey: VolumeRecord] = [:]
    /// The store's records of this node.
    var stored: [VolumeRecord.ID: VolumeRecord] = [:]
    /// The orders to delete, with the revisions that last wrote them.
    var orders: [Deletion.Subject: Int64] = [:]
    private var removing: Set<VolumeKey> = []
    private var removeAgainAt: BootTime?
    private var gauges: [VolumeKey: Gauge] = [:]

    private enum Gauge: Equatable {
        case inUse(measureAt: BootTime)
        case measuring(isInUse: Bool)
        /// Nothing has written to the volume since it was measured.
        case settled
    }

    private static let firstMeasureAfter: Duration = .seconds(15)
    private static let measureInterval: Duration = .seconds(300)

    private var own: [VolumeKey: VolumeRecord] { onDisk.filter { $0.key.cluster == cluster } }

    /// The records that the store should have. Only an order removes one, also if the disk has lost the volume.
    var records: [VolumeRecord.ID: VolumeRecord] {
        var records = stored.filter { order(against: $0.key, $0.value) == nil }
        for id in records.keys { records[id]?.isMissing = true }
        for (key, record) in own {
            records[key.id] = record
            records[key.id]?.bytes = record.bytes ?? stored[key.id]?.bytes
        }
        // Undoing a restore renames the displaced volume back to its original name. Drop the record of its temporary name,
        // which would otherwise be reported as a missing volume.
        for (key, record) in own {
            guard let name = record.filling?.returned, case let id = VolumeRecord.ID(key.id.instance, name: name),
                records[id]?.isMissing == true
            else { continue }
            records[id] = nil
        }
        return records
    }

    func isUnknown(_ key: VolumeKey) -> Bool { onDisk[key] == nil && stored[key.id] == nil }

    /// Whether an assignment must wait until the volume has been deleted. So a launch after `destroy --volumes` begins
    /// empty.
    func isHeld(_ key: VolumeKey, from token: Int64) -> Bool {
        if removing.contains(key) || orders[.volume(key.id)] != nil { return true }
        guard let record = onDisk[key] ?? stored[key.id], let order = order(against: key.id, record) else {
            return false
        }
        return order <= token || onDisk[key] == nil
    }

    /// Returns the revision of the earliest order that covers a volume.
    private func order(against id: VolumeRecord.ID, _ record: VolumeRecord) -> Int64? {
        let general = orders[.volumes(assembly: id.instance.assembly)].flatMap { record.token < $0 ? $0 : nil }
        return [general, orders[.volume(id)]].compactMap { $0 }.min()
    }

    /// Returns the deletions and measurements that are due.
    mutating func settle(_ machines: Machines, _ now: BootTime) -> [Effect] {
        var effects: [Effect] = []
        // Any instance of a volume's assembly may share it.
        let ofAssembly = Dictionary(grouping: onDisk.isEmpty ? [] : Array(machines.values), by: \.instance.assembly)
        for (key, record) in own.sorted(by: { $0.key.id < $1.key.id }) where !removing.contains(key) {
            let users = ofAssembly[key.id.instance.assembly] ?? []
            let isOpen = users.contains { $0.mayHaveOpen(key.id) }
            if let order = order(against: key.id, record), !isOpen,
                !users.contains(where: { $0.claims(key.id, before: order) })
            {
                guard removeAgainAt ?? now <= now else { continue }
                removing.insert(key)
                effects.append(.removeVolume(key))
            } else if beginMeasuring(key, isInUse: isOpen || machines[key.id.instance]?.record?.state == .waiting, now)
            {
                effects.append(.measureVolume(key))
            }
        }
        return effects
    }

    private mutating func beginMeasuring(_ key: VolumeKey, isInUse: Bool, _ now: BootTime) -> Bool {
        switch (gauges[key], isInUse) {
        case (.measuring, _), (.settled, false): return false
        case (.inUse(let moment), true) where moment > now: return false
        case (nil, true), (.settled, true):
            gauges[key] = .inUse(measureAt: now + Self.firstMeasureAfter)
            return false
        case (.inUse, _), (nil, false):
            gauges[key] = .measuring(isInUse: isInUse)
            return true
        }
    }

    /// Records a volume's size. To save writes to the store, that of a volume in use must have changed by 10% and by 1 MiB.
    mutating func measured(_ key: VolumeKey, _ bytes: Int64, _ now: BootTime) {
        guard case .measuring(let isInUse) = gauges[key] else { return }
        gauges[key] = isInUse ? .inUse(measureAt: now + Self.measureInterval) : .settled
        let known = max(0, onDisk[key]?.bytes ?? stored[key.id]?.bytes ?? 0)
        if !isInUse || abs(bytes - known) >= max(1 << 20, known / 10) { onDisk[key]?.bytes = bytes }
    }

    mutating func removed(_ key: VolumeKey, _ succeeded: Bool, _ now: BootTime) {
        removing.remove(key)
        gauges[key] = nil
        if succeeded { onDisk[key] = nil } else { removeAgainAt = now + InstanceState.retryPause }
    }

    func nextWake(after now: BootTime) -> BootTime? {
        let moments: [BootTime?] = gauges.values.map { if case .inUse(let moment) = $0 { moment } else { nil } }
        return (moments + [removeAgainAt]).compactMap { $0 }.filter { $0 > now }.min()
    }

    /// Returns the orders about volumes that need no more work.
    func carriedOut(_ machines: Machines) -> [Deletion.Subject: Int64] {
        guard let cluster else { return [:] }
        return orders.filter { subject, order in
            switch subject {
            case .volume(let id):
                let key = VolumeKey(cluster: cluster, id)
                // An order to delete a volume in use is dropped. If it waited, it could delete the volume long after it was
                // given.
                let isRefused = onDisk[key] != nil && machines.values.contains { $0.claims(id, before: order) }
                return !removing.contains(key) && (isUnknown(key) || isRefused)
            case .volumes(let assembly):
                return !own.contains { $0.key.id.instance.assembly == assembly && $0.value.token < order }
                    && !stored.contains { $0.key.instance.assembly == assembly && $0.value.token < order }
                    && !machines.values.contains { $0.instance.assembly == assembly && $0.mayAddVolume(before: order) }
            case .assembly, .directory, .retired: return false
            }
        }
    }
}

extension InstanceMachine {
    /// Returns the text by which ``InstanceRecord/volumes`` names a volume.
    func label(of id: VolumeRecord.ID) -> String { id.instance == instance ? id.name : "\(id)" }

    /// Whether a run or its preparation may be working in a volume.
    fileprivate func mayHaveOpen(_ id: VolumeRecord.ID) -> Bool {
        if let preparation = state.preparation { return preparation.volumes.contains { $0.id == id } }
        // A TOSCA host runs its `delete` operations while its directory is cleared.
        let hasRun = state.run != nil || (state == .clearing && record?.hasRunner == true)
        return hasRun && record?.volumes?.contains(label(of: id)) ?? true
    }

    /// Whether an assignment that is older than an order may name a volume.
    fileprivate func claims(_ id: VolumeRecord.ID, before order: Int64) -> Bool {
        guard instance.assembly == id.instance.assembly else { return false }
        return switch store.wish {
        case .absent: false
        case .unknown: true
        case .unreadable(let token, _): token < order
        case .assigned(let token, let assignment):
            token < order && assignment.component.volumeIDs(of: instance).contains(id)
        }
    }

    /// Whether an assignment that is older than an order may yet create a volume.
    fileprivate func mayAddVolume(before order: Int64) -> Bool {
        store.wish.token ?? order < order || state.preparation?.key.token ?? order < order
    }
}
